package agent

import (
	"context"
	"time"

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
func (a *Agent) linger(ctx context.Context) {
	began, said := time.Now(), ""
	view := a.gossip.ReadView(ctx) // the last one may be from before the cause of the signal
	for ctx.Err() == nil {
		o := a.node.Latest().Observation
		if o.View.Known() && o.Now.Sub(began) > 3*time.Second { // replicas may be raised again
			view = o.View
		}
		o.View = view
		switch awaited := plan.StopWaitsFor(o); {
		case awaited == "", !view.Known(): // as when every pod stops
			return
		case time.Since(began) >= plan.StopDelay(o):
			a.node.Log.Warn("stopping, because the grace period is nearly over", "waited_for", awaited)
			return
		case awaited != said:
			said = awaited
			a.node.Log.Info("asked to stop: this node first waits for "+awaited, "limit", plan.StopDelay(o))
		}
		clock.Sleep(ctx, 200*time.Millisecond)
	}
}
