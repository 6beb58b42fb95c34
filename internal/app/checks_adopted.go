package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/clock"
)

const adoptedEvery = time.Second

// watchAdopted repeats the start-up checks while an etcd that quorate did not start runs here.
// That etcd hides every fault until the operator stops it.
func (w *Wiring) watchAdopted(ctx context.Context, a *agent.Agent) {
	current, tried := *w, new(flagsTrial)
	current.Kept = nil // status shows refused flags by itself
	for ; ctx.Err() == nil; clock.Pause(ctx, adoptedEvery) {
		if r := a.Report(); !r.Etcd.Foreign {
			a.SetCannotStart(true) // it counts only beside an adopted etcd, and then until the first pass
			a.Notice("start", nil)
			continue
		}
		e := a.Explain()
		if e.Observation.Etcd.Value().Version == "" { // the last result stands
			continue
		}
		current.Options.Etcd.Extra = a.EtcdFlags()
		s := &start{Wiring: &current, inAgent: true, tried: tried, look: func() (control.Explanation, error) { return e, nil }}
		found := s.check(ctx, func(c startCheck) bool { return c.adopted })
		if ctx.Err() != nil {
			return
		}
		err := errors.Join(errorsOf(found)...)
		if err != nil {
			err = fmt.Errorf("do not stop the old etcd yet: %w", err)
		}
		a.Notice("start", err)
		a.SetCannotStart(slices.ContainsFunc(found, func(f finding) bool { return f.effect != impairs }))
	}
}
