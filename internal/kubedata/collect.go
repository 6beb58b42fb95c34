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
	Optional     bool          // it is left out, and its note applies only while it is gone
	Watched      bool          // it is encrypted, and so may be a dependent that the garbage collector has yet to reach
	Outlived     bool          // it was not deleted, but may have lost its owner
	Expires      bool          // it is a Job with a time to live
	State        cluster.Point // that it is read from
	Created      int64         // revision
	Needs        []Name        // its namespace, its CRD, and the claims and Secrets that its operator may have deleted
	Claims       []Name        // of a StatefulSet: those of its claims that have existed
	Offset, Size int64         // of its value

	now         *current // the object with its name in the running cluster; set by Prepare
	queued      bool     // see findQueued
	overwrites  []byte   // the live value, if an encrypted object is to be replaced
	isTakenBack bool     // see takeBack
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
	caused   map[*deletion][]*deletion // directly or not
	suspects []suspect
	watched  map[string]bool // the namespaces
	places   map[Name]int    // in found.Candidates
	values   io.Writer
	offset   int64
}

// collect finds what each deletion took, and saves the values.
func (f *finder) collect(ctx context.Context, roots []root, values io.Writer) error {
	c := f.newCollector(values)
	c.suspects = f.suspects(roots)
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
		entries[r.deletion] = len(f.found.Deletions)
		f.found.Deletions = append(f.found.Deletions, f.entry(r.deletion, r.state, took))
		f.found.Foreign = append(f.found.Foreign, f.foreignOf(r.deletion)...)
		if release, is := entries[r.partOf]; is {
			f.found.Deletions[release].Took += took + 1
		}
		return err
	})
	c.warnOfClaims(roots)
	return err
}

func (f *finder) newCollector(values io.Writer) *collector {
	c := &collector{finder: f, caused: map[*deletion][]*deletion{}, watched: map[string]bool{}, places: map[Name]int{}, values: values}
	for _, n := range slices.SortedFunc(maps.Keys(f.of), Name.compare) {
		for _, d := range f.of[n] {
			causes := f.chain(d)[1:]
			for _, cause := range causes {
				c.caused[cause] = append(c.caused[cause], d)
			}
			if len(causes) > 0 && d.first().Time.After(causes[0].last()) {
				causes[0].reached = d.first().Time
			}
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
	if c.search.Now.Time.Sub(r.last()) < backlogLasts || r.leftItsObject() {
		c.found.IsRecent, taken = true, append(taken, from.encryptedBeside(taken)...)
	}
	for _, o := range taken {
		if o.Action == Create && o.Name != r.Name && !o.Watched {
			took++
		}
		if err := c.add(o, from.value(o.Name)); err != nil {
			return 0, err
		}
	}
	return took, cmp.Or(from.err, err)
}

// add saves a candidate. Of two with one name, it keeps the first that comes back.
func (c *collector) add(o candidate, value []byte) error {
	at, seen := c.places[o.Name]
	if !seen {
		at = len(c.found.Candidates)
		c.places[o.Name], c.found.Candidates = at, append(c.found.Candidates, o)
	} else if earlier := &c.found.Candidates[at]; earlier.Action == Create || o.Action != Create || o.Watched {
		earlier.Named = earlier.Named || o.Named
		return nil
	} else if earlier.Outlived && earlier.UID == o.UID {
		o.Owners = earlier.Owners
	}
	o.Offset, o.Size = c.offset, int64(len(value))
	c.found.Candidates[at], c.offset = o, c.offset+o.Size
	if _, err := c.values.Write(value); err != nil {
		return fmt.Errorf("writing a temporary file: %w", err)
	}
	return nil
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
