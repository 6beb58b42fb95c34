package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Continue takes over what an agent that has ended with ErrRestart knew of the stores. Call it before Run.
func (a *Agent) Continue(before *Agent) {
	if now, was := a.stores, before.stores; now.Copy != nil && now.Copy.String() == was.Store.String() {
		now.Copy.Continue(was.Store)
		a.fence.Continue(before.fence)
	}
}

// PreviewTakeover implements control.Agent.
func (a *Agent) PreviewTakeover(ctx context.Context) (control.TakeoverPreview, error) {
	if err := a.surveyed(ctx); err != nil {
		return control.TakeoverPreview{}, err
	}
	return a.stores.Preview(ctx)
}

// surveyed waits until every peer has been asked once. Before that, any member would seem lost.
func (a *Agent) surveyed(ctx context.Context) error {
	for {
		if o := a.node.Latest().Observation; !o.Process.Surveying || o.View.Known() && len(o.Untried) == 0 {
			return nil
		}
		if clock.Sleep(ctx, node.RetryPause) != nil {
			return fmt.Errorf("waiting until this agent has asked its peers: %w", context.Cause(ctx))
		}
	}
}

// TakeOver implements control.Agent.
func (a *Agent) TakeOver(ctx context.Context, q control.TakeoverRequest) (cluster.Verdict, error) {
	if err := checkRecover(q.RecoverRequest); err != nil {
		return cluster.Verdict{}, err
	}
	s, err := a.noQuorum(ctx)
	if err != nil {
		return cluster.Verdict{}, err
	}
	p, err := a.PreviewTakeover(ctx)
	if err != nil {
		return cluster.Verdict{}, err
	}
	o := p.Observation
	switch epoch := o.Ledger.Charter.Value().Epoch; {
	case o.Copy.Takeovers != q.Number:
		return cluster.Verdict{}, fmt.Errorf("%w: the stores have changed roles since the preview; see `quorate status`", control.ErrRefused)
	case epoch != q.Epoch:
		return cluster.Verdict{}, fmt.Errorf("%w: the current epoch is %d, not %d; run the command again", control.ErrRefused, epoch, q.Epoch)
	case q.Backup != "" && !slices.ContainsFunc(p.Backups, func(b cluster.Backup) bool { return b.Key == q.Backup }):
		return cluster.Verdict{}, fmt.Errorf("%w: backup: %s is not a readable backup in the second store", control.ErrRefused, q.Backup)
	}
	v, err := a.authorize(o, s.Report, q.RecoverRequest)
	if err != nil {
		return v, err
	}
	if plan.AtStake(o, v).Continues {
		return cluster.Verdict{}, fmt.Errorf("%w: %s", control.ErrRefused, plan.NoTakeoverNeeded)
	}
	v.FromCopy = true
	return v, a.stores.Recover(ctx, o, v)
}

// SwapStores implements control.Agent.
func (a *Agent) SwapStores(ctx context.Context, q control.SwapRequest) (control.SwapAnswer, error) {
	if err := control.CheckReason(q.Reason); err != nil {
		return control.SwapAnswer{}, node.Refused(err)
	}
	return a.stores.Swap(ctx, q)
}
