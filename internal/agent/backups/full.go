package backups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// shortening returns the store's record, which it reads once in a leadership.
func (bs *Backups) shortening(ctx context.Context, u *upkeep) retention.Shortening {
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
func (bs *Backups) syncShortening(ctx context.Context, u *upkeep) {
	if r := bs.shortening(ctx, u); u.term.unsaved {
		u.term.unsaved = r.Write(ctx, u.st) != nil
	}
}

// shortenedNotice stands until the window has its full length again.
func (bs *Backups) shortenedNotice(u *upkeep) error {
	r := u.shortened.Load()
	if r == nil || !time.Now().Before(r.Until) {
		return nil
	}
	floor, _ := backup.Named(r.Floor)
	if time.Since(floor.At) >= bs.agreedRetention().Window {
		return nil
	}
	return fmt.Errorf("the backup window%s is shortened to begin at %s, because %s was running out of space; add space, or lower --backup-window",
		u.suffix, floor.At.Add(time.Second).Format(time.RFC3339), u.st)
}

// declining is a second store that does not take back what it has given up for space.
type declining struct {
	store.Lenient
	retention.Shortening
	snapshots []cluster.Backup
}

// Declines is for backup.Copy.
func (d declining) Declines(key string) bool {
	return d.Dropped(key) || slices.ContainsFunc(d.snapshots, func(b cluster.Backup) bool { return key == b.Key || key == b.Object })
}

// copyTarget declines only snapshots that nothing but the window keeps.
func (bs *Backups) copyTarget(ctx context.Context) declining {
	to, policy := declining{Lenient: store.Lenient{Store: bs.Copy}}, bs.agreedRetention()
	if policy.Window > 0 {
		have, _ := bs.catalog()
		to.Shortening = bs.shortening(ctx, bs.copyUpkeep)
		thinned := slices.DeleteFunc(plan.Dispensable(have, policy, time.Now()), func(b cluster.Backup) bool {
			return backup.CompareKeys(b.Key, to.Thinned) > 0 || slices.Contains(bs.proven(bs.Latest()), b.Key)
		})
		policy.Window = 0
		to.snapshots = slices.DeleteFunc(plan.Expire(retention.NewSurvey(nil, policy, have, nil, bs.tested(), bs.knownLosses()).Inventory, policy).Snapshots,
			func(b cluster.Backup) bool { return backup.CompareKeys(b.Key, to.Floor) >= 0 })
		to.snapshots = append(to.snapshots, thinned...)
	}
	return to
}

// writesFail reports that snapshots, the ledger or log shipping fail in the first store.
func (bs *Backups) writesFail() bool {
	bs.mu.Lock()
	failures := bs.failures
	bs.mu.Unlock()
	s := bs.Latest()
	fails := func(r cluster.Report) bool {
		return r.Log != nil && r.Log.Shipping && (!r.Log.Failing.IsZero() || r.Log.Store.Failing != "")
	}
	return failures > 0 || s.Report.Care.Store != "" || fails(s.Report) || slices.ContainsFunc(s.Observation.Reports, fails)
}
