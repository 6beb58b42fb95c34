package kubedata

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// A week of log takes half an hour to read. So a name whose deletion is not in the latest periods is
// looked up in the snapshots, the newest first, and a period is read only if the snapshots at its
// ends differ. That misses an object that was created and deleted within one period, so the result
// says which part of the log was not read.

// missing returns the targets for which no deletion is known yet. A line of a listing is never searched for.
func (f *finder) missing() []Target {
	return slices.DeleteFunc(slices.Clone(f.targets), func(t Target) bool { return t.At != "" || len(f.chosen(t)) > 0 })
}

// searchWindow looks for the missing targets in all snapshots, and then in the last day of log.
func (f *finder) searchWindow(ctx context.Context) error {
	if err := f.searchSnapshots(ctx); err != nil {
		return err
	}
	for period := 0; f.mayBeShortLived(); period++ {
		if start, err := f.history.Start(ctx, period); err != nil || isZero(start) {
			return err
		}
		if err := f.readAround(ctx, period); err != nil {
			return err
		}
	}
	return nil
}

// mayBeShortLived reports that more of the log is worth reading for a target that no snapshot shows.
func (f *finder) mayBeShortLived() bool {
	read := f.search.Now.Time.Sub(f.unbrokenSince().Time)
	return read < searchFor && slices.ContainsFunc(f.missing(), func(t Target) bool { return !f.looksMistyped(t) })
}

func (f *finder) searchSnapshots(ctx context.Context) error {
	var later sighting
	for period := 0; len(f.missing()) > 0; period++ {
		if start, err := f.history.Start(ctx, period); err != nil || isZero(start) {
			return err
		}
		earlier, err := f.sight(ctx, period)
		if err != nil {
			return err
		}
		if isZero(earlier.at) { // the next period covers this one's log
			continue
		}
		showsDeletion := func(t Target) bool { return f.showsDeletion(t, earlier, later) }
		if !isZero(later.at) && slices.ContainsFunc(f.missing(), showsDeletion) {
			if err := f.readAround(ctx, period); err != nil {
				return err
			}
			if err := f.checkVanished(earlier, later); err != nil {
				return err
			}
		}
		later, f.oldestSnapshot = earlier, earlier.at
	}
	return nil
}

// readAround reads a period, and those before and after it that the deletions in it need.
func (f *finder) readAround(ctx context.Context, period int) error {
	if err := f.readPeriod(ctx, period); err != nil {
		return err
	}
	read := f.spans[period]
	for older, newer := period, period; ; {
		chosen := f.chosenIn(read)
		beginsEarlier := slices.ContainsFunc(chosen, func(d *deletion) bool { return f.mayBeginEarlier(ctx, d, read.from.Time) })
		start, err := f.history.Start(ctx, older+1)
		var next int
		switch {
		case err != nil:
			return err
		case beginsEarlier && !isZero(start):
			older++
			next = older
		case newer > 0 && slices.ContainsFunc(chosen, func(d *deletion) bool { return f.needsLater(d, read.to) }):
			newer--
			next = newer
		default:
			return nil
		}
		if err := f.readPeriod(ctx, next); err != nil {
			return err
		}
		read = read.with(f.spans[next])
	}
}

// with adds a neighbouring span, which may be zero.
func (s span) with(other span) span {
	if isZero(other.from) {
		return s
	}
	return span{slices.MinFunc([]cluster.Point{s.from, other.from}, comparePoints), slices.MaxFunc([]cluster.Point{s.to, other.to}, comparePoints)}
}

// chosenIn returns the targets' deletions in a part of the log.
func (f *finder) chosenIn(s span) []*deletion {
	return slice.Where(slices.Concat(slice.Map(f.targets, f.chosen)...), func(d *deletion) bool {
		return comparePoints(s.from, d.first()) < 0 && comparePoints(d.first(), s.to) <= 0
	})
}

// needsLater reports that the log after a point may hold a part of a deletion. In what may be a
// repeated run, all later log is needed to see which of its objects were deleted again.
func (f *finder) needsLater(d *deletion, read cluster.Point) bool {
	isOver := !isZero(d.ended) && read.Time.Sub(d.ended.Time) >= cascadeLasts
	return !isOver || f.search.Exists && f.tookOthers(d)
}

func (f *finder) tookOthers(d *deletion) bool {
	if d.takesOthers() || len(d.parts) > 0 {
		return true
	}
	for others := range maps.Values(f.of) {
		if slices.ContainsFunc(others, func(other *deletion) bool { return f.cause(other) == d }) {
			return true
		}
	}
	return false
}

// checkVanished fails if an object has gone between two snapshots, and the log between them does not
// show how. An older deletion of that name must not pass for the latest.
func (f *finder) checkVanished(earlier, later sighting) error {
	for _, t := range f.missing() {
		for _, n := range f.gone(t, earlier, later) {
			isInLog := slices.ContainsFunc(f.of[n], func(d *deletion) bool { return d.created == earlier.objects[n].Created })
			if isInLog || len(t.names(f.Catalog)) == 0 {
				continue
			}
			cause := "a part of the log is missing"
			if !inOneHistory(earlier.at, later.at) {
				cause = "the cluster was rewound or restored in that time"
			}
			return fmt.Errorf("%s existed at %s and was gone at %s, but the log shows no deletion of it, because %s\n"+
				"`quorate data get %s --decode --at %s` prints it, and `quorate data diff --from %[6]s --to %s` shows what else has gone\n"+
				"`quorate undelete --at TIME` lists earlier deletions",
				f.ref(n), earlier.at.Time.UTC().Format(time.RFC3339), later.at.Time.UTC().Format(time.RFC3339), cause,
				human.ShellWord(human.Escaped(f.key(n))), earlier.at.At(), later.at.At())
		}
	}
	return nil
}

// unbrokenSince returns the state from which on no period was passed over.
func (f *finder) unbrokenSince() cluster.Point {
	if isZero(f.oldestSnapshot) {
		return f.found.From
	}
	since := f.found.To
	for period := 0; f.hasRead(period); period++ {
		if from := f.spans[period].from; !isZero(from) {
			since = from
		}
	}
	return since
}

// isBeforeUnreadLog reports that the search has passed over a period after a deletion's beginning.
func (f *finder) isBeforeUnreadLog(d *deletion) bool {
	return !isZero(f.oldestSnapshot) && comparePoints(d.first(), f.unbrokenSince()) <= 0
}

func (f *finder) warnOfUnreadLog(d *deletion) {
	if f.isBeforeUnreadLog(d) {
		f.warn("this undoes the latest deletion of %s that the snapshots show; they miss an object that was created and deleted between two of them, "+
			"and the log was searched only since %s; to list every later deletion, run `quorate undelete --at %s`",
			f.ref(d.Name), f.unbrokenSince().Time.UTC().Format(time.RFC3339), d.first().At())
	}
}
