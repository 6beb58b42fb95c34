package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/mirror"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// Second is the state of the second store. Its methods return at once.
type Second interface {
	// CopyDown returns why it must not be used now, or nil.
	CopyDown() error
	// CopyUnready returns why no backup of the current epoch may be written to it now, or nil.
	CopyUnready() error
	// LedgerLag is how far its ledger is behind, on the leader.
	LedgerLag() cluster.Lag
}

func (bs *Backups) copyDown() error {
	if bs.Second == nil {
		return nil
	}
	return bs.Second.CopyDown()
}

func (bs *Backups) copyUnready() error {
	if bs.Second == nil {
		return nil
	}
	if err := bs.Second.CopyUnready(); err != nil || !bs.histories.copyUnchecked.Load() {
		return err
	}
	return errCopyUnchecked
}

// newPair returns nil if there is no second store.
func (bs *Backups) newPair() *mirror.Pair {
	if bs.Copy == nil {
		return nil
	}
	return mirror.New(
		mirror.Side{Store: bs.Store, Down: bs.Store.Down, Reported: func() cluster.Lag { first, _ := bs.reportedLags(); return first }},
		mirror.Side{Store: store.Lenient{Store: bs.Copy}, Down: bs.copyUnready, Reported: func() cluster.Lag { _, second := bs.reportedLags(); return second }},
		func(why string) { bs.RestartLog(why) })
}

// inFlight is how long a segment may be on its way to the other store without counting as lag.
const inFlight = time.Second

// reportedLags returns how far each store is behind, according to other nodes that ship.
func (bs *Backups) reportedLags() (first, second cluster.Lag) {
	for _, r := range bs.Latest().Observation.Reports {
		if r.Log != nil && r.Log.Shipping {
			first, second = worse(first, r.Log.Store), worse(second, r.Log.Copy)
		}
	}
	return first, second
}

// unfed reports that the node that ships the log does not feed the copy. It runs an earlier release,
// or has not been given the copy yet.
func (bs *Backups) unfed() bool {
	return slices.ContainsFunc(bs.Latest().Observation.Reports, func(r cluster.Report) bool { return r.Log != nil && r.Log.Shipping && r.Copy == nil })
}

// logLags is reportedLags with this node's own.
func (bs *Backups) logLags() (first, second cluster.Lag) {
	first, second = bs.reportedLags()
	if own := bs.LogReport(); own != nil {
		first, second = worse(first, own.Store), worse(second, own.Copy)
	}
	return first, second
}

func worse(a, b cluster.Lag) cluster.Lag {
	return cluster.Lag{Behind: max(a.Behind, b.Behind), Failing: cmp.Or(a.Failing, b.Failing)}
}

// reportLags adds the stores' lags to this node's report, if it ships.
func (bs *Backups) reportLags(r *cluster.LogReport) {
	if bs.pair == nil || !r.Shipping {
		return
	}
	r.Store, r.Copy = bs.pair.Lags()
	for _, lag := range []*cluster.Lag{&r.Store, &r.Copy} {
		if lag.Behind < inFlight {
			lag.Behind = 0
		}
	}
}

// followShipper tells the feeders where the log ends, while this node ships.
func (bs *Backups) followShipper(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Pause(ctx, 250*time.Millisecond) {
		var end cluster.LogEnd
		if r := bs.shipping.Report(); r.Shipping {
			end = r.End
		}
		bs.pair.Follow(end)
	}
}

// better returns the store that holds the newest backups and answers, and the context for requests to it.
func (bs *Backups) better(ctx context.Context) (*store.Store, context.Context, context.CancelFunc) {
	if bs.pair == nil {
		return bs.Store, ctx, func() {}
	}
	ctx, done, isCopy := bs.pair.Use(ctx)
	if isCopy {
		return bs.Copy, ctx, done
	}
	return bs.Store, ctx, done
}

// storeLags reports that the cluster's store is down, or lacks log that the copy has.
func (bs *Backups) storeLags() bool { return bs.pair != nil && bs.pair.UsesCopy() }

// storeFails reports that snapshots must go to the copy.
func (bs *Backups) storeFails() bool {
	if !bs.storeLags() {
		return false
	}
	first, _ := bs.logLags()
	return bs.Store.Down() != nil || first.Failing != ""
}

// Pull brings into the store what only the copy has of the epoch, and returns how many objects
// that were; see backup.Pull. Without a copy it does nothing.
func (bs *Backups) Pull(ctx context.Context, tail cluster.LogEnd) (int, error) {
	if bs.Copy == nil {
		return 0, nil
	}
	if err := bs.copyDown(); err != nil {
		return 0, err
	}
	ctx, done := store.UntilDown(ctx, func() bool { return bs.copyDown() != nil })
	defer done()
	if !bs.Latest().Observation.Etcd.Value().HasQuorum() {
		ctx = reserve.ForRecovery(ctx)
	}
	n, err := backup.Pull(ctx, bs.Copy, bs.Sealed(), tail)
	if n > 0 {
		bs.Log.Info("copied backups from the second store, which was ahead", "copy", bs.Copy.String(), "objects", n)
	}
	if err != nil {
		return n, fmt.Errorf("copying the newest backups from the second store: %w", cmp.Or(bs.copyDown(), err))
	}
	return n, nil
}

// The copy counts as late when it lacks a write or a ledger record for logLate, or a snapshot,
// which may be large, for snapshotLate.
const (
	logLate      = 10 * time.Second
	snapshotLate = 15 * time.Minute
)

// CopyLag returns how far the copy is behind, and why it counts as late, or "". Only the leader's
// agent knows all of it.
func (bs *Backups) CopyLag() (lag cluster.Lag, late string) {
	if !bs.Latest().Report.Keeper {
		return lag, ""
	}
	_, log := bs.logLags()
	snapshots, failures := bs.copying.lag()
	var records cluster.Lag
	if bs.Second != nil {
		records = bs.Second.LedgerLag()
	}
	lag = worse(worse(log, records), snapshots)
	if at := bs.copying.logAt.Load(); at != nil && bs.unfed() {
		lag.Behind = max(lag.Behind, time.Since(*at))
	}
	behind := func(what string, l cluster.Lag) string {
		text := fmt.Sprintf("it lacks %s from %s ago", what, l.Behind.Round(time.Second))
		if l.Failing != "" {
			text += ": " + l.Failing
		}
		return text
	}
	switch down := bs.Latest().Observation.Copy.Failing; {
	case down != "":
		lag.Failing, late = down, down
	case log.Behind >= logLate+bs.ShipDelay:
		late = behind("writes", log)
	case records.Behind >= logLate:
		late = behind("ledger records", records)
	case snapshots.Behind >= snapshotLate, failures > 1:
		late = behind("backups", snapshots)
	}
	return lag, late
}
