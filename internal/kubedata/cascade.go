package kubedata

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/dustin/go-humanize/english"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// candidate is an object that a deletion took, as it was before.
type candidate struct {
	Name
	header
	Action       Action
	Note         string
	Named        bool   // in the query
	Needs        []Name // its namespace and its CRD
	Claims       []Name // of a StatefulSet: those of its claims that have existed
	Offset, Size int64  // of its value
}

// collect finds what each deletion took, and saves the values.
func (f *finder) collect(ctx context.Context, roots []root, values io.Writer) error {
	slices.SortStableFunc(roots, func(a, b root) int { return comparePoints(a.state, b.state) })
	var points []cluster.Point
	for _, r := range roots {
		points = append(points, r.state)
	}
	places, offset := map[Name]int{}, int64(0)
	return f.history.States(ctx, points, func(i int, keys *keytable.Table) error {
		c := &cascade{finder: f, root: roots[i], keys: keys}
		taken, err := c.candidates()
		for _, o := range taken {
			value := c.value(o.Name)
			o.Offset, o.Size, offset = offset, int64(len(value)), offset+int64(len(value))
			if _, err := values.Write(value); err != nil {
				return fmt.Errorf("writing a temporary file: %w", err)
			}
			if at, seen := places[o.Name]; !seen {
				places[o.Name], f.found.Candidates = len(f.found.Candidates), append(f.found.Candidates, o)
			} else if f.found.Candidates[at].Action != Create && o.Action == Create {
				f.found.Candidates[at] = o
			}
		}
		if c.err != nil {
			return c.err
		}
		return err
	})
}

// cascade works out what one deletion took, from the state before it and the deletions after it.
type cascade struct {
	*finder
	root    root
	keys    *keytable.Table
	headers map[Name]header // of all that the deletion may have taken
	err     error           // of reading a value
}

func (c *cascade) value(n Name) []byte {
	for kv, err := range c.keys.Keys(keytable.Key(c.key(n))) {
		if err != nil {
			c.err = err
		}
		return kv.GetValue()
	}
	return nil
}

func (c *cascade) candidates() (all []candidate, _ error) {
	names, ref := c.readHeaders(), c.ref(c.root.Name)
	if h, exists := c.headers[c.root.Name]; !exists || h.Terminating != nil {
		return nil, fmt.Errorf("%s was missing or already terminating at revision %d; give --at with a point at which it was whole", ref, c.root.state.Revision)
	}
	takes := map[Name][]Name{}
	for _, n := range names {
		for _, parent := range c.parents(n) {
			takes[parent] = append(takes[parent], n)
		}
	}
	seen, took := map[Name]bool{}, 0
	for queue := []Name{c.root.Name}; len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; !seen[n] && !c.wasDeletedEarlier(n) {
			o := c.candidate(n)
			seen[n], all, queue = true, append(all, o), append(queue, takes[n]...)
			if o.Action == Create && !o.Named {
				took++
			}
		}
	}
	for _, n := range names {
		if !seen[n] && c.mayBeDependent(n) {
			all = append(all, candidate{Name: n, Action: LeftOut, Note: "it was deleted right after " + ref.Short() + ", but its owners are encrypted; to bring it back, name it too"})
		}
	}
	all = append(all, c.newerThanState(seen)...)
	c.warnOfEarlier()
	c.found.Deletions = append(c.found.Deletions, Deletion{Ref: ref, Began: c.root.began, At: c.root.state.At(), Took: took})
	return all, nil
}

// newerThanState lists what the deletion took, but an earlier --at does not have.
func (c *cascade) newerThanState(seen map[Name]bool) (all []candidate) {
	for n, some := range c.of {
		if !seen[n] && slices.ContainsFunc(some, func(d *deletion) bool {
			return d.created > c.root.state.Revision && d.created < c.root.began.Revision && slices.Contains(c.chain(d), c.root.deletion)
		}) {
			all = append(all, candidate{Name: n, Action: LeftOut, Note: "it was created after --at"})
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return a.compare(b.Name) })
	return all
}

// readHeaders reads the objects that the deletion could reach. An owner in a namespace has dependents only there.
func (c *cascade) readHeaders() (names []Name) {
	c.headers = map[Name]header{}
	for key := range c.keys.Sizes(keytable.Prefix(c.Prefix)) {
		n, reaches := c.parse(key)
		if c.root.Namespace != "" {
			reaches = reaches && n.Namespace == c.root.Namespace
		} else if c.root.Path == namespaces {
			reaches = reaches && (n.Namespace == c.root.Name.Name || len(c.of[n]) > 0)
		}
		if reaches {
			names, c.headers[n] = append(names, n), c.read(n, c.value(n))
		}
	}
	return names
}

// parents lists the objects whose deletion took n, or has yet to take it. The garbage collector
// removes the owner from a dependent that it orphans, or that has another owner left.
func (c *cascade) parents(n Name) []Name {
	all, owners := takenBy(n), c.headers[n].Owners
	if later := c.after(n, c.root.state); len(later) > 0 {
		owners = later[0].Owners
	} else if len(owners) > 1 || slices.Contains(c.root.Finalizers, metav1.FinalizerOrphanDependents) {
		return all
	}
	for _, ref := range owners {
		if owner := c.owner(n, ref); c.headers[owner].is(ref) {
			all = append(all, owner)
		}
	}
	return all
}

func (c *cascade) wasDeletedEarlier(n Name) bool {
	later := c.after(n, c.root.state)
	return c.headers[n].Terminating != nil || len(later) > 0 && comparePoints(later[0].first(), c.root.began) < 0
}

// wasDeletedAgain reports whether n came back, and was then deleted by itself. A repeated run must not undo that.
func (c *cascade) wasDeletedAgain(n Name) bool {
	later, ofRoot := c.after(n, c.root.state), c.after(c.root.Name, c.root.state)
	return len(later) > 1 && slices.ContainsFunc(later[1:], func(d *deletion) bool {
		cameBack := d.created != later[0].created && (d.Opaque || d.UID == c.headers[n].UID) // and not through a rewind
		return cameBack && (len(ofRoot) < 2 || comparePoints(d.first(), ofRoot[1].first()) < 0)
	})
}

// mayBeDependent reports whether an object whose owners cannot be read went just after the root.
func (c *cascade) mayBeDependent(n Name) bool {
	later := c.after(n, c.root.before())
	return c.headers[n].Opaque && c.root.Path != namespaces && len(later) > 0 && later[0].ended.Time.Sub(c.root.ended.Time) < cascadeLasts
}

func (c *cascade) candidate(n Name) candidate {
	o := candidate{Name: n, header: c.headers[n], Action: Create, Named: n == c.root.Name}
	o.Needs = slices.DeleteFunc(n.containers(), func(needed Name) bool { return !c.existed(needed) })
	switch {
	case isMadeAgain(n, o.header), n.Path == endpoints && hasSelector(c.value(Name{services, n.Namespace, n.Name})):
		o.Action = LeftOut
	case c.wasDeletedAgain(n):
		o.Action, o.Note = LeftOut, "it was deleted again later; to bring it back, name it"
	case n.Path == statefulSets:
		o.Claims = slices.DeleteFunc(claimsOf(n, c.value(n)), func(claim Name) bool { return len(c.of[claim]) == 0 && !c.existed(claim) })
	}
	return o
}

func (c *cascade) existed(n Name) bool {
	for range c.keys.Sizes(keytable.Key(c.key(n))) {
		return true
	}
	return false
}

// warnOfEarlier points out the rest of a `kubectl delete -f` that came to the namespace last.
func (c *cascade) warnOfEarlier() {
	earlier := 0
	for n, all := range c.of {
		if slices.Contains(n.containers(), c.root.Name) && slices.ContainsFunc(all, func(d *deletion) bool {
			return comparePoints(d.first(), c.root.began) < 0 && c.root.began.Time.Sub(d.first().Time) < cascadeLasts && !c.existed(n)
		}) {
			earlier++
		}
	}
	if earlier > 0 && len(c.asked) == 1 {
		c.warn("this does not bring back %s deleted in the minute before %s; `quorate undelete` lists those deletions", english.Plural(earlier, "object", ""), c.ref(c.root.Name))
	}
}
