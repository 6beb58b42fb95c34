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
	others := c.encryptedOrphans() // count only if they are not taken after all
	for queue := []Name{c.root.Name}; len(queue) > 0; queue = queue[1:] {
		o := c.candidate(queue[0])
		taken, doubtful := c.cleanupOf(&o)
		all, others = append(all, o), append(others, doubtful...)
		for _, n := range c.index.below(o.Name) {
			switch {
			case seen[n] || !c.existed(n) || c.wasDeletedEarlier(n):
			case slices.Contains(c.parents(n), o.Name):
				taken = append(taken, n)
			case slices.ContainsFunc(c.header(n).Owners, o.is) && !isMadeAgain(n, c.header(n)):
				others = append(others, candidate{Name: n, header: c.header(n), outcome: outcome{Action: Exists}, Outlived: true, State: c.root.state})
			}
		}
		for _, n := range taken {
			if !seen[n] {
				seen[n], queue = true, append(queue, n)
			}
		}
	}
	for _, n := range c.newerThanState(c.root) {
		others = append(others, candidate{Name: n, outcome: outcome{Action: LeftOut, Note: "it was created after --at"}})
	}
	c.warnOfEarlier()
	return append(all, slices.DeleteFunc(others, func(o candidate) bool { return seen[o.Name] })...), nil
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
		o.Optional = true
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
	return o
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
