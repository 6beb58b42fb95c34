package kubedata

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/slice"
)

// candidate is an object that a deletion took, as it was before.
type candidate struct {
	Name
	header
	outcome
	Named        bool          // in the query
	UnderWay     bool          // the deletion that took it had not finished, or was cancelled
	Uninstalled  bool          // it is a record of a release that comes back
	DeletedAgain bool          // by itself, after an earlier undelete
	Expires      bool          // it is a Job with a time to live
	State        cluster.Point // that it is read from
	Created      int64         // revision
	Needs        []Name        // its namespace and its CRD
	Claims       []Name        // of a StatefulSet: those of its claims that have existed
	Offset, Size int64         // of its value

	now    *current // the object with its name in the running cluster; set by Prepare
	queued bool     // see findQueued
}

// outcome is what becomes of a candidate. Object describes the fields.
type outcome struct {
	Action               Action
	Note                 string
	Missing, Replaceable bool
}

func (o *outcome) block(format string, args ...any) {
	*o = outcome{Action: Blocked, Note: fmt.Sprintf(format, args...), Missing: true}
}

func (o *outcome) addNote(text string) { o.Note = strings.TrimPrefix(o.Note+"; "+text, "; ") }

// collector gathers the candidates of all roots.
type collector struct {
	*finder
	caused map[*deletion][]*deletion // directly or not
	opaque []Name                    // the deleted objects that cannot be read, in order
	places map[Name]int              // in found.Candidates
	values io.Writer
	offset int64
}

// collect finds what each deletion took, and saves the values.
func (f *finder) collect(ctx context.Context, roots []root, values io.Writer) error {
	c := f.newCollector(values)
	if f.search.All { // what the shared state lacks comes from the last state before its own deletion
		for _, r := range roots {
			if len(c.newerThanState(r)) > 0 {
				roots = append(roots, root{deletion: r.deletion, state: r.before()})
			}
		}
	}
	slices.SortStableFunc(roots, compareStates)
	points := slice.Map(roots, func(r root) cluster.Point { return r.state })
	var x *index
	entries := map[*deletion]int{}
	err := f.history.States(ctx, points, func(i int, keys *keytable.Table) (err error) {
		if x == nil || x.keys != keys {
			if x, err = f.newIndex(keys, roots[i:]); err != nil {
				return err
			}
		}
		r := roots[i]
		took, err := c.take(r, x)
		if _, seen := entries[r.deletion]; !seen {
			entries[r.deletion] = len(f.found.Deletions)
			f.found.Deletions = append(f.found.Deletions, f.entry(r.deletion, r.state, took))
			f.found.Foreign = append(f.found.Foreign, f.foreignOf(r.deletion)...)
			if release, is := entries[r.partOf]; is {
				f.found.Deletions[release].Took += took + 1
			}
		}
		return err
	})
	c.warnOfClaims(roots)
	return err
}

func (f *finder) newCollector(values io.Writer) *collector {
	c := &collector{finder: f, caused: map[*deletion][]*deletion{}, places: map[Name]int{}, values: values}
	for _, n := range slices.SortedFunc(maps.Keys(f.of), Name.compare) {
		for _, d := range f.of[n] {
			for _, cause := range f.chain(d)[1:] {
				c.caused[cause] = append(c.caused[cause], d)
			}
		}
		if !isRecord(n) && slices.ContainsFunc(f.of[n], func(d *deletion) bool { return d.Opaque }) {
			c.opaque = append(c.opaque, n)
		}
	}
	return c
}

// take adds the candidates of one root, and counts those that come back with it.
func (c *collector) take(r root, x *index) (took int, _ error) {
	if r.Path == releases { // its parts are roots too
		return 0, nil
	}
	from := &cascade{collector: c, root: r, index: x, headers: map[Name]header{}}
	taken, err := from.candidates()
	for _, o := range taken {
		if o.Action == Create && o.Name != r.Name {
			took++
		}
		at, seen := c.places[o.Name]
		if !seen {
			at = len(c.found.Candidates)
			c.places[o.Name], c.found.Candidates = at, append(c.found.Candidates, o)
		} else if earlier := &c.found.Candidates[at]; earlier.Action == Create || o.Action != Create {
			earlier.Named = earlier.Named || o.Named
			continue
		}
		value := from.value(o.Name)
		o.Offset, o.Size = c.offset, int64(len(value))
		c.found.Candidates[at], c.offset = o, c.offset+o.Size
		if _, err := c.values.Write(value); err != nil {
			return 0, fmt.Errorf("writing a temporary file: %w", err)
		}
	}
	return took, cmp.Or(from.err, err)
}

// newerThanState lists what a deletion took, but an earlier state does not have.
func (c *collector) newerThanState(r root) []Name {
	return slice.Pick(c.caused[r.deletion], func(d *deletion) (Name, bool) {
		return d.Name, d.created > r.state.Revision && d.created < r.began.Revision
	})
}

// warnOfClaims names the terminating claims that stay so beside the roots, while their data can still be kept.
func (c *collector) warnOfClaims(roots []root) {
	if comparePoints(c.found.To, c.search.Now) < 0 {
		return
	}
	for _, n := range slices.SortedFunc(maps.Keys(c.of), Name.compare) {
		_, comesBack := c.places[n]
		latest := c.of[n][len(c.of[n])-1]
		isTerminatingClaim := n.Path == claims && isZero(latest.ended) && !c.isBeforeUnreadLog(latest)
		isBeside := func(r root) bool { return r.Namespace == n.Namespace || slices.Contains(n.containers(), r.Name) }
		if isTerminatingClaim && !comesBack && slices.ContainsFunc(roots, isBeside) {
			c.warn("%s is being deleted too, and may lose its data when its pods stop; to keep it, undelete it now", c.ref(n))
		}
	}
}
