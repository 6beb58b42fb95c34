// Package maintenance looks after a running etcd: compaction, defragmentation, comparing
// the members' key hashes, disk latency, the links between the voters, and certificate expiry.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
	"github.com/quorate/quorate/internal/sys/volume"
)

// Maintenance is the state of this node's maintenance work.
type Maintenance struct {
	*node.Node
	Probes
	defragmented func(cluster.MemberID, *cluster.EtcdState)
	pulse        pulse
	links        links
	proposing    atomic.Bool // the local etcd had a proposal in flight at the last look
	certs        certificates
	slow         atomic.Pointer[cluster.SlowRequests]
	usage        atomic.Pointer[cluster.Usage]

	mu    sync.Mutex // guards care and a part of space
	care  careState
	space spaceState
}

// Probes measure the disk and the network. Each that is nil uses the real one.
type Probes struct {
	Fsync     func(dir string) (time.Duration, error)
	NewPinger func(peerURL string, size int) Pinger
}

// New returns an idle Maintenance. It calls defragmented after a member's database has shrunk,
// with the member's new state if that is known.
func New(n *node.Node, defragmented func(cluster.MemberID, *cluster.EtcdState)) *Maintenance {
	mt := &Maintenance{Node: n, defragmented: defragmented}
	n.GaugeFunc("fsync_seconds", "Duration of the last test fsync on etcd's disk.", mt.pulse.seconds)
	if mt.secured() {
		n.GaugeFunc("certificate_remaining_seconds", "Time until the first of this node's certificates or their CA expires; negative after that. Only with TLS.", mt.certs.seconds)
	}
	return mt
}

// Run starts the background checks, which end with ctx.
func (mt *Maintenance) Run(ctx context.Context) {
	mt.Go(ctx, mt.watchPulse, mt.watchLinks, mt.watchProposals, mt.watchCertificates, mt.watchCompactions, mt.watchSlowness, mt.watchUsage)
}

// Time limits of a comparison of the members' keys.
const (
	hashLimit   = 10 * time.Minute // for one member: etcd reads its whole database
	hashCatchUp = 10 * time.Second // for a member to come to the revision
	hashTries   = 3                // looks, where writes or compactions come in between
)

// careState is guarded by Maintenance.mu.
type careState struct {
	hashes    *cluster.HashCheck // the newest that this node knows
	tried     time.Time          // when the last comparison of our own ended
	failed    bool               // it gave no result
	comparing bool

	backlog    plan.Backlog
	outdone    outdone
	unburdened time.Time         // when a leader last lost leadership to a better voter
	relief     cluster.Relief    // the newest that this node knows
	misplaced  time.Time         // since when a voter in a better place could lead
	placed     cluster.Placement // the newest that this node knows

	atCompaction cluster.CompactHash // our etcd's newest
}

// clocksDiffer is by how much, at most, where nothing is wrong with them.
const clocksDiffer = time.Minute

// hearCare takes note of what other agents tell. What a clock has dated that was
// ahead, ours too, would count as the newest until that day: it counts for nothing.
// Called with mu held.
func (mt *Maintenance) hearCare(now time.Time, reports []cluster.Report) {
	to := now.Add(clocksDiffer)
	if h := mt.care.hashes; h != nil && h.At.After(to) {
		mt.care.hashes = nil
	}
	if mt.care.unburdened.After(to) {
		mt.care.unburdened = time.Time{}
	}
	if mt.care.placed.At.After(to) {
		mt.care.placed = cluster.Placement{}
	}
	if mt.care.relief.At.After(to) {
		mt.care.relief = cluster.Relief{}
	}
	for _, r := range reports {
		if x := r.Care.Relief; !x.At.After(to) && x.At.After(mt.care.relief.At) {
			mt.care.relief = x
		}
		if p := r.Care.Placed; !p.At.After(to) && p.At.After(mt.care.placed.At) {
			mt.care.placed = p
		}
		if h := r.Care.Hashes; h != nil && !h.At.After(to) && (mt.care.hashes == nil || h.At.After(mt.care.hashes.At)) {
			mt.care.hashes = h
		}
		if at := r.Care.Unburdened; !at.After(to) && at.After(mt.care.unburdened) {
			mt.care.unburdened = at
		}
	}
}

// Observe returns o.Care with the state of this node's disk, and the newest comparison of key hashes.
func (mt *Maintenance) Observe(o plan.Observation) plan.Care {
	c := o.Care
	c.Own.Fsyncs, c.Own.Fsync = mt.pulse.now()
	c.Own.Slow, c.Own.Links = c.Own.Fsyncs.Low >= plan.SlowFsync, mt.links.all()
	if o.Process.Running && (o.Etcd.Value().Learner || !o.Etcd.Value().Healthy) {
		c.Own.Catching = etcd.CatchingUp(mt.Etcd.DataDir)
	}
	if o.Disk.State == cluster.DiskData {
		if free, err := volume.Free(mt.Etcd.DataDir); err == nil {
			c.Own.Room = max(free, 1)
		}
	}
	c.Own.Hears = append(c.Own.Hears, slice.Map(o.Reports, func(r cluster.Report) string { return r.Name })...)
	mt.mu.Lock()
	defer mt.mu.Unlock()
	o.Care = c
	c.Own.Stuck = mt.stuck(o)
	mt.hearCare(o.Now, o.Reports)
	if h := mt.care.atCompaction; h.Member == o.Etcd.Value().MemberID { // not of one that has been replaced
		c.Own.AtCompaction = h
	}
	c.Hashes, c.HashTried, c.Unburdened = mt.care.hashes, mt.care.tried, mt.care.unburdened
	c.HashFailed = mt.care.failed
	if mt.care.comparing {
		c.HashTried = o.Now
	}
	return c
}

// Report is what the others are told.
func (mt *Maintenance) Report(o plan.Observation, r *cluster.Report) {
	r.SlowRequests = mt.slow.Load()
	r.Unrenewed = mt.certs.unrenewed(o.Now, len(o.View.Value().Peers) == 1)
	if o.Etcd.Value().Running {
		r.Usage = mt.usage.Load()
	}
	if cert, found := mt.certs.first(func(tlsfiles.Cert) bool { return true }); found {
		r.CertificateExpires = cert.Ends
	}
}

// StartComparing compares the voters' keys in the background: on a large
// database that takes seconds.
func (mt *Maintenance) StartComparing(ctx context.Context, s plan.CompareHashes) {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if mt.care.comparing {
		return
	}
	mt.care.comparing = true
	mt.Work.Go(func() {
		c, err := mt.compareHashes(ctx, s)
		mt.mu.Lock()
		mt.care.comparing, mt.care.tried, mt.care.failed = false, time.Now(), err != nil
		if err == nil {
			mt.care.hashes = &c
		}
		mt.mu.Unlock()
		const job = "comparing the members' key hashes"
		mt.LocalJobResult(job, err)
		mt.ExpireJob(job, time.Hour) // a last member has nobody to compare with
		switch {
		case err != nil:
		case !c.Last().Agree():
			mt.Log.Error("the members' key hashes differ", "hashes", fmt.Sprint(c.Rounds))
		default:
			mt.Log.Info("the members' key hashes match", "revision", c.Last().Revision, "members", len(c.Last().Hashes))
		}
		mt.Wake()
	})
}

// compareHashes makes one round, and after a difference a second one.
func (mt *Maintenance) compareHashes(ctx context.Context, s plan.CompareHashes) (cluster.HashCheck, error) {
	c := cluster.HashCheck{At: time.Now(), By: mt.Name, Alarms: s.Alarms, Away: s.Away}
	for len(c.Rounds) < 2 && c.Last().Agree() == (len(c.Rounds) == 0) {
		r, err := mt.hashRound(ctx, s.Voters, c.Last().Revision)
		if err != nil {
			return c, err
		}
		c.Rounds = append(c.Rounds, r)
	}
	return c, nil
}

// hashRound asks the voters, one after the other, for the hash of their keys at
// our own etcd's revision. One that does not answer is left out; a compaction in
// between begins it anew. A revision up to which all is compacted has a hash that etcd
// has made with the compaction, and that a member which has restarted since does not
// know. So where nothing has been written since the last look, each is asked for its
// newest revision, and reads its data.
func (mt *Maintenance) hashRound(ctx context.Context, voters []cluster.Member, last int64) (cluster.HashRound, error) {
	own := mt.Dial(mt.ClientURL())
	defer own.Close()
	for try := range hashTries {
		call, cancel := context.WithTimeout(ctx, node.EtcdLook)
		s, err := own.Status(call)
		cancel()
		if err != nil {
			return cluster.HashRound{}, err
		}
		r := cluster.HashRound{Revision: s.Revision, Hashes: map[cluster.MemberID]uint32{}}
		at := s.Revision
		if at == last && try < hashTries-1 { // last of all by number: one that differs may have gone on
			at = 0
		}
		last = s.Revision
		moved := false
		for _, m := range voters {
			h, err := mt.hashOf(ctx, m, at)
			switch {
			case errors.Is(err, etcd.ErrCompacted):
				moved = true
			case ctx.Err() != nil:
				return r, ctx.Err()
			case err != nil:
				mt.Log.Warn("a member did not give its key hash and is left out of the comparison", "member", m.Label(), "error", err)
			case h.Revision != s.Revision || len(r.Hashes) > 0 && h.Compact != r.Compact:
				moved = true
			default:
				r.Compact, r.Hashes[m.ID] = h.Compact, h.Hash
			}
		}
		switch {
		case moved:
		case len(r.Hashes) == 0:
			return r, errors.New("no member answered")
		default:
			return r, nil
		}
	}
	return cluster.HashRound{}, fmt.Errorf("writes or compactions interrupted the comparison %d times", hashTries)
}

// hashOf asks one member, and waits a little until it has come to the revision.
func (mt *Maintenance) hashOf(ctx context.Context, m cluster.Member, rev int64) (etcd.Hash, error) {
	endpoint := m.Endpoint(mt.PeerURL())
	if mt.BackupOnly && m.Listens(mt.PeerURL()) { // it may not answer here at the URL that it advertises
		endpoint = mt.ClientURL()
	}
	if endpoint == "" {
		return etcd.Hash{}, errors.New("the member has not published a client URL that this node can use")
	}
	c := mt.Dial(endpoint)
	defer c.Close()
	call, cancel := context.WithTimeout(ctx, node.EtcdLook)
	s, err := c.Status(call) // a member that is down must not be waited for
	cancel()
	if err != nil {
		return etcd.Hash{}, err
	}
	if s.MemberID != m.ID {
		return etcd.Hash{}, fmt.Errorf("a different member, %s, answers at that URL", s.MemberID)
	}
	ctx, cancel = context.WithTimeout(ctx, hashLimit)
	defer cancel()
	for late := time.Now().Add(hashCatchUp); ; {
		h, err := c.HashKV(ctx, rev)
		if err == nil && h.Revision == 0 { // etcd 3.5 does not say which was its newest
			if now, err := c.Status(ctx); err == nil && now.Revision == s.Revision {
				h.Revision = s.Revision
			}
		}
		if !errors.Is(err, etcd.ErrFutureRevision) {
			return h, err
		}
		if time.Now().After(late) {
			return hashOfShort(ctx, c, rev)
		}
		clock.Sleep(ctx, 100*time.Millisecond)
	}
}

// hashOfShort asks a member that has not come to the revision. After a linearizable read it has applied
// every entry that made the revision. If it still lacks the revision, it is not slow but has other
// keys, and the hash of all that it has stands for them.
func hashOfShort(ctx context.Context, c *etcd.Client, rev int64) (etcd.Hash, error) {
	call, cancel := context.WithTimeout(ctx, node.EtcdLook)
	err := c.Healthy(call)
	cancel()
	if err != nil {
		return etcd.Hash{}, fmt.Errorf("the member has not come to revision %d: %w", rev, err)
	}
	h, err := c.HashKV(ctx, rev)
	if errors.Is(err, etcd.ErrFutureRevision) {
		h, err = c.HashKV(ctx, 0)
		h.Revision = rev
	}
	return h, err
}
