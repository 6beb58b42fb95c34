package agent

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// outlast returns a context that ends once signal has ended and plan.StopWaitsFor allows it.
func (a *Agent) outlast(signal context.Context) (context.Context, context.CancelFunc) {
	a.orders.mu.Lock()
	defer a.orders.mu.Unlock()
	if !a.orders.settings.Pods {
		return signal, func() {}
	}
	ctx, end := context.WithCancel(context.WithoutCancel(signal))
	a.node.Work.Go(func() {
		defer end()
		select {
		case <-signal.Done():
			a.linger(ctx)
		case <-ctx.Done():
		}
	})
	return ctx, end
}

// linger returns when this node may stop, or its grace period is nearly over. The loop runs meanwhile.
// It asks the provider itself, because the loop's answer may be from before the cause of the signal.
func (a *Agent) linger(ctx context.Context) {
	o := a.node.Latest().Observation
	o.View = cluster.Known(a.gossip.LastView())
	limit := plan.StopDelay(o)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	said := ""
	for ; ctx.Err() == nil; clock.Sleep(ctx, lingerPace) {
		awaited := "the discovery provider to say why"
		switch view, err := a.gossip.Source.View(ctx); {
		case errors.Is(err, cluster.ErrGroupStops):
			return
		case err == nil:
			o = a.node.Latest().Observation
			o.View = cluster.Known(view)
			awaited = plan.StopWaitsFor(o)
		}
		if awaited == "" {
			return
		}
		if awaited != said {
			said = awaited
			a.node.Log.Info("asked to stop: this node first waits for "+awaited, "limit", limit)
		}
	}
	if said != "" {
		a.node.Log.Warn("stopping, because the grace period is nearly over", "waited_for", said)
	}
}

const lingerPace = 500 * time.Millisecond
