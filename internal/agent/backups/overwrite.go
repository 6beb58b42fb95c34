package backups

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// The member list is overwritten only when something changes. The leader's agent tests that this
// would work, so that a retention policy shows before a member fails. With --backup-only nothing
// is replaced, and the backups need no overwrite.

const (
	overwriteKey   = "ledger/probe/overwrite"
	overwriteEvery = 10 * time.Minute
	// overwriteSoon is the pause after a new snapshot or a failed step, and while the test fails.
	overwriteSoon = 15 * time.Second
)

// overwriteTask is the state of the test since another member last led.
type overwriteTask struct {
	node *node.Node
	st   *store.Store

	at        time.Time
	occasion  string
	passed    bool
	forbidden bool
}

func overwriteJob(n *node.Node, st *store.Store) node.Job {
	return node.Job{
		Name:      "testing that the store allows overwrites",
		While:     noOtherLeads,
		Pause:     500 * time.Millisecond,
		New:       func() node.Task { return &overwriteTask{node: n, st: st} },
		Otherwise: func(context.Context, *node.Snapshot) { n.Notice(node.Overwrites, nil) },
		LogOnly:   true, // a refusal has its own notice, and others report a failing store
	}
}

// noOtherLeads also holds without a leader, so the notice stands until another agent repeats the test.
func noOtherLeads(s *node.Snapshot) bool {
	e := s.Report.Etcd
	return e.Leader == 0 || e.Leader == e.MemberID
}

func (t *overwriteTask) Run(ctx context.Context, s *node.Snapshot) error {
	if !s.Report.Keeper || !s.Observation.Ledger.Charter.Known() {
		return node.ErrNotDue
	}
	occasion := s.Report.LastError
	if b := s.Report.Backup; b != nil {
		occasion += b.Key
	}
	pause := overwriteSoon
	if t.passed && occasion == t.occasion {
		pause = overwriteEvery
	}
	if time.Since(t.at) < pause {
		return node.ErrNotDue
	}
	err := t.try(ctx)
	t.at, t.occasion, t.passed = time.Now(), occasion, err == nil
	switch {
	case err == nil:
		t.forbidden = false
		t.node.Notice(node.Overwrites, nil)
	case errors.Is(err, store.ErrNoOverwrite):
		t.forbidden = true
		t.node.Notice(node.Overwrites, err)
	default:
		return err
	}
	return nil
}

// try takes one request while the result stays the same.
func (t *overwriteTask) try(ctx context.Context) error {
	if !t.passed { // the object may be absent, or older than the retention period
		// A known refusal is not examined again, because that leaves an object that cannot be deleted.
		if err := t.st.Put(ctx, overwriteKey, []byte(t.node.Name)); err != nil && (t.forbidden || !store.IsRefusal(err)) {
			return err
		}
	}
	err := t.st.ProbeOverwrite(ctx, overwriteKey)
	if err != nil && !store.IsRefusal(err) && clock.Sleep(ctx, 2*time.Second) == nil { // some stores take one write to a key each second
		return t.st.ProbeOverwrite(ctx, overwriteKey)
	}
	return err
}
