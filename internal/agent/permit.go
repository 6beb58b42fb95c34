package agent

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// beginEpoch ends the current epoch unless a veto comes first, and writes the bootstrap record.
func (a *Agent) beginEpoch(ctx context.Context, s plan.WriteCharter) error {
	if err := a.checkPermit(ctx, &s.Permit, s.Charter.Seed.Kind == cluster.SeedEmpty); err != nil {
		return err
	}
	if err := a.fence.Start(ctx, s.Permit, s.Charter); err != nil {
		return err
	}
	if err := a.book.WriteCharter(ctx, s.Charter); err != nil || s.Charter.Seed.Kind != cluster.SeedSurvivor {
		return err
	}
	// The survivor takes its place now. An outdated copy of its disk might finish the restore first.
	return a.book.MarkStarted(ctx, cluster.StartedMark{Epoch: s.Charter.Epoch, Name: a.node.Name, DiskID: s.DiskID, At: s.Charter.At})
}

// checkPermit reads again what the gate has read, and fails if any of it has changed. Verifying a
// backup since then may have taken minutes. empty says that the step begins without data. A step
// that needs no permit passes nil.
func (a *Agent) checkPermit(ctx context.Context, p *plan.Permit, empty bool) error {
	if p == nil || a.fence.Store == nil {
		return nil
	}
	now, err := a.readAgain(ctx, *p)
	if err != nil {
		return err
	}
	if why := p.Outdated(now); why != "" {
		return fmt.Errorf("%w: %s", node.ErrStale, why)
	}
	if p.Epoch == 0 && empty { // machines may wait for each other for days
		return a.stored.MayBeginEmpty(ctx)
	}
	return nil
}

// readAgain returns p's facts as they are now. Each component also keeps what it reads, for the
// next round. The claims come last, because a veto in the copy counts only until they are read.
func (a *Agent) readAgain(ctx context.Context, p plan.Permit) (now plan.Permit, err error) {
	now = p
	needsCopy := len(p.Claims) > 1 && !p.Authorization.Stands()
	if p.Epoch > 0 && !p.Alive {
		if now.Growths, err = a.stored.RereadLog(ctx, p.Epoch, needsCopy); err != nil {
			return now, err
		}
	}
	if p.Epoch > 0 {
		if now.Members, now.Authorization, err = a.book.RereadMembers(ctx, p.Epoch); err != nil {
			return now, err
		}
	}
	if now.Takeovers, now.InCopy, err = a.stores.Reread(ctx, p); err != nil {
		return now, err
	}
	if p.Epoch > 0 && !p.Alive {
		now.Claims, err = a.fence.Reread(ctx, p.Epoch, len(p.Claims))
	}
	return now, err
}
