package upkeep

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
)

// Shortening returns the store's record, which it reads once in a leadership.
func (u *Upkeep) Shortening(ctx context.Context) retention.Shortening {
	if known := u.shortened.Load(); known != nil {
		return *known
	}
	r, err := retention.ReadShortening(ctx, u.st)
	if err == nil { // others report a failing store
		u.shortened.CompareAndSwap(nil, &r)
	}
	return r
}

// syncShortening reads the record for status, and writes a changed one. A store that is still full gets it after a later run.
func (t *task) syncShortening(ctx context.Context) {
	record := t.u.Shortening(ctx)
	if t.unsaved {
		t.unsaved = record.Write(ctx, t.u.st) != nil
	}
}

// shortenedNotice stands until the window has its full length again.
func (u *Upkeep) shortenedNotice() error {
	r := u.shortened.Load()
	if r == nil || !time.Now().Before(r.Until) {
		return nil
	}
	floor, _ := backup.Named(r.Floor)
	if time.Since(floor.At) >= u.Catalog.AgreedRetention().Window {
		return nil
	}
	return fmt.Errorf("the backup window%s is shortened to begin at %s, because %s was running out of space; add space, or lower --backup-window",
		u.suffix, floor.At.Add(time.Second).Format(time.RFC3339), u.st)
}

// writesFail reports that snapshots, the ledger or log shipping fail in the first store.
func (u *Upkeep) writesFail() bool {
	s := u.Latest()
	fails := func(r cluster.Report) bool {
		return r.Log != nil && r.Log.Shipping && (!r.Log.Failing.IsZero() || r.Log.Store.Failing != "")
	}
	return u.SnapshotsFail() || s.Report.Care.Store != "" || fails(s.Report) || slices.ContainsFunc(s.Observation.Reports, fails)
}
