package kubedata

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config/human"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// deletion is the end of one object. An object with finalizers or a grace period is first marked
// as terminating, and its key is deleted later.
type deletion struct {
	Name
	header                     // of the last version that was seen
	created      int64         // revision
	began, ended cluster.Point // zero if that is not in the log that was read
}

func isZero(p cluster.Point) bool { return p.Epoch == 0 }

func comparePoints(p, q cluster.Point) int {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.History, q.History), cmp.Compare(p.Revision, q.Revision))
}

func inOneHistory(p, q cluster.Point) bool { return p.Epoch == q.Epoch && p.History == q.History }

// first is the earliest point that is known of the deletion.
func (d *deletion) first() cluster.Point { return cmp.Or(d.began, d.ended) }

// before is the last state that the deletion had not touched.
func (d *deletion) before() cluster.Point {
	p := d.first()
	p.Revision--
	return p
}

// deletions collects the deletions in the parts of a log, which may be read in any order.
type deletions struct {
	Catalog
	asked []string             // names to keep even if controllers make them again
	of    map[Name][]*deletion // the oldest first
}

// hear takes note of a change if it begins or ends a deletion.
func (ds *deletions) hear(c keytable.Change, at func() cluster.Point) {
	if c.Lease != 0 || !c.Deleted && !isTerminating(c.Value) {
		return
	}
	n, isObject := ds.parse(c.Key)
	if !isObject {
		return
	}
	previous := c.Previous()
	if previous == nil {
		return
	}
	d, wasMarked := &deletion{Name: n, created: previous.CreateRevision}, isTerminating(previous.Value)
	switch {
	case c.Deleted:
		d.header, d.ended = ds.read(n, previous.Value), at()
	case wasMarked:
		return
	default:
		d.header = ds.read(n, c.Value)
	}
	if !wasMarked {
		d.began = at()
	}
	if !isMadeAgain(n, d.header) || slices.Contains(ds.asked, n.Name) {
		ds.insert(d)
	}
}

// insert adds a deletion, or one half of it, which it joins with the other. After a rewind into a
// deletion, that has an end in each history.
func (ds *deletions) insert(d *deletion) {
	all := ds.of[d.Name]
	i, _ := slices.BinarySearchFunc(all, d, func(a, b *deletion) int { return comparePoints(a.first(), b.first()) })
	all = slices.Insert(all, i, d)
	for j := max(i, 1); j < min(i+2, len(all)); j++ {
		if mark, end := all[j-1], all[j]; isZero(mark.ended) && isZero(end.began) && mark.created == end.created && inOneHistory(mark.began, end.ended) {
			end.began, end.Finalizers = mark.began, mark.Finalizers
			all = slices.Delete(all, j-1, j)
		}
	}
	ds.of[d.Name] = all
}

// after returns the deletions of a name that began after a point.
func (ds *deletions) after(n Name, p cluster.Point) []*deletion {
	all := ds.of[n]
	for len(all) > 0 && comparePoints(all[0].first(), p) <= 0 {
		all = all[1:]
	}
	return all
}

// cause returns the deletion that took d with it, or nil.
func (ds *deletions) cause(d *deletion) *deletion {
	latest := func(n Name) *deletion { // that had begun before d
		for _, e := range slices.Backward(ds.of[n]) {
			if inOneHistory(e.first(), d.first()) && e.began.Revision <= d.first().Revision && (isZero(e.ended) || e.ended.Revision >= d.created) {
				return e
			}
		}
		return nil
	}
	for _, n := range takenBy(d.Name) {
		if e := latest(n); e != nil {
			return e
		}
	}
	for _, ref := range d.Owners {
		if e := latest(ds.owner(d.Name, ref)); e != nil && e.is(ref) {
			return e
		}
	}
	return nil
}

// chain returns d, its cause, the cause of that, and so on.
func (ds *deletions) chain(d *deletion) (all []*deletion) {
	for ; d != nil && !slices.Contains(all, d); d = ds.cause(d) {
		all = append(all, d)
	}
	return all
}

// takenBy lists the objects whose deletion takes this one, although they do not own it.
func takenBy(n Name) []Name {
	if n.Path == endpoints {
		return append(n.containers(), Name{services, n.Namespace, n.Name})
	}
	return n.containers()
}

// cascades lists the deletions that no other one caused, the oldest first. It leaves out what
// controllers prune by themselves.
func (ds *deletions) cascades(namespace string, since cluster.Point) (all []Deletion) {
	took := map[*deletion]int{}
	for _, some := range ds.of {
		for _, d := range some {
			chain := ds.chain(d)
			if namespace == "" || d.Namespace == namespace || d.Name == (Name{namespaces, "", namespace}) {
				took[chain[len(chain)-1]] += min(1, len(chain)-1)
			}
		}
	}
	inOrder := func(a, b *deletion) int { return cmp.Or(comparePoints(a.first(), b.first()), a.compare(b.Name)) }
	for _, d := range slices.SortedFunc(maps.Keys(took), inOrder) {
		isPruned := d.hasController() && (isRolloutHistory(d.Path) || d.Path == "jobs")
		if !isPruned && (isZero(d.ended) || comparePoints(d.ended, since) >= 0) {
			all = append(all, Deletion{Ref: ds.ref(d.Name), Began: d.first(), At: d.before().At(), Took: took[d], UnderWay: isZero(d.ended)})
		}
	}
	return all
}

func isRolloutHistory(path string) bool {
	return path == "replicasets" || path == "controllerrevisions"
}

// nearest returns up to five deleted objects that KIND/NAME may be a mistake for.
func (ds *deletions) nearest(object string) []Name {
	kind, name, _ := strings.Cut(strings.ToLower(object), "/")
	paths, distances := ds.resolve(kind), map[Name]int{}
	for n := range ds.of {
		distance := human.Distance(name, n.Name)
		if isNear := distance <= len(name)/3+1 || strings.Contains(n.Name, name) || strings.Contains(name, n.Name); slices.Contains(paths, n.Path) && isNear {
			distances[n] = 2 * distance
		} else if distance == 0 || len(paths) == 0 && isNear {
			distances[n] = 2*distance + 1
		}
	}
	names := slices.SortedFunc(maps.Keys(distances), func(a, b Name) int { return cmp.Or(distances[a]-distances[b], a.compare(b)) })
	return names[:min(5, len(names))]
}
