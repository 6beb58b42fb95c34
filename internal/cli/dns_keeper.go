package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/clock"
)

// keeperWithin is for how long a keeper is waited for: a leader is elected within
// seconds, and then has to see the others.
const keeperWithin = 10 * time.Second

// notYet is why the zone is to be left as it is, at this moment.
type notYet struct{ why string }

func (n notYet) Error() string { return "the zone cannot be updated yet: " + n.why }

// soon looks until that yields anything but notYet; then, or after within, that is
// the answer.
func soon[A any](ctx context.Context, within time.Duration, look func(context.Context) (A, error)) (A, error) {
	for began := time.Now(); ; {
		a, err := look(ctx)
		switch not, waits := errors.AsType[notYet](err); {
		case !waits || ctx.Err() != nil:
			return a, err
		case time.Since(began) >= within:
			return a, fmt.Errorf("%w (waited %s for it to change)", not, within)
		}
		_ = clock.Sleep(ctx, 250*time.Millisecond)
	}
}

// keeperSees is the observation of the agent beside the leader: any agent of
// the target tells who that is. It is notYet when none does, or that one is silent.
func keeperSees(ctx context.Context, t config.Target) (plan.Observation, error) {
	return onAgent(ctx, t, func(ctx context.Context, a *control.Client) (plan.Observation, error) {
		e, err := a.Explain(ctx)
		if err != nil || e.Observation.IsKeeper() {
			return e.Observation, err
		}
		k, found := status.Leading(e.Observation.Reports)
		if !found {
			return plan.Observation{}, notYet{"no leader's agent is known to " + a.Base()}
		}
		ctx, cancel := context.WithTimeout(ctx, t.Timeout/2) // the other half was the first agent's
		defer cancel()
		e, err = control.NewClient(k.Agent, t.HTTPClient()).Explain(ctx)
		switch {
		case err != nil:
			return plan.Observation{}, notYet{fmt.Sprintf("the leader's agent, %s, does not answer: %v", k.Name, err)}
		case !e.Observation.IsKeeper():
			return plan.Observation{}, notYet{k.Name + " is no longer the leader, and the new leader is not known yet"}
		}
		return e.Observation, nil
	})
}
