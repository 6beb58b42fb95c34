package backups

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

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
