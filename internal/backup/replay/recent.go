package replay

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// ListRecent is List as if everything before the last snapshot before the cut had been pruned, so
// its cost does not grow with the store's age. ok says that this snapshot leads to the cut without
// any doubt. Otherwise older data may help or explain, and the caller uses List.
func ListRecent(ctx context.Context, src Source, cut Cut) (l Listing, ok bool, err error) {
	l, err = list(ctx, src, cut, func(b cluster.Backup) bool {
		return (b.Cluster == "" || b.Cluster == src.Cluster) && !cut.excludes(LineOf(b)) && !beyond(b, cut)
	})
	var p Plan
	if err == nil {
		p, err = l.Plan(ctx, l.Snapshots[0], nil)
	}
	if err != nil && !errors.Is(err, ErrNothing) {
		return l, false, err
	}
	if err != nil || p.Damage() != "" || len(p.Passed) > 0 || p.Short() != nil {
		return l, false, nil
	}
	l.Snapshots, l.planned = l.Snapshots[:1], &p
	return l, true, nil
}

// readBackTo is read for the snapshots back to the first of which enough is true, and the log from there on.
func (l *Listing) readBackTo(ctx context.Context, enough func(cluster.Backup) bool) (err error) {
	log := l.src.Log
	if l.chains, err = chain.ListUnpacked(ctx, log.Objects, 0); err != nil {
		return err
	}
	if l.all, l.Problems, err = backup.ListBackTo(ctx, l.src.Store, enough); err != nil {
		return err
	}
	l.dropOtherClusters()
	if l.orphans, err = orphans(ctx, l.src); err != nil {
		return err
	}
	i := slices.IndexFunc(l.all, enough)
	if i < 0 {
		return nil
	}
	l.all = l.all[:i+1]
	var needsPacks bool
	if l.chains, needsPacks = since(ctx, log, l.chains, l.all[i]); needsPacks || i > 0 && LineOf(l.all[i]) != LineOf(l.all[0]) {
		if l.chains, err = chain.List(ctx, log.Objects, 0); err == nil {
			l.chains, _ = since(ctx, log, l.chains, l.all[i])
		}
	}
	return err
}

// overlap is how many segments before a snapshot stay in view. They date it by the log's clock.
const overlap = 2

// since leaves out the log before a snapshot. needsPacks says that the chains may lack a part after it.
// A chain that cannot be read stays whole, for the plan to judge.
func since(ctx context.Context, log chain.Reader, chains []chain.Chain, b cluster.Backup) (_ []chain.Chain, needsPacks bool) {
	chains = slices.DeleteFunc(chains, func(c chain.Chain) bool { return lineOfChain(c).Before(LineOf(b)) })
	needsPacks = !slices.ContainsFunc(chains, func(c chain.Chain) bool { return lineOfChain(c) == LineOf(b) })
	for i, c := range slices.Backward(chains) {
		if lineOfChain(c) != LineOf(b) {
			continue
		}
		switch begin, err := log.From(ctx, c, b.Index); {
		case err == nil:
			chains[i] = c.After(begin.Number - min(begin.Number, overlap))
			_, missing := chains[i].Missing()
			return chains[i:], needsPacks || missing
		case errors.Is(err, chain.ErrNone):
			chains[i] = c.Newest(overlap)
		default:
			needsPacks = true
		}
	}
	return chains, needsPacks
}

// Unread returns the store's error for a manifest that might lead to the cut, or nil. While there
// is one, the store must not be taken to have nothing usable.
func (l Listing) Unread() error {
	for _, p := range slices.Backward(l.Problems) {
		if b, _ := backup.Named(p.Key); p.IsUnread() && !beyond(b, l.cut) {
			return p.Err
		}
	}
	return nil
}

// Unread returns the store's error for a manifest whose snapshot may hold writes that the plan
// lacks, or nil. A failing store must never make an older state look like the best.
func (p Plan) Unread() error {
	for _, problem := range p.problems {
		if problem.IsUnread() && slices.ContainsFunc(p.Passed, func(b Passed) bool { return b.Key == problem.Key && (b.Lost || b.Wants > 0) }) {
			return problem.Err
		}
	}
	return nil
}
