package kubedata

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// deletion is the end of one object. An object with finalizers or a grace period is first marked
// as terminating, and its key is deleted later.
type deletion struct {
	Name
	header                     // of the last version that was seen
	created      int64         // revision
	began, ended cluster.Point // zero if that is not in the log that was read
	modified     int64         // the revision of the last version before it began
	cancelled    bool          // it ended with an undelete, and the object stayed
	putBack      bool          // quorate made it
	routine      Routine
	reached      time.Time // when the last of its direct dependents went, if that was after its end
	// parts are the deletions that a Helm uninstall made, and partOf leads back from those.
	parts  []*deletion
	partOf *deletion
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

// last is when the deletion last did something.
func (d *deletion) last() time.Time { return cmp.Or(d.reached, cmp.Or(d.ended, d.began).Time) }

// leftItsObject reports that the deletion is under way, or was cancelled.
func (d *deletion) leftItsObject() bool { return isZero(d.ended) || d.cancelled }

// takesOthers reports whether Kubernetes deletes other objects while this one is terminating.
func (d *deletion) takesOthers() bool {
	return d.isContainer() || slices.Contains(d.Finalizers, metav1.FinalizerDeleteDependents)
}

// deletions collects the deletions in the parts of a log, which may be read in any order.
type deletions struct {
	Catalog
	helm    helmLog
	foreign []foreignDeletion
	shrunk  []shrinking
	asked   []string             // names to keep even if controllers make them again
	of      map[Name][]*deletion // the oldest first
	// replacedPods are the deleted Pods that a controller makes again. They are not in of.
	replacedPods map[types.UID]bool
}

// hear takes note of a change if it begins, ends or cancels a deletion.
func (ds *deletions) hear(c keytable.Change, at func() cluster.Point) {
	if c.Lease != 0 {
		return
	}
	ds.hearHelm(c, at)
	ds.hearEncrypted(c, at)
	isMarked := isTerminating(c.Value)
	if !c.Deleted && !isMarked && !c.PutBack {
		return
	}
	n, isObject := ds.parse(c.Key)
	if !isObject {
		ds.hearForeign(c, at)
		return
	}
	previous := c.Previous()
	if previous == nil {
		return
	}
	d, wasMarked := &deletion{Name: n, created: previous.CreateRevision, putBack: c.PutBack}, isTerminating(previous.Value)
	switch {
	case c.Deleted, wasMarked && !isMarked:
		d.header, d.ended, d.cancelled = ds.read(n, previous.Value), at(), !c.Deleted
	case isMarked && !wasMarked:
		d.header = ds.read(n, c.Value)
	default:
		return
	}
	if !wasMarked {
		d.began, d.modified = at(), previous.ModRevision
	}
	if !isMadeAgain(n, d.header) || slices.Contains(ds.asked, n.Name) {
		d.routine = routineOf(n, d.header, previous.Value)
		ds.insert(d)
	} else if n.Path == "pods" {
		ds.replacedPods[d.UID] = true
	}
}

// isPruned reports that Kubernetes made a deletion by itself, as old rollout history or along with a replaced Pod.
func (ds *deletions) isPruned(d *deletion) bool {
	isOldHistory := d.hasController() && (isRolloutHistory(d.Path) || d.Path == "jobs")
	hasOtherOwner := slices.ContainsFunc(d.Owners, func(o metav1.OwnerReference) bool { return !ds.replacedPods[o.UID] })
	wentWithItsPod := len(d.Owners) > 0 && !hasOtherOwner
	return isOldHistory || wentWithItsPod && !holdsData(d.Name) // a StatefulSet that is scaled down may give a claim to its Pod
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
			end.modified, end.routine = mark.modified, mark.routine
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
			if e.cancelled && comparePoints(e.ended, d.first()) < 0 {
				return nil
			}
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
	if n.Path == releases {
		return nil
	}
	if n.Path == endpoints {
		return append(n.containers(), Name{services, n.Namespace, n.Name})
	}
	return n.containers()
}

func isRolloutHistory(path string) bool {
	return path == "replicasets" || path == "controllerrevisions"
}

// nearest returns up to five deleted objects that KIND/NAME may be a mistake for.
func (ds *deletions) nearest(object string) []Name {
	kind, name, _ := strings.Cut(strings.ToLower(object), "/")
	paths, distances := ds.resolve(kind), map[Name]int{}
	for n := range ds.of {
		distance := levenshtein.ComputeDistance(name, n.Name)
		if isNear := distance <= len(name)/3+1 || strings.Contains(n.Name, name) || strings.Contains(name, n.Name); slices.Contains(paths, n.Path) && isNear {
			distances[n] = 2 * distance
		} else if distance == 0 || len(paths) == 0 && isNear {
			distances[n] = 2*distance + 1
		}
	}
	names := slices.SortedFunc(maps.Keys(distances), func(a, b Name) int { return cmp.Or(distances[a]-distances[b], a.compare(b)) })
	return names[:min(5, len(names))]
}
