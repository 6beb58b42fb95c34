package replay

import (
	"context"
	"errors"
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
	l, err := ListHistory(ctx, src, in, since)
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

// ListHistory lists what StretchesOf does, but plans nothing. A plan reads some twenty headers, and
// a week has 168 snapshots.
func ListHistory(ctx context.Context, src Source, in Line, since string) (Listing, error) {
	return list(ctx, src, Cut{In: in}, backup.Is(since))
}

// HasLogAfter reports that a chain begins before one of the Snapshots and ends after it. The chain
// may have a hole there.
func (l Listing) HasLogAfter(ctx context.Context, b cluster.Backup) (bool, error) {
	for _, c := range slices.Backward(l.chains) {
		first, err := l.src.Log.Begin(ctx, c)
		last, _, failed := l.src.Log.Header(ctx, c.Epoch, c.Number, c.Last())
		if err != nil || failed != nil { // a plan knows which failures matter
			p, err := l.Stretch(ctx, b, 0)
			return p.Segments > 0, err
		}
		if first.First <= b.Index+1 && b.Index < last.Last {
			return true, nil
		}
	}
	return false, nil
}

// Stretch plans the unbroken log after one of the Snapshots, up to a revision, or with 0 to its end.
// The plan may have no segments. It is only for Load and Follow.
func (l Listing) Stretch(ctx context.Context, b cluster.Backup, upTo int64) (Plan, error) {
	alone := Plan{Base: b, Etcd: b.Etcd}
	p := alone
	p.Cut.Revision = upTo
	p, err := p.survey(ctx, l.src, l.chains)
	if errors.Is(err, ErrNothing) {
		return alone, nil
	}
	p.Cut = Cut{}
	return p, err
}
