package backups

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
)

// mayPack is false while a member might not read packs, and while the shipper feeds one store from the
// other's segments. Only the store that lags waits for longer than plan.PackPatience.
func (bs *Backups) mayPack(u *upkeep) bool {
	o, t := bs.Latest().Observation, &u.term
	first, second := bs.logLags()
	late := logLate + bs.ShipDelay
	ownLags, otherLags := bs.storeLags() || first.Behind >= late, bs.Copy != nil && (second.Behind >= late || bs.copyUnready() != nil)
	if u == bs.copyUpkeep {
		ownLags, otherLags = otherLags, ownLags
	}
	forAgents, forStores := lasted(&t.agentsWait, plan.PackingWaits(o, 0) != ""), lasted(&t.storesWait, otherLags)
	return plan.PackingWaits(o, forAgents) == "" && !ownLags && (!otherLags || max(forStores, first.Behind, second.Behind) >= plan.PackPatience)
}

// lasted returns how long a condition has held, and keeps its beginning in since.
func lasted(since *time.Time, holds bool) time.Duration {
	switch {
	case !holds:
		*since = time.Time{}
		return 0
	case since.IsZero():
		*since = time.Now()
	}
	return time.Since(*since)
}

// pack packs one store. s is a survey that is still current, or nil.
func (bs *Backups) pack(ctx context.Context, u *upkeep, policy plan.Retention, s *retention.Survey, done *atomic.Int64) (err error) {
	if s == nil {
		if s, err = bs.survey(ctx, u, policy); err != nil {
			return err
		}
	}
	return s.Pack(ctx, bs.DataDir, func(segments int) { done.Add(int64(segments)) })
}

// unpackedNotice names the members that have held up packing for long.
func (bs *Backups) unpackedNotice(u *upkeep) error {
	t := &u.term
	if !bs.Deltas || t.after.policy.Window <= 0 || t.agentsWait.IsZero() || time.Since(t.agentsWait) < plan.PackPatience {
		return nil
	}
	if why := plan.PackingWaits(bs.Latest().Observation, time.Since(t.agentsWait)); why != "" {
		return fmt.Errorf("the old log is not packed, because %s", why)
	}
	return nil
}
