// Package rewind serves `quorate rewind`. For the whole cluster, the leader's agent previews the
// target, has every voter restore it, and then offers the next epoch's bootstrap record to the
// loop. Any agent can put back one prefix; see PrefixRewinder.
package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// switchLimit is how long a prepared rewind waits for every voter to be healthy.
const switchLimit = 30 * time.Second

// Parts are what a Rewinder asks of the other components.
type Parts struct {
	Ledger  interface{ Facts() plan.Ledger }
	Backups interface {
		Unshipped() (time.Duration, bool)
		BackupUnpruned(context.Context) (cluster.Backup, error)
	}
	// Login returns this agent's login for etcd.
	Login    func() (backup.Login, error)
	Recovery interface {
		Trial(context.Context, replay.Cut) (replay.Result, backup.Contents, error)
		PrepareRewind(context.Context, cluster.Charter) error
	}
	// Store is asked only if the cluster has one.
	Store     interface{ Folder() string }
	Foresee   Foreseer // nil: there is no store
	ForPrefix PrefixParts
}

// Rewinder is the state of `quorate rewind` on this node. Safe for concurrent use.
type Rewinder struct {
	*node.Node
	Parts
	Prefix   *PrefixRewinder
	ordering sync.Mutex // held by the leader's agent for a whole preview or rewind
	prepared atomic.Pointer[cluster.Charter]
}

// New returns a Rewinder with no rewind in progress.
func New(n *node.Node, p Parts) *Rewinder {
	return &Rewinder{Node: n, Parts: p, Prefix: &PrefixRewinder{Node: n, PrefixParts: p.ForPrefix}}
}

// Prepared returns the record that every voter is ready to switch to, or nil.
func (rw *Rewinder) Prepared() *cluster.Charter { return rw.prepared.Load() }

// PreviewRewind implements control.Agent.
func (rw *Rewinder) PreviewRewind(ctx context.Context, q control.RewindQuery) (control.RewindPreview, error) {
	return node.AtKeeper(ctx, rw.Node, node.Errand[control.RewindPreview]{Passed: q.PassedOn, Wait: node.KeeperWait, Tries: 1,
		Here: func(*node.Snapshot) (control.RewindPreview, error) {
			p, err := rw.previewRewind(ctx, q)
			return p, node.Refused(err)
		},
		There: func(k cluster.Report) (control.RewindPreview, error) {
			q.PassedOn = true
			return control.NewClient(k.Agent, rw.HTTP).PreviewRewind(ctx, q)
		}})
}

// beginRewind takes Rewinder.ordering, which the caller releases if there is no error. It waits a few
// seconds for a passing obstacle to go, and for the writes so far to reach the store.
func (rw *Rewinder) beginRewind(ctx context.Context) (o plan.Observation, err error) {
	for began := time.Now(); ; {
		clock.Sleep(ctx, shipperPoll)
		o = rw.Latest().Observation
		why, late := plan.RewindObstacle(o), time.Since(began) > shipLimit+o.Settings.ShipDelay() || ctx.Err() != nil
		switch unshipped, _ := rw.Backups.Unshipped(); {
		case !late && (why != "" || unshipped > time.Since(began)):
		case why != "":
			return o, errors.New(why)
		case !rw.ordering.TryLock():
			return o, errors.New("another rewind or dry run is in progress")
		default:
			return o, nil
		}
	}
}

func (rw *Rewinder) previewRewind(ctx context.Context, q control.RewindQuery) (p control.RewindPreview, err error) {
	cut, err := replay.ParsePast(q.At, time.Now())
	if err != nil {
		return p, err
	}
	written := rw.revision(ctx) // before beginRewind, which waits for these writes to reach the store
	o, err := rw.beginRewind(ctx)
	if err != nil {
		return p, err
	}
	defer rw.ordering.Unlock()
	r, then, err := rw.Recovery.Trial(ctx, cut)
	if err != nil {
		return p, err
	}
	b := r.Plan.Base
	end := cluster.Point{Epoch: b.Epoch, History: b.History, Revision: then.Revision, Time: r.Plan.Reaches()}
	if err := storeIsBehind(cut, end, o.Disk, written); r.Plan.AfterEnd() && err != nil {
		return p, err
	}
	old, err := rw.compareAuth(then.Users)
	if err != nil {
		return p, err
	}
	if err := old.Refusal(); err != nil && !q.AllowOldAuth {
		return p, err
	}
	if p.LockedOut = old.LockedOut; old.Weaker != "" {
		p.Warnings = append(p.Warnings, "at the target, "+old.Weaker)
	}
	if note := r.Unconfirmed(); note != "" {
		p.Warnings = append(p.Warnings, note)
	}
	p.Warnings = slices.Concat(p.Warnings, r.Warnings(), rw.foresee(ctx, q.At))
	p.Epoch = o.Disk.Epoch()
	p.Target = control.KeySpace{Epoch: b.Epoch, History: b.History, Revision: then.Revision, Keys: then.Keys, At: r.Plan.Reaches()}
	p.Seed = cluster.Seed{Kind: cluster.SeedBackup, Backup: b.Key, SHA256: b.SHA256, Epoch: b.Epoch, Rewind: cluster.Rewind{Revision: then.Revision}}
	if r.Entries > 0 {
		p.Seed.Log, p.Seed.Rewind.Index = r.Plan.Last, r.Index
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c := rw.Dial(rw.ClientURL())
	defer c.Close()
	now, err := c.Status(ctx)
	if err != nil {
		return p, err
	}
	p.Warnings = append(p.Warnings, rw.undoWarnings(o, now, b, then.Size)...)
	p.Now = control.KeySpace{Epoch: p.Epoch, History: o.Disk.History, Revision: now.Revision, At: time.Now().UTC()}
	p.Now.Keys, err = c.KeyCount(ctx, now.Revision)
	return p, err
}

// revision is the local etcd's revision now or, if it does not answer, in the last round.
func (rw *Rewinder) revision(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	c := rw.Dial(rw.ClientURL())
	defer c.Close()
	if now, err := c.Status(ctx); err == nil {
		return now.Revision
	}
	return rw.Latest().Observation.Etcd.Value().Revision
}

// compareAuth compares the target's users with the local etcd's, and with this agent's login.
func (rw *Rewinder) compareAuth(target backup.Users) (backup.OldAuth, error) {
	if rw.Login == nil {
		return backup.OldAuth{}, nil
	}
	now, err := backup.ReadUsers(datadir.ToBackendFileName(rw.Etcd.DataDir))
	if err != nil {
		return backup.OldAuth{}, fmt.Errorf("reading etcd's users: %w", err)
	}
	login, err := rw.Login()
	if err != nil {
		return backup.OldAuth{}, fmt.Errorf("reading this agent's login: %w", err)
	}
	return backup.CompareAuth(now, target, &login), nil
}

// Rewind implements control.Agent.
func (rw *Rewinder) Rewind(ctx context.Context, q control.RewindRequest) (control.RewindAnswer, error) {
	return node.AtKeeper(ctx, rw.Node, node.Errand[control.RewindAnswer]{Passed: q.PassedOn, Wait: node.KeeperWait, Tries: 1,
		Here: func(*node.Snapshot) (control.RewindAnswer, error) { return rw.rewindHere(ctx, q) },
		There: func(k cluster.Report) (control.RewindAnswer, error) {
			q.PassedOn = true
			return control.NewClient(k.Agent, rw.HTTP).Rewind(ctx, q)
		}})
}

func (rw *Rewinder) rewindHere(ctx context.Context, q control.RewindRequest) (none control.RewindAnswer, err error) {
	if !q.Seed.Rewinds() || control.CheckReason(q.By) != nil {
		return none, node.Refused(errors.New("the request needs the restore source from a preview, and a name without control characters"))
	}
	o, err := rw.beginRewind(ctx)
	if err != nil {
		return none, node.Refused(err)
	}
	defer rw.ordering.Unlock()
	if o.Disk.Epoch() != q.Epoch {
		return none, node.Refused(fmt.Errorf("the rewind was planned in epoch %d, and the cluster is now in epoch %d", q.Epoch, o.Disk.Epoch()))
	}
	b, err := rw.Backups.BackupUnpruned(ctx) // without pruning, which might delete the seed
	if err != nil {
		return none, node.Refused(fmt.Errorf("the cluster is unchanged: backing up the present state: %w", err))
	}
	next := plan.RewindCharter(o, q.Seed, node.Who(q.By))
	if err := rw.prepareAll(ctx, o, next); err != nil {
		return none, node.Refused(fmt.Errorf("the cluster is unchanged: %w", err))
	}
	if err := rw.switchTo(ctx, next); err != nil {
		return none, err
	}
	return control.RewindAnswer{Epoch: next.Epoch, Backup: b.Key, Undo: replay.LineOf(b).String()}, nil
}

// prepareAll has every initial member restore the seed. The first failure stops the others.
func (rw *Rewinder) prepareAll(ctx context.Context, o plan.Observation, next cluster.Charter) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var all sync.WaitGroup
	for _, f := range next.Founders {
		prepare := rw.Recovery.PrepareRewind
		if i := slices.IndexFunc(o.Reports, func(r cluster.Report) bool { return cluster.SameURL(r.PeerURL, f.PeerURL) }); i >= 0 {
			prepare = control.NewClient(o.Reports[i].Agent, rw.HTTP).PrepareRewind
		}
		all.Go(func() {
			if err := prepare(ctx, next); err != nil {
				fail(fmt.Errorf("preparing the restore on %s: %w", f.Name, err))
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// switchTo offers the record to the loop and waits until the ledger has it.
func (rw *Rewinder) switchTo(ctx context.Context, next cluster.Charter) error {
	ctx, cancel := context.WithTimeout(ctx, switchLimit)
	defer cancel()
	rw.prepared.Store(&next)
	defer rw.prepared.Store(nil)
	for rw.Wake(); ctx.Err() == nil; clock.Sleep(ctx, 20*time.Millisecond) {
		if rw.Ledger.Facts().Charter.Value().Nonce == next.Nonce {
			return nil
		}
	}
	s := rw.Latest()
	return fmt.Errorf("the switch to epoch %d was not confirmed: %s; `quorate status` shows the current epoch",
		next.Epoch, cmp.Or(s.Report.LastError, plan.RewindObstacle(s.Observation), "the leader or the voters changed"))
}
