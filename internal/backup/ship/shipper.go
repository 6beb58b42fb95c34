package ship

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	pollEvery = 250 * time.Millisecond
	pollLimit = 2 * time.Second
	// taskLimit is how long a task may make no progress.
	taskLimit = 30 * time.Second
	// lastLimit bounds the last write, when the agent ends.
	lastLimit = 3 * time.Second
)

// Store is the part of store.Store that shipping needs; the whole contract
// stands there.
type Store interface {
	chain.Objects
	// Create writes an object only if it is absent, else it is store.ErrExists.
	// Another error leaves it open whether it was, or yet will be, written.
	Create(ctx context.Context, key string, data []byte) error
}

// Scene is what the agent around knows now.
type Scene struct {
	// Epoch is that of the data which the member serves; 0: do not ship.
	Epoch cluster.Epoch
	// Elsewhere says that others ship for this member: this node cannot see its data, or must not use it.
	Elsewhere bool
	Voters    int // of the cluster, if that is known
	// Reports are the other agents', fresh ones alone.
	Reports []cluster.Report
	// Backup is the newest good full snapshot; nil when none is known.
	Backup *cluster.Backup
	// Diverged says that the leader's log differs from the stored one: nothing counts as stored.
	Diverged bool
	// Losses name the abandoned histories.
	Losses []cluster.Loss
}

// Polled is a member's answer.
type Polled struct {
	cluster.EtcdState
	// Current is when a linearizable read began that the member has completed before it answered. Applied
	// then includes every write that was acknowledged by that time. It is zero if there was none.
	Current time.Time
}

// Parts are what a Shipper works with.
type Parts struct {
	Log     *slog.Logger
	Cluster string
	Node    string
	WALDir  string // member/wal of etcd's data directory
	Store   Store
	Codec   *chain.Codec
	// Status asks the member beside; an error when it does not answer.
	Status func(context.Context) (Polled, error)
	// Now is the time by which entries are dated.
	Now func() time.Time
	// Hash asks it for the hash of its keys at its newest revision, so that a replay
	// can be held against it; nil: no hashes are stored.
	Hash func(context.Context) (chain.HashKV, error)
	// Compare checks the member's log against the tip of the store, which is at or after end.
	Compare func(ctx context.Context, member cluster.EtcdState, end cluster.LogEnd) (history.Result, error)
	// Look returns at once.
	Look func() Scene
	// Kept is a file of the shipper's own, which tells the next one the times that the store
	// lacks; "": they are forgotten.
	Kept string
	// Delay is how much longer than by default writes are collected before an upload. Every
	// limit on how long a write may stay unshipped grows by it.
	Delay time.Duration
}

// Shipper ships one member's log. Make it with New and give it to Run, once.
type Shipper struct {
	parts Parts
	log   *slog.Logger
	marks marks
	out   atomic.Pointer[cluster.LogReport]
	tail  atomic.Pointer[backup.LogTail]
	again atomic.Pointer[restart] // a new chain is to begin

	// Of the loop alone.
	scene   Scene
	etcd    cluster.EtcdState // of the last poll; zero when it did not answer
	member  cluster.EtcdState // of the last one that it answered
	at      time.Time         // of the last poll
	entered time.Time         // when the epoch became known
	keptAt  time.Time         // when Parts.Kept was written; zero: it is not there
	denied  bool              // etcd rejected our user in its last answer
	active  bool              // it is our turn
	duty    bool              // it was when the member last answered
	busy    bool              // a task is under way
	tasks   chan func()
	position
	reading
	times
	trouble
	growth growth
	race   lostRace
	checking
	hashing sync.WaitGroup
}

// position is how far the log is stored, as far as we know.
type position struct {
	epoch cluster.Epoch
	// end with Number 0 is that of a chain that is to begin; it has a SHA256
	// once its base is chosen.
	end   cluster.LogEnd
	base  string   // key of the manifest that the chain is to begin on
	known bool     // the store itself has told us the end
	fresh uint64   // a base must hold this index, which the cluster has already applied
	gone  string   // key of a manifest that the store has lost
	sent  *sending // encoded, and not yet known to be stored

	verified bool   // the member's log contains the stored one
	diverged string // how it differs
	doubted  uint64 // no exact revision is stored from this entry on, and a replay may need one
}

// reading is what we have of our member's log.
type reading struct {
	reader  *raftlog.Reader
	held    *raftlog.Reader // unread: keeps the files until a chain begins
	batch   batch           // behind end, and behind sent if there is one
	moved   time.Time       // when the reader last yielded, or had nothing to
	gaps    int             // found in a row
	damages int             // likewise: a file of the log may be unreadable for a moment
}

// New makes a Shipper.
func New(p Parts) *Shipper {
	s := &Shipper{parts: p, log: p.Log, tasks: make(chan func(), 1), checking: checking{answers: make(chan *check, 1)}}
	s.out.Store(&cluster.LogReport{})
	return s
}

// Run ships until ctx ends; then it writes what its member has committed, once.
// It returns when all its work has ended.
func (s *Shipper) Run(ctx context.Context) error {
	defer s.drop()
	defer s.hashing.Wait()
	for skipped := false; ; {
		due := time.After(clock.Aligned(pollEvery))
		// A member that stands by only measures how long writes wait, so every other poll is enough.
		if skipped = !skipped && s.standsBy(); !skipped {
			s.round(ctx)
			s.keep(keptEvery)
		}
		select {
		case <-ctx.Done():
			s.last(context.WithoutCancel(ctx))
			s.keep(0)
			return nil
		case apply := <-s.tasks:
			s.busy = false
			apply()
		case <-due:
		}
	}
}

// task does something with the store in the background, one thing at a time;
// what it returns is done by the loop.
func (s *Shipper) task(ctx context.Context, do func(context.Context) func()) {
	s.longTask(ctx, func(ctx context.Context) func() {
		ctx, cancel := store.WhileMoving(ctx, taskLimit)
		defer cancel()
		return do(ctx)
	})
}

// longTask is a task that lists the log: that takes as long as there are pages, and
// the store limits each of them.
func (s *Shipper) longTask(ctx context.Context, do func(context.Context) func()) {
	s.busy = true
	go func() { s.tasks <- do(ctx) }()
}

// round is poll → hear → ship → publish.
func (s *Shipper) round(ctx context.Context) {
	s.scene = s.parts.Look()
	current := s.poll(ctx)
	s.enter(s.scene.Epoch)
	if s.etcd.Applied > 0 { // of no epoch yet, too: it may not be stored
		s.marks.note(s.etcd.Applied, s.etcd.Revision, s.at)
		s.sight(s.etcd.Applied, current)
	}
	if s.epoch == 0 {
		if s.scene.Elsewhere {
			s.marks.settle(max(s.marks.safeIndex(), s.storedByOthers()))
			s.times = times{}
		}
		s.active = false
		s.publish()
		return
	}
	s.hear()
	s.heed()
	s.verified = s.verified && !cluster.IsAbandoned(s.scene.Losses, s.epoch, s.end.History())
	s.settle()
	s.reviewTimes()
	nodes := nodesOf(s.epoch, s.scene.Reports)
	// Without a leader nothing new is committed, but what is must be shipped.
	if s.etcd.MemberID != 0 && !s.etcd.Learner {
		nodes = append(nodes, s.self())
		s.duty = !s.yields(nodes) && turn(s.parts.Node, nodes, s.overdue())
	}
	if s.active = s.duty && s.etcd.MemberID != 0; s.active {
		s.ship(ctx, nodes)
	} else {
		s.rest()
	}
	s.settle()
	s.publish()
}

func (s *Shipper) self() node {
	return node{name: s.parts.Node, leader: s.etcd.Leader == s.etcd.MemberID, unable: s.unable != "", hole: s.hole, undated: !s.undated.IsZero()}
}

// poll asks the member what it has applied.
func (s *Shipper) poll(ctx context.Context) (current time.Time) {
	call, cancel := context.WithTimeout(ctx, pollLimit)
	defer cancel()
	polled, err := s.parts.Status(call)
	s.etcd = polled.EtcdState
	others := slices.ContainsFunc(s.scene.Reports, func(r cluster.Report) bool { return r.Log != nil && r.Log.Shipping })
	if err == nil { // a late answer says nothing
		s.marks.blind(s.etcd.Denied && !others, time.Now())
		s.denied = s.etcd.Denied
	}
	if err != nil || s.etcd.Denied {
		s.etcd = cluster.EtcdState{}
		s.marks.missed()
	} else {
		if s.etcd.ClusterID != s.member.ClusterID {
			s.marks.forget()
			s.times = times{}
			s.recall(s.etcd)
		}
		if s.etcd.Applied < s.member.Applied || s.etcd.MemberID != s.member.MemberID { // its data may be another
			s.drop()
			s.verified = false
		}
		s.member = s.etcd
	}
	s.at, s.now = time.Now(), s.parts.Now().Round(0).UTC()
	return polled.Current
}

// ship takes the next step: find the end, choose a base, read, write.
func (s *Shipper) ship(ctx context.Context, nodes []node) {
	s.checks(ctx)
	s.read(ctx)
	switch {
	case s.busy || s.at.Before(s.notBefore):
	case s.hole && s.needsChain() && lost(nodes) && first(s.parts.Node, nodes):
		s.breakOff("no member's WAL continues from the end of the stored log", s.end.Index+1)
	case s.hole:
	case !s.known:
		end := s.end
		s.longTask(ctx, func(ctx context.Context) func() { return s.findEnd(ctx, end) })
	case !s.begun():
		s.chooseBase(ctx)
	case !s.verified:
		member, end := s.member, s.end
		s.longTask(ctx, func(ctx context.Context) func() { return s.verify(ctx, member, end) })
	case s.sent == nil && s.awaitsDated():
	default:
		s.flush(ctx)
	}
}

// rest lets go what only the one who ships needs.
func (s *Shipper) rest() {
	if s.busy || s.duty && s.etcd.MemberID == 0 { // it has not answered once: it is still our turn
		return
	}
	s.drop()
	if s.sent != nil && !s.duty { // it may have been stored: whoever ships now will find it
		s.sent, s.known = nil, false
	}
	if !s.hole && s.at.After(s.until) {
		s.unable = ""
	}
}

// last writes what is left when the agent ends: etcd has ended before, and its
// file says by itself what is committed.
func (s *Shipper) last(ctx context.Context) {
	await := func() {
		if s.busy {
			(<-s.tasks)()
			s.busy = false
		}
	}
	if s.duty && s.verified { // before any wait for the store
		s.sightUnpolled(ctx)
	}
	await()
	ctx, cancel := context.WithTimeout(ctx, lastLimit)
	defer cancel()
	if s.duty && !s.hole && !s.known {
		s.findEnd(ctx, s.end)()
	}
	if s.duty && s.known && !s.begun() { // the first snapshot has just been taken
		s.scene.Backup = s.parts.Look().Backup
		s.chooseBase(ctx)
		await()
	}
	for vain := 0; vain < 2 && ctx.Err() == nil; { // what was sent and may not have arrived, and what comes behind it
		before := s.end.Number
		s.reviewTimes()
		if s.duty && s.known && s.begun() && !s.verified {
			s.verify(ctx, s.member, s.end)()
		}
		if s.duty && s.known && s.begun() && s.verified && !s.hole {
			s.notBefore = time.Time{}
			s.read(ctx)
			if s.sent != nil || s.batch.changing > 0 && !s.awaitsDated() && s.encode(s.timely()) == nil {
				s.offer(ctx, *s.sent, s.end)()
			}
		}
		if s.end.Number == before {
			vain++
		}
	}
	s.settle()
	s.publish()
}

func (s *Shipper) publish() {
	r := cluster.LogReport{End: s.end, Safe: s.marks.safeIndex(), Unable: s.unable, Hole: s.hole, Shipping: s.active, Diverged: s.diverged}
	r.Undated = !s.undated.IsZero()
	r.WantsFull = s.active && (s.wantsFull || s.growth.tooMuch(s.end))
	if s.unable != "" {
		r.UnableKind = s.kind
	}
	if s.unable != "" && !strings.HasPrefix(s.unable, encoding) {
		r.Failing = s.failing
	}
	if s.epoch == 0 {
		r = cluster.LogReport{}
	}
	r.Stopped = s.whyStopped()
	s.logStop(s.out.Swap(&r).Stopped, r.Stopped)
	var tail *backup.LogTail
	if s.duty && s.begun() {
		tail = &backup.LogTail{LogEnd: s.end, QuietAfter: s.stored(), QuietUntil: s.sightings.Until(r.Safe), Delay: s.parts.Delay}
	}
	s.tail.Store(tail)
}

// Tail returns how far the store reaches, or nil unless this member ships.
func (s *Shipper) Tail() *backup.LogTail { return s.tail.Load() }

// Report is what the other agents are to know.
func (s *Shipper) Report() cluster.LogReport { return *s.out.Load() }

// Unshipped is the age of the oldest entry that this member has applied and
// that the store does not hold, by whomever; 0 when there is none. Entries that
// change nothing do not count. What others have stored is known after two
// seconds at the latest, so it may be too great by that, and is never too small.
func (s *Shipper) Unshipped(now time.Time) time.Duration { return s.marks.unshipped(now) }

// overdue is the age of the oldest unshipped write, less the delay that the operator allows.
func (s *Shipper) overdue() time.Duration { return s.Unshipped(s.at) - s.parts.Delay }

// restart is why a new chain is to begin, and on a snapshot from which index on.
type restart struct {
	why  string
	from uint64 // 0: one that is yet to be taken
}

// Restart begins a new chain, on a full snapshot of that index or a later one, or with 0
// on one that is yet to be taken: for whoever has found the chain, or what it begins on,
// to be damaged. Safe for concurrent use.
func (s *Shipper) Restart(why string, from uint64) { s.again.Store(&restart{why, from}) }
