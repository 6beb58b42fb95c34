package replay

import (
	"cmp"
	"context"
	"errors"

	"github.com/quorate/quorate/internal/cluster"
)

// Survey returns a plan for each snapshot of the newest history that leads to the cut.
func Survey(ctx context.Context, src Source, cut Cut) (plans []Plan, unreached error) {
	l, err := List(ctx, src, cut)
	if err != nil {
		return nil, err
	}
	for _, b := range l.Snapshots {
		switch p, err := l.Plan(ctx, b, nil); {
		case errors.Is(err, ErrNothing):
			unreached = cmp.Or(unreached, err)
		case err != nil:
			return nil, err
		case LineOf(b) == LineOf(l.Snapshots[0]):
			plans = append(plans, p)
		}
	}
	if len(plans) == 0 {
		return nil, unreached
	}
	return plans, nil
}

// Behind reads the whole log after a snapshot, as a recovery does, and returns where it ends and why.
func Behind(ctx context.Context, src Source, b cluster.Backup) (end cluster.LogEnd, why string, err error) {
	l, err := ListOne(ctx, src, b.Key, Cut{})
	var p Plan
	if err == nil {
		p, err = l.Plan(ctx, b, nil)
	}
	if err == nil {
		p, err = p.Whole(ctx, src)
	}
	if err == nil && src.Etcds != nil {
		err = src.Applicable(ctx, p)
	}
	if err != nil {
		return end, "", err
	}
	return p.Backup().Log, p.Damage(), nil
}
