package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/mirror"
	"github.com/quorate/quorate/internal/backup/replay"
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

// stores is how far the log reaches in each store, and which of them can be used. It is safe for concurrent use.
type stores struct {
	*node.Node
	node.Vault
	Copy     *store.Store // nil: none
	Second   Second
	shipping *shipping    // nil: the Raft log is not shipped; set by Backups.Open
	pair     *mirror.Pair // nil: there is no second store

	copyUnchecked atomic.Bool           // see checkCopy
	copyRefused   atomic.Pointer[error] // see copyRefusal
	// copyHasAllChains says that this leader's last comparison of the logs has ended, and succeeded.
	copyHasAllChains atomic.Bool
}

// CopyHasAllChains is for upkeep.
func (ss *stores) CopyHasAllChains() bool { return ss.copyHasAllChains.Load() }

func (ss *stores) copyRefusal() error { return *cmp.Or(ss.copyRefused.Load(), new(error)) }

func (ss *stores) CopyUnready() error {
	if err := cmp.Or(ss.copyRefusal(), ss.Second.CopyUnready(), ss.Seal.Exposure()); err != nil || !ss.copyUnchecked.Load() {
		return err
	}
	return errors.New("the second store has not been compared with this member's Raft log yet")
}

// newPair returns nil if there is no second store.
func (ss *stores) newPair() *mirror.Pair {
	if ss.Copy == nil {
		return nil
	}
	return mirror.New(
		mirror.Side{Store: ss.Store, Down: ss.Store.Down, Reported: func() cluster.Lag { first, _ := ss.reportedLags(); return first }},
		mirror.Side{Store: store.Lenient{Store: ss.Copy}, Down: ss.CopyUnready, Reported: func() cluster.Lag { _, second := ss.reportedLags(); return second }},
		ss.restartLog)
}

// inFlight is how long a segment may be on its way to the other store without counting as lag.
const inFlight = time.Second

// reportedLags returns how far each store is behind, according to other nodes that ship.
func (ss *stores) reportedLags() (first, second cluster.Lag) {
	for _, r := range ss.Latest().Observation.Reports {
		if r.Log != nil && r.Log.Shipping {
			first, second = worse(first, r.Log.Store), worse(second, r.Log.Copy)
		}
	}
	return first, second
}

// unfed reports that the node that ships the log does not feed the copy. It has not been given the copy yet.
func (ss *stores) unfed() bool {
	return slices.ContainsFunc(ss.Latest().Observation.Reports, func(r cluster.Report) bool { return r.Log != nil && r.Log.Shipping && r.Copy == nil })
}

// LogLags is reportedLags with this node's own.
func (ss *stores) LogLags() (first, second cluster.Lag) {
	first, second = ss.reportedLags()
	if own := ss.logReport(); own != nil {
		first, second = worse(first, own.Store), worse(second, own.Copy)
	}
	return first, second
}

func worse(a, b cluster.Lag) cluster.Lag {
	return cluster.Lag{Behind: max(a.Behind, b.Behind), Failing: cmp.Or(a.Failing, b.Failing)}
}

// reportLags adds the stores' lags to this node's report, if it ships.
func (ss *stores) reportLags(r *cluster.LogReport) {
	if ss.pair == nil || !r.Shipping {
		return
	}
	r.Store, r.Copy = ss.pair.Lags()
	for _, lag := range []*cluster.Lag{&r.Store, &r.Copy} {
		if lag.Behind < inFlight {
			lag.Behind = 0
		}
	}
}

// followShipper tells the feeders where the log ends, while this node ships.
func (ss *stores) followShipper(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Pause(ctx, 250*time.Millisecond) {
		var end cluster.LogEnd
		if r := ss.shipping.Report(); r.Shipping {
			end = r.End
		}
		ss.pair.Follow(end)
	}
}

// better returns the store that holds the newest backups and answers, and the context for requests to it.
func (ss *stores) better(ctx context.Context) (*store.Store, context.Context, context.CancelFunc) {
	if ss.pair == nil {
		return ss.Store, ctx, func() {}
	}
	ctx, done, isCopy := ss.pair.Use(ctx)
	if isCopy {
		return ss.Copy, ctx, done
	}
	return ss.Store, ctx, done
}

// StoreLags reports that the cluster's store is down, or lacks log that the copy has.
func (ss *stores) StoreLags() bool { return ss.pair != nil && ss.pair.UsesCopy() }

// storeFails reports that snapshots must go to the copy.
func (ss *stores) storeFails() bool {
	if !ss.StoreLags() {
		return false
	}
	first, _ := ss.LogLags()
	return ss.Store.Down() != nil || first.Failing != ""
}

// Pull brings into the store what only the copy has of the epoch, and returns how many objects
// that were; see backup.Pull. Without a copy it does nothing.
func (bs *Backups) Pull(ctx context.Context, tail cluster.LogEnd) (int, error) {
	return bs.stores.pull(ctx, tail)
}

func (ss *stores) pull(ctx context.Context, tail cluster.LogEnd) (int, error) {
	if ss.Copy == nil {
		return 0, nil
	}
	if err := cmp.Or(ss.Second.CopyDown(), ss.Seal.Exposure()); err != nil {
		return 0, err
	}
	ctx, done := store.UntilDown(ctx, func() bool { return ss.Second.CopyDown() != nil })
	defer done()
	if !ss.Latest().Observation.Etcd.Value().HasQuorum() {
		ctx = reserve.ForRecovery(ctx)
	}
	n, err := backup.Pull(ctx, ss.Copy, ss.Sealed(), tail)
	if n > 0 {
		ss.Log.Info("copied backups from the second store, which was ahead", "copy", ss.Copy.String(), "objects", n)
	}
	if err != nil {
		return n, fmt.Errorf("copying the newest backups from the second store: %w", cmp.Or(ss.Second.CopyDown(), err))
	}
	return n, nil
}

// MendLog puts back, out of the copy, what the store has lost of the log behind a backup.
func (bs *Backups) MendLog(ctx context.Context, src replay.Source, b cluster.Backup, why string) bool {
	if bs.Copy == nil || bs.Second.CopyDown() != nil {
		return false
	}
	copied := src.Log
	copied.Objects = bs.Copy
	n, err := replay.Mend(reserve.ForRecovery(ctx), src, copied, b)
	if err != nil {
		bs.Log.Warn("could not search the second store for the missing log segments", "copy", bs.Copy.String(), "error", err)
	}
	if n > 0 {
		bs.WarnOnce("could not reset the record of where the stored log starts", chain.ForgetStarts(ctx, bs.Store))
		bs.Log.Warn("repaired the stored log from the second store", "copy", bs.Copy.String(), "segments", n, "why", why)
	}
	return n > 0
}
