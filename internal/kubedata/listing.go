package kubedata

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// line is a deletion that no other one caused.
type line struct {
	*deletion
	took int
}

// listing returns the lines between --at and --until, the oldest first. It leaves out what
// controllers prune by themselves. An uninstall and its parts are listed together or not at all.
func (f *finder) listing() (all []line) {
	took, namespace := map[*deletion]int{}, f.search.Namespace
	for _, some := range f.of {
		for _, d := range some {
			chain := f.chain(d)
			first := chain[len(chain)-1]
			isInRelease := first.partOf != nil && first.partOf.Namespace == namespace
			isInNamespace := d.Namespace == namespace || d.Name == (Name{namespaces, "", namespace})
			if namespace != "" && !isInNamespace && !isInRelease {
				continue
			}
			took[first] += min(1, len(chain)-1)
			if first.partOf != nil {
				took[first.partOf]++
			}
		}
	}
	for _, d := range slices.SortedFunc(maps.Keys(took), compareDeletions) {
		whole := cmp.Or(d.partOf, d)
		endedEarlier := !isZero(whole.ended) && comparePoints(whole.ended, f.at) <= 0
		if !f.isPruned(d) && !endedEarlier && !f.isAfterUntil(whole.first()) {
			all = append(all, line{d, took[d]})
		}
	}
	return all
}

func compareDeletions(a, b *deletion) int {
	return cmp.Or(comparePoints(a.first(), b.first()), a.compare(b.Name))
}

// isAfterUntil compares times to the second, as the listing prints them.
func (f *finder) isAfterUntil(p cluster.Point) bool {
	if !isZero(f.until) {
		return comparePoints(p, f.until) > 0
	}
	return !f.until.Time.IsZero() && p.Time.Truncate(time.Second).After(f.until.Time)
}

// entry describes a deletion whose objects come back from a state.
func (f *finder) entry(d *deletion, state cluster.Point, took int) Deletion {
	e := Deletion{Ref: f.refOf(d), Began: d.first(), At: state.At(), Took: took, UnderWay: isZero(d.ended), Cancelled: d.cancelled, Routine: d.routine}
	if d.partOf != nil {
		e.PartOf, e.Routine = new(f.refOf(d.partOf)), ""
	}
	return e
}

// refOf gives a release the key of its newest record.
func (f *finder) refOf(d *deletion) Ref {
	ref := f.ref(d.Name)
	if d.Path == releases {
		ref.Key = f.key(d.parts[0].Name)
	}
	return ref
}
