package aws

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/sys/async"
)

// outageGrace is how long the other regions get once one has answered. It is below slow,
// so that a region that hangs does not make the caller drop the view.
const outageGrace = 10 * time.Second

var errLate = errors.New("no answer in time")

// TolerateOutages lets views go on while at least one region lists machines. A failing region
// keeps the machines of its last answer, and the view is not authoritative: machines can join,
// and none counts as gone. Call it before the first View.
//
// A new process has no last answer, so its view lacks that region's machines. Only a cluster
// with a store may use this: without one, a bootstrap relies on every machine being listed.
func (s *Source) TolerateOutages(log *slog.Logger) {
	s.outages = &outages{log: log, grace: outageGrace, last: map[string]answer{}}
}

// outages stands in for regions that fail. Source.mine guards it.
type outages struct {
	log   *slog.Logger
	grace time.Duration
	last  map[string]answer // by region; stale while it fails
}

// ask returns an answer for each region, or an error if none lists a machine now.
func (o *outages) ask(ctx context.Context, at place, regions []clients, one func(context.Context, clients) (answer, error)) ([]answer, error) {
	answers, errs := o.gather(ctx, at, regions, one)
	if err := errors.Join(errs...); err != nil && (errors.Is(ctx.Err(), context.Canceled) || !slices.ContainsFunc(answers, answer.lists)) {
		return nil, err
	}
	for i, c := range regions {
		last := o.last[c.region]
		switch {
		case errs[i] != nil && !last.stale:
			o.log.Warn("discovery fails in one region; using its last known machines, and no machine counts as gone until it answers", "region", c.region, "error", errs[i])
		case errs[i] == nil && last.stale:
			o.log.Info("discovery works again in the region", "region", c.region)
		}
		if errs[i] != nil {
			last.region, last.stale = c.region, true
			answers[i] = last
		}
		o.last[c.region] = answers[i]
	}
	return answers, nil
}

// gather asks all regions at once. An answer that contradicts itself is a failure too.
func (o *outages) gather(ctx context.Context, at place, regions []clients, one func(context.Context, clients) (answer, error)) ([]answer, []error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return async.Try(regions, func(c clients) (answer, error) {
		a, err := one(ctx, c)
		if err == nil {
			_, err = a.peers(at)
		}
		if err != nil && errors.Is(context.Cause(ctx), errLate) {
			err = errLate
		}
		if err != nil {
			return answer{}, err
		}
		if a.lists() {
			time.AfterFunc(o.grace, func() { cancel(errLate) }) // after the return, it does nothing
		}
		return a, nil
	})
}

// lists says that the answer names a machine.
func (a answer) lists() bool { return len(a.machines) > 0 }
