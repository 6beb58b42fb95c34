package takeover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/failure"
)

const (
	// mirrorLook is how often the leader checks its own facts for a change. That costs no request.
	mirrorLook = 250 * time.Millisecond
	// mirrorAgain is how often unchanged records are written again: the copy may have lost them.
	mirrorAgain = 30 * time.Minute
	mirrorRetry = 2 * time.Second
)

// mirrored is the state of the copy's ledger, as the leader's agent knows it.
type mirrored struct {
	behind time.Time // since when it lacks a change; zero: it is current
	err    error
	lost   bool // the last read did not find the current bootstrap record
}

// LedgerLag returns how far the copy's ledger is behind. Only the leader's agent knows.
func (w *Watch) LedgerLag() (lag cluster.Lag) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.mirrored; !m.behind.IsZero() {
		lag.Behind = time.Since(m.behind)
	}
	lag.Failing = failure.Text(w.mirrored.err)
	return lag
}

func (w *Watch) noteMirror(current bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mirrored.err, w.mirrored.lost = err, w.mirrored.lost && !current
	w.mirrored.behind = clock.Onset(w.mirrored.behind, !current, time.Now())
}

func (w *Watch) mirrorLost() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mirrored.lost
}

// mirrorTask writes each change of the ledger to the copy.
type mirrorTask struct {
	watch   *Watch
	written string // identifies the ledger that was last written
	at      time.Time
}

func mirrorJob(w *Watch) node.Job {
	return node.Job{
		Name:      "copying the ledger to the second store",
		While:     leadsCurrentEpoch,
		Pause:     mirrorLook,
		New:       func() node.Task { return &mirrorTask{watch: w} },
		Otherwise: func(context.Context, *node.Snapshot) { w.noteMirror(true, nil) },
		Retry:     node.RetryEvery(mirrorRetry),
		LogOnly:   true, // status shows LedgerLag, which has the error
	}
}

func leadsCurrentEpoch(s *node.Snapshot) bool {
	current, disk := plan.OwnCharter(s.Observation), s.Observation.Disk
	hasOtherData := disk.Stamp != nil && disk.Stamp.Charter.Nonce != current.Nonce
	return s.Report.Keeper && current.Epoch != 0 && !hasOtherData
}

func (t *mirrorTask) Run(ctx context.Context, s *node.Snapshot) error {
	w, o := t.watch, s.Observation
	c, list := plan.OwnCharter(o), memberList(o)
	now := fmt.Sprint(c.Nonce, o.Copy.Takeovers, list.Members, list.Vetoers, list.Site, list.Volumes, list.Adoption, o.Ledger.Lock.Value().Number, o.Ledger.Roll.Value().Number)
	if now == t.written && time.Since(t.at) < mirrorAgain && !w.mirrorLost() {
		return node.ErrNotDue
	}
	err := w.CopyDown()
	if errors.Is(err, errUnread) {
		w.noteMirror(false, nil)
		return node.ErrNotDue
	}
	if n := o.Copy.Takeovers; err == nil && n > 0 {
		err = w.second.WriteYielded(ctx, w.record(n, c, o.Copy.TakenAt, "recorded afterwards"))
	}
	if err == nil {
		err = w.mirror(ctx, o)
	}
	w.noteMirror(err == nil, err)
	if err != nil {
		return err
	}
	t.written, t.at = now, time.Now()
	node.Signal(w.kicks[1])
	return nil
}

// memberList returns the stored member list or, while that is unread, etcd's own.
func memberList(o plan.Observation) cluster.Checkpoint {
	list := o.Ledger.Checkpoint.Value()
	if !o.Ledger.Checkpoint.Known() {
		list = cluster.Checkpoint{Members: o.Members.Value(), By: o.Self.Name, At: o.Now}
	}
	if o.Adoption.Number > 0 {
		list.Adoption = o.Adoption
	}
	list.Term = max(list.Term, o.Etcd.Value().Term)
	return list
}

// mirror writes the ledger in o to the copy. A pause and a roll go with it, so that their numbers
// go on after a takeover.
func (w *Watch) mirror(ctx context.Context, o plan.Observation) error {
	if err := w.stillCopy(ctx); err != nil {
		return err
	}
	err := w.second.Mirror(ctx, plan.OwnCharter(o), memberList(o), func(e cluster.Epoch) (cluster.Charter, error) {
		ctx, done := store.UntilDown(ctx, func() bool { return w.Store.Down() != nil })
		defer done()
		return w.home.CharterOf(ctx, e)
	})
	if lock := o.Ledger.Lock; err == nil && lock.Known() {
		err = w.second.RefillLocks(ctx, lock.Value())
	}
	if roll := o.Ledger.Roll; err == nil && roll.Known() {
		err = w.second.RefillRolls(ctx, roll.Value().Number, roll.Value())
	}
	return err
}
