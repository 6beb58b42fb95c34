package backups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/control"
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

// overwrites is the state of the test since this node became leader.
type overwrites struct {
	at        time.Time
	occasion  string
	passed    bool
	forbidden bool
}

func (bs *Backups) watchOverwrites(ctx context.Context) {
	for last := (overwrites{}); bs.Store != nil && !bs.BackupOnly && ctx.Err() == nil; clock.Pause(ctx, 500*time.Millisecond) {
		s := bs.Latest()
		if e := s.Report.Etcd; e.Leader != 0 && e.Leader != e.MemberID {
			last = overwrites{}
			bs.Notice(node.Overwrites, nil)
		}
		if !s.Report.Keeper || !s.Observation.Ledger.Charter.Known() {
			continue
		}
		occasion := s.Report.LastError
		if b := s.Report.Backup; b != nil {
			occasion += b.Key
		}
		if age := time.Since(last.at); age < overwriteSoon || age < overwriteEvery && last.passed && occasion == last.occasion {
			continue
		}
		err := bs.tryOverwrite(ctx, last)
		switch last.at, last.occasion, last.passed = time.Now(), occasion, err == nil; {
		case err == nil:
			last.forbidden = false
			bs.Notice(node.Overwrites, nil)
		case errors.Is(err, store.ErrNoOverwrite): // others report a failing store
			last.forbidden = true
			bs.Notice(node.Overwrites, fmt.Errorf("%s%w", control.ForbidsOverwrites, err))
		}
	}
}

// tryOverwrite takes one request while the result stays the same.
func (bs *Backups) tryOverwrite(ctx context.Context, last overwrites) error {
	if !last.passed { // the object may be absent, or older than the retention period
		// A known refusal is not examined again, because that leaves an object that cannot be deleted.
		if err := bs.Store.Put(ctx, overwriteKey, []byte(bs.Name)); err != nil && (last.forbidden || !store.IsRefusal(err)) {
			return err
		}
	}
	err := bs.Store.ProbeOverwrite(ctx, overwriteKey)
	if err != nil && !store.IsRefusal(err) && clock.Sleep(ctx, 2*time.Second) == nil { // some stores take one write to a key each second
		return bs.Store.ProbeOverwrite(ctx, overwriteKey)
	}
	return err
}
