package replay

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/backup"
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

// TestEarlierEpochInstead: if an epoch's only snapshot is damaged, the epoch before is still
// offered for everything stored, as a loss. It never stands in for a revision.
func TestEarlierEpochInstead(t *testing.T) {
	t.Parallel()
	s := newSketch(t)
	earlier := s.snapshot(1, 10)
	s.chain(1, 1, 11, 2)
	damaged := s.snapshot(2, 5)
	if l, err := List(t.Context(), s.src, Cut{Revision: 20}); err != nil || !slices.Equal(l.Snapshots, []cluster.Backup{damaged}) {
		t.Errorf("for a revision: %+v, %v", l.Snapshots, err)
	}
	l, err := List(t.Context(), s.src, Cut{})
	if err != nil || !slices.Equal(l.Snapshots, []cluster.Backup{damaged, earlier}) {
		t.Fatalf("for everything: %+v, %v", l.Snapshots, err)
	}
	p, err := l.Plan(t.Context(), earlier, []Rejected{{Plan{Base: damaged}, backup.ErrDamaged}})
	if err != nil || p.EndCut() != "index=1/30" || len(p.Passed) != 1 || !p.Passed[0].Lost {
		t.Errorf("ends at %s, passing over %+v: %v", p.EndCut(), p.Passed, err)
	}
}
