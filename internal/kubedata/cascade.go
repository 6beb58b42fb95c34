package kubedata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
)

// cascade works out what one deletion took, from the state before it and the deletions after it.
type cascade struct {
	*collector
	root    root
	index   *index
	headers map[Name]header // that were read so far
	err     error           // of reading a value
}

func (c *cascade) value(n Name) []byte { return c.get(n).GetValue() }

func (c *cascade) get(n Name) *mvccpb.KeyValue {
	kv, err := c.index.get(c.key(n))
	c.err = cmp.Or(c.err, err)
	return kv
}

// header is zero for an object that the state lacks.
func (c *cascade) header(n Name) header {
	h, known := c.headers[n]
	if !known && c.existed(n) {
		h = c.read(n, c.value(n))
		c.headers[n] = h
	}
	return h
}

func (c *cascade) candidates() (all []candidate, _ error) {
	ref := c.ref(c.root.Name)
	if !c.existed(c.root.Name) || c.header(c.root.Name).Terminating != nil && !c.root.unseen {
		return nil, fmt.Errorf("%s was missing or already terminating at revision %d; give --at with a point at which it was whole", ref, c.root.state.Revision)
	}
	seen := map[Name]bool{c.root.Name: true}
	for queue := []Name{c.root.Name}; len(queue) > 0; queue = queue[1:] {
		all = append(all, c.candidate(queue[0]))
		for _, n := range c.index.below(queue[0]) {
			if seen[n] || !c.existed(n) {
				continue
			}
			if slices.Contains(c.parents(n), queue[0]) && !c.wasDeletedEarlier(n) {
				seen[n], queue = true, append(queue, n)
			}
		}
	}
	leaveOut := func(n Name, why string) {
		if !seen[n] {
			all = append(all, candidate{Name: n, outcome: outcome{Action: LeftOut, Note: why}})
		}
	}
	for _, n := range c.opaque {
		if _, isListed := c.places[n]; !isListed && c.mayBeDependent(n) {
			leaveOut(n, "it was deleted right after "+ref.Short()+", but its owners are encrypted; to bring it back, name it too")
		}
	}
	for _, n := range c.newerThanState(c.root) {
		leaveOut(n, "it was created after --at")
	}
	c.warnOfEarlier()
	return all, nil
}

// parents lists the objects whose deletion took n, or has yet to take it. The garbage collector
// removes the owner from a dependent that it orphans, or that has another owner left.
func (c *cascade) parents(n Name) []Name {
	all, owners := takenBy(n), c.header(n).Owners
	if later := c.after(n, c.root.state); len(later) > 0 {
		owners = later[0].Owners
	} else if len(owners) > 1 || slices.Contains(c.root.Finalizers, metav1.FinalizerOrphanDependents) {
		return all
	}
	for _, ref := range owners {
		if owner := c.owner(n, ref); c.header(owner).is(ref) {
			all = append(all, owner)
		}
	}
	return all
}

func (c *cascade) wasDeletedEarlier(n Name) bool {
	if since := c.header(n).Terminating; since != nil {
		return !c.root.unseen || since.Before(c.root.Terminating)
	}
	return slices.ContainsFunc(c.after(n, c.root.state), func(d *deletion) bool {
		return !d.cancelled && comparePoints(d.first(), c.root.began) < 0
	})
}

// wasDeletedAgain reports whether n came back or was spared, and was then deleted by itself.
// A repeated run must not undo that.
func (c *cascade) wasDeletedAgain(n Name) bool {
	whole := c.root.deletion
	if c.root.partOf != nil && !c.root.named {
		whole = c.root.partOf
	}
	var next cluster.Point
	if again := c.after(whole.Name, whole.first()); len(again) > 0 && !c.isAfterUntil(again[0].first()) {
		next = again[0].first()
	}
	later := c.after(n, c.root.before())
	for i, d := range later {
		isSameObject := d.Opaque || d.UID == c.headers[n].UID
		cameBack := i > 0 && (d.created != later[0].created || later[0].cancelled) // and not through a rewind
		wasSpared := c.root.cancelled && !d.putBack && d.first().Time.Sub(c.root.ended.Time) > cascadeLasts
		if isSameObject && !d.cancelled && (cameBack || wasSpared) && isBetween(d.first(), whole.first(), next) {
			return true
		}
	}
	return false
}

// mayBeDependent reports whether an object whose owners cannot be read went just after the root.
func (c *cascade) mayBeDependent(n Name) bool {
	later := c.after(n, c.root.before())
	isInReach := c.root.Namespace == n.Namespace || c.root.Namespace == "" && c.root.Path != namespaces
	wentRightAfter := len(later) > 0 && later[0].ended.Time.Sub(cmp.Or(c.root.ended, c.root.began).Time) < cascadeLasts
	return isInReach && wentRightAfter && c.header(n).Opaque
}

func (c *cascade) candidate(n Name) candidate {
	kv, isRoot := c.get(n), n == c.root.Name
	o := candidate{Name: n, header: c.header(n), outcome: outcome{Action: Create}, State: c.root.state, Created: kv.GetCreateRevision()}
	o.Named, o.UnderWay = isRoot && c.root.named, c.root.takesOthers() && c.root.leftItsObject()
	if o.Uninstalled = isRecord(n) && c.root.partOf != nil; o.Uninstalled {
		o.UnderWay = isZero(c.root.partOf.ended)
	}
	o.Needs = slices.DeleteFunc(n.containers(), func(needed Name) bool { return !c.existed(needed) })
	switch {
	case isMadeAgain(n, o.header), n.Path == endpoints && hasSelector(c.value(Name{services, n.Namespace, n.Name})):
		o.Action = LeftOut
	case c.wasDeletedAgain(n):
		o.Action, o.Note = LeftOut, "it was deleted again later; to bring it back, name it"
		o.DeletedAgain = true
		if c.root.cancelled && c.root.takesOthers() { // a slow controller may have done that
			o.Missing, o.Note = true, "it was deleted after the cancellation; if that was not on purpose, name it, or use --all --at "+c.root.ended.At()
		}
	case n.Path == statefulSets:
		o.Claims = slices.DeleteFunc(claimsOf(n, kv.GetValue()), func(claim Name) bool { return len(c.of[claim]) == 0 && !c.existed(claim) })
	case n.Path == "jobs":
		j := jobOf(kv.GetValue())
		o.Expires = j.Spec.TTLSecondsAfterFinished != nil
		if j.hasExpired(c.search.Now.Time) {
			o.Action, o.Note = LeftOut, "it is past its time to live, so Kubernetes would delete it again"
			o.Missing = o.Named && len(c.targets) == 1
		}
	case o.ReleaseStatus == uninstalling:
		o.Missing, o.Note = true, "Helm had already marked it as uninstalling; give --at with a point before the first `helm uninstall`"
	case o.Uninstalled && n == c.root.partOf.parts[0].Name && strings.HasPrefix(o.ReleaseStatus, "pending-"):
		o.Note = fmt.Sprintf("the release was %s before the uninstall, so `helm upgrade` will refuse; run `helm rollback` first", human.Escaped(o.ReleaseStatus))
	}
	if isRoot && c.root.unseen && c.root.takesOthers() {
		o.Missing, o.Note = true, "its deletion began before the stored log, so what has already gone cannot come back"
	}
	if isRoot && c.search.All && c.wasEditedAfterState() {
		c.warn("%s comes back as it was at revision %d, without later changes; for its last state, give a later --at, or afterwards run `quorate undelete %[1]s --replace`", c.ref(n), c.root.state.Revision)
	}
	return o
}

// wasEditedAfterState ignores changes of the root's status, where its generation tells them apart.
func (c *cascade) wasEditedAfterState() bool {
	generation := c.root.Generation
	if c.root.Terminating != nil {
		generation-- // the deletion raised it
	}
	isEdit := c.root.Generation == 0 || generation != c.header(c.root.Name).Generation
	return isEdit && c.root.modified > c.root.state.Revision && !isRecord(c.root.Name)
}

func (c *cascade) existed(n Name) bool {
	for range c.index.keys.Sizes(keytable.Key(c.key(n))) {
		return true
	}
	return false
}

// warnOfEarlier points out the rest of a `kubectl delete -f` that came to the namespace last.
func (c *cascade) warnOfEarlier() {
	if len(c.asked) != 1 || !c.root.isContainer() {
		return
	}
	earlier := 0
	for n, all := range c.of {
		if slices.Contains(takenBy(n), c.root.Name) && slices.ContainsFunc(all, func(d *deletion) bool {
			wentJustBefore := comparePoints(d.first(), c.root.began) < 0 && c.root.began.Time.Sub(d.first().Time) < cascadeLasts
			isListed := d.routine == "" && !c.isPruned(d)
			return wentJustBefore && isListed && !c.existed(n)
		}) {
			earlier++
		}
	}
	if earlier > 0 {
		c.warn("this does not bring back %s deleted in the minute before %s; `quorate undelete` lists those deletions", english.Plural(earlier, "object", ""), c.ref(c.root.Name))
	}
}
