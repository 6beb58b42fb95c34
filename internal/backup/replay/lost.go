package replay

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// What a store has lost it does not list. What is left beside tells of it: a
// snapshot's data without its manifest, and a log that no snapshot leads to.

// dropOtherClusters turns the snapshots of other clusters into problems.
func (l *Listing) dropOtherClusters() {
	l.all = slices.DeleteFunc(l.all, func(b cluster.Backup) bool {
		if b.Cluster != l.src.Cluster {
			l.Problems = append(l.Problems, backup.Problem{Key: b.Key, Err: fmt.Errorf("it belongs to cluster %q", b.Cluster)})
		}
		return b.Cluster != l.src.Cluster
	})
}

// orphans are the snapshots that have no manifest.
func orphans(ctx context.Context, src Source) (problems []backup.Problem, err error) {
	keys, err := backup.Orphans(ctx, src.Store)
	for _, key := range keys {
		problems = append(problems, backup.Problem{Key: key, Err: errors.New("its snapshot exists but its manifest does not: the manifest was deleted, or the backup was interrupted")})
	}
	return problems, err
}

func told(problems []backup.Problem) (s string) {
	for _, p := range problems {
		s += "; " + p.String()
	}
	return s
}

// passed lists the unusable backups that are newer than the plan's and not after its cut, newest first.
func (p Plan) passed() (all []Passed) {
	for _, r := range p.rejected {
		shorter := p.End() < r.Plan.End() && !p.holdsTime() && (!p.Cut.exact() || p.Damage() != "")
		if lost := shorter || LineOf(r.Plan.Base) != LineOf(p.Base); lost || !errors.Is(r.Err, errPassed) {
			all = append(all, Passed{Key: r.Plan.Base.Key, Why: r.Err.Error(), Lost: lost})
		}
	}
	for _, problem := range p.problems { // only their keys tell how far they reach
		b, known := backup.Named(problem.Key)
		if !known {
			continue
		}
		older := LineOf(b).Before(LineOf(p.Base)) || LineOf(b) == LineOf(p.Base) && b.Revision <= p.Base.Revision
		if older || beyond(b, p.Cut) {
			continue
		}
		one := Passed{Key: problem.Key, Why: problem.Err.Error()}
		switch reaches := LineOf(b) == LineOf(p.Base) && p.Segments > 0; {
		case p.Cut.exact() || reaches && b.Revision <= p.Last.Revision:
		case LineOf(b) == LineOf(p.Base) && p.holdsTime():
		case reaches && b.Revision <= p.most():
			one.Wants = b.Revision
		default:
			one.Lost = true
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b Passed) int { return backup.CompareKeys(b.Key, a.Key) })
	return all
}

// Lacks is the newer backup that was passed over and that goes farther than what was
// built: nil as a rule, and then nothing is lost.
func (r Result) Lacks() *Passed {
	i := slices.IndexFunc(r.Plan.Passed, func(b Passed) bool { return b.Wants > r.Revision })
	if i < 0 {
		return nil
	}
	return &r.Plan.Passed[i]
}

// stray tells of a log before the cut that no listed snapshot leads to: a chain
// begins on a snapshot, and retention keeps what leads to the newest. Empty is none.
// Older chains than one that a snapshot leads to are not looked at.
func stray(ctx context.Context, log chain.Reader, chains []chain.Chain, listed []cluster.Backup, cut Cut) (string, error) {
	for _, c := range slices.Backward(chains) {
		h, err := log.Begin(ctx, c)
		switch {
		case errors.Is(err, chain.ErrNone): // pruned since it was listed
			continue
		case err != nil && !chain.IsBad(err) && !reachesNewest(ctx, log, c, listed):
			return "", err
		}
		switch {
		case led(lineOfChain(c), h.First, listed): // a bad one is survey's to judge
			return "", nil
		case !cut.Time.IsZero() && h.From.After(cut.Time):
			continue
		}
		return fmt.Sprintf("segments %d to %d of chain %d of epoch %d begin %s, and no listed snapshot reaches that point: a manifest or the earlier log is missing",
			c.First(), c.Last(), c.Number, c.Epoch, begins(h, err)), nil
	}
	return "", nil
}

// reachesNewest reports that a chain begins before its history's newest snapshot, without needing its beginning.
func reachesNewest(ctx context.Context, log chain.Reader, c chain.Chain, listed []cluster.Backup) bool {
	i := slices.IndexFunc(listed, func(b cluster.Backup) bool { return LineOf(b) == lineOfChain(c) })
	if i < 0 {
		return false
	}
	_, err := log.From(ctx, c, listed[i].Index)
	return err == nil || errors.Is(err, chain.ErrNone)
}

// led says that a log which begins at an index goes on from some snapshot, or ends
// before it.
func led(line Line, first uint64, listed []cluster.Backup) bool {
	return slices.ContainsFunc(listed, func(b cluster.Backup) bool { return LineOf(b) == line && b.Index+1 >= first })
}

func begins(h chain.Header, bad error) string {
	if bad != nil {
		return fmt.Sprintf("with an invalid segment (%v)", bad)
	}
	return fmt.Sprintf("at index %d", h.First)
}

// storedBefore says that a chain can hold nothing behind a snapshot, damaged or not: all
// of it was in the store when that began, by clocks that differ by some seconds. That of
// whoever took the snapshot may be far ahead: it began before the store had any of it.
func storedBefore(ctx context.Context, src Source, c chain.Chain, b cluster.Backup) (bool, error) {
	began := b.At
	parts, err := src.Store.List(ctx, strings.TrimSuffix(b.Key, path.Ext(b.Key)))
	if err != nil {
		return false, fmt.Errorf("checking when %s was stored: %w", b.Key, err)
	}
	for _, o := range parts {
		if o.ModTime.Before(began) {
			began = o.ModTime
		}
	}
	return c.StoredAt().Add(5 * time.Second).Before(began), nil
}

// brokenBehind is cutShort, if the chain can hold anything behind the snapshot.
func brokenBehind(ctx context.Context, src Source, c chain.Chain, b cluster.Backup, begin cluster.LogEnd, err error) (string, error) {
	if errors.Is(err, chain.ErrGap) {
		var failed error
		if c, failed = chain.Exact(ctx, src.Log.Objects, c, begin.Number); failed != nil {
			return "", failed
		}
	}
	why := cutShort(c, begin, err)
	if why == "" {
		return "", nil
	}
	if before, err := storedBefore(ctx, src, c, b); before || err != nil {
		return "", err
	}
	return why, nil
}

// cutShort says what is missing or damaged right behind a snapshot, where a chain
// does not go on from it before begin; it is empty where that is not to blame.
func cutShort(c chain.Chain, begin cluster.LogEnd, err error) string {
	if errors.Is(err, chain.ErrGap) {
		if n, missing := c.MissingBefore(begin.Number + 1); missing {
			return missingSegment(n, c)
		}
	}
	if chain.IsBad(err) {
		return err.Error()
	}
	return ""
}

func missingSegment(n uint64, c chain.Chain) string {
	return fmt.Sprintf("segment %d of chain %d is missing", n, c.Number)
}
