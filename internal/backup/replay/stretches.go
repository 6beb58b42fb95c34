package replay

import (
	"context"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Stretches is all that is stored of one history. A stretch is a snapshot and the unbroken log after it.
type Stretches struct {
	Oldest, Newest cluster.Backup
	// Plans has one for each snapshot that a log continues from, oldest first. They are only for
	// Load and Follow.
	Plans []Plan
	// Broken is why the log after the newest snapshot cannot be read to its end, or "".
	Broken string
}

// StretchesOf lists a history that has at least one snapshot. It leaves out what is before the
// snapshot with the key since, if that is set.
func StretchesOf(ctx context.Context, src Source, in Line, since string) (s Stretches, err error) {
	l, err := list(ctx, src, Cut{In: in}, backup.Is(since))
	for i := 0; err == nil && i < len(l.chains); i++ { // once, and not for each plan
		l.chains[i], err = chain.Exact(ctx, src.Log.Objects, l.chains[i], l.chains[i].Last())
	}
	if err != nil {
		return s, err
	}
	s.Oldest, s.Newest = l.Snapshots[len(l.Snapshots)-1], l.Snapshots[0]
	for _, b := range slices.Backward(l.Snapshots) {
		p, err := l.Plan(ctx, b, nil)
		if err != nil {
			return s, err
		}
		p.stored = chain.Chain{} // many lists of the same segments would fill the memory
		if s.Broken = p.Damage(); p.Segments > 0 {
			s.Plans = append(s.Plans, p)
		}
	}
	return s, nil
}
