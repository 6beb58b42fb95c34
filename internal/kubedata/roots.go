package kubedata

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// root is a deletion that is to be undone.
type root struct {
	*deletion
	state cluster.Point // from which its objects come back
	named bool          // nothing is written if it cannot come back
	// unseen says that the log does not show its beginning, so the object is terminating in state.
	unseen bool
}

// roots returns the deletions that the query asks for. An uninstall is followed by its parts.
func (f *finder) roots() (all []root, _ error) {
	asked := f.namedRoots
	if f.search.All {
		asked = f.listedRoots
	}
	roots, err := asked()
	seen := map[Name]bool{}
	add := func(r root) {
		if !seen[r.Name] {
			seen[r.Name], all = true, append(all, r)
		}
	}
	for _, r := range roots {
		add(r)
		for i, part := range r.parts {
			add(root{deletion: part, state: stateFor(part, r.state), named: r.named && i == 0})
		}
		if r.Path == releases && r.Opaque {
			f.warn("the records of %s are encrypted, so its last state and its Secrets were inferred from the order of Helm's writes; check `helm status` afterwards", f.ref(r.Name))
		}
	}
	for _, r := range roots {
		if r.partOf != nil && !seen[r.partOf.Name] && !seen[r.partOf.parts[0].Name] {
			seen[r.partOf.Name] = true
			f.warn("%s was deleted by `helm uninstall`; to bring back the whole release, name %s", f.ref(r.Name), f.ref(r.partOf.Name))
		}
	}
	return all, err
}

// stateFor returns a shared state if that has the deleted object, or else its own last one.
func stateFor(d *deletion, shared cluster.Point) cluster.Point {
	if inOneHistory(shared, d.first()) && d.created <= shared.Revision {
		return shared
	}
	return d.before()
}

func compareStates(a, b root) int { return comparePoints(a.state, b.state) }

// hidesItsBeginning reports that the object cannot be read, and is of a kind that terminates before it goes.
func (d *deletion) hidesItsBeginning() bool {
	return d.Opaque && slices.Contains([]string{namespaces, definitions, claims, volumes, "pods"}, d.Path)
}

func (f *finder) namedRoots() (all []root, _ error) {
	for _, t := range f.targets {
		r, err := f.rootOf(t)
		if err != nil {
			return nil, err
		}
		if isZero(f.at) && t.At == "" {
			f.warnOfEarlierObject(r.deletion)
			f.warnOfUnreadLog(r.deletion)
		}
		r.named = true
		all = append(all, r)
	}
	return all, nil
}

// warnOfEarlierObject points out that the latest deletion may only have removed a replacement.
func (f *finder) warnOfEarlierObject(latest *deletion) {
	for _, d := range slices.Backward(f.of[latest.Name]) {
		if d.UID != latest.UID && !d.Opaque && comparePoints(d.first(), latest.first()) < 0 {
			f.warn("this undoes the latest deletion of %s; an earlier object of that name was deleted at %s, and comes back with --at %s",
				f.ref(d.Name), d.first().Time.UTC().Format(time.RFC3339), d.before().At())
			return
		}
	}
}

// chosen returns the deletion of each object that a target may mean.
func (f *finder) chosen(t Target) []*deletion {
	all := slice.Map(t.names(f.Catalog), func(n Name) *deletion { return f.choose(n, t) })
	return slice.Where(all, func(d *deletion) bool { return d != nil })
}

// choose returns the deletion on the target's line of a listing, or the first one that had not
// ended before the query's point, or else the latest.
func (f *finder) choose(n Name, t Target) (latest *deletion) {
	for _, d := range f.of[n] {
		switch {
		case t.At != "":
			if t.At == d.before().At() || t.point().Revision+1 == d.ended.Revision {
				return d
			}
		case !isZero(f.at) && comparePoints(cmp.Or(d.ended, d.began), f.at) >= 0:
			return d
		default:
			latest = d
		}
	}
	now := f.liveNow(n)
	isInLog := latest != nil && latest.UID == now.UID
	if now.Terminating != nil && !isInLog && t.At == "" {
		return &deletion{Name: n, header: now.header, created: now.Created}
	}
	return latest
}

// liveNow returns a named object as the running cluster has it, or the zero value.
func (f *finder) liveNow(n Name) current {
	o, _ := cluster.First(f.search.Live, func(o current) bool { return o.Name == n })
	return o
}

func (f *finder) rootOf(t Target) (root, error) {
	chosen := f.chosen(t)
	if len(chosen) == 0 {
		return root{}, f.notFound(t)
	} else if len(chosen) > 1 {
		return root{}, fmt.Errorf("%s may mean %s or %s; name one of them", t.Object, f.ref(chosen[0].Name).Short(), f.ref(chosen[1].Name).Short())
	}
	d := chosen[0]
	if !isZero(d.ended) && comparePoints(d.ended, f.at) < 0 {
		return root{}, fmt.Errorf("the log shows no deletion of %s after --at; to undo an earlier one, of %s, use --at %s",
			f.ref(d.Name), d.first().Time.UTC().Format(time.RFC3339), d.before().At())
	}
	const giveAt = "give --at with a point just before that; `quorate data log %s` shows its changes"
	ref := f.ref(d.Name)
	existed := !isZero(f.at) && d.created <= f.at.Revision && comparePoints(f.at, d.before()) <= 0
	switch {
	case existed && (isZero(d.began) || d.Opaque): // only the operator can say when it began
		d.began = f.at
		d.began.Revision++
	case existed && comparePoints(f.at, d.before()) < 0:
		if d.isContainer() || d.Path == releases || d.modified > f.at.Revision {
			f.warn("%s comes back as it was at revision %d, without later changes; its last state is --at %s", ref, f.at.Revision, d.before().At())
		}
		return root{deletion: d, state: f.at}, nil
	case isZero(d.began) && d.leftItsObject():
		d.began = d.ended
		if !d.cancelled {
			d.began = f.found.To
			d.began.Revision++
		}
		d.began.Time = d.Terminating.Time
		return root{deletion: d, state: d.before(), unseen: true}, nil
	case isZero(d.began):
		return root{}, fmt.Errorf("the stored log does not show when the deletion of %s began; "+giveAt, ref, human.Escaped(ref.Key))
	case d.hidesItsBeginning():
		return root{}, fmt.Errorf("%s is encrypted or unreadable, so it does not show when it began to terminate; "+giveAt, ref, human.Escaped(ref.Key))
	case d.partOf != nil && isRecord(d.Name):
		return root{deletion: d, state: stateFor(d, d.partOf.before())}, nil
	}
	return root{deletion: d, state: d.before()}, nil
}

func (f *finder) notFound(t Target) error {
	what, names := human.Escaped(t.Object), t.names(f.Catalog)
	if len(names) == 1 {
		what = f.ref(names[0]).String()
	} else if len(names) == 0 {
		what += ", or of any object of that kind,"
	}
	if t.At != "" {
		what += " at " + human.Escaped(t.At)
	}
	text := fmt.Sprintf("the log shows no deletion of %s below %s since %s", what, f.Prefix, f.unbrokenSince().Time.UTC().Format(time.RFC3339))
	if !isZero(f.oldestSnapshot) && comparePoints(f.oldestSnapshot, f.unbrokenSince()) < 0 {
		since := f.oldestSnapshot.Time.UTC().Format(time.RFC3339)
		text += fmt.Sprintf("\nthe snapshots since %s show none either, but they miss an object that was created and deleted between two of them", since)
	}
	if len(names) == 1 && f.liveNow(names[0]).Opaque {
		text += "\nit exists, but is encrypted, so quorate cannot see whether it is terminating; if it is, put it back with `quorate rewind " +
			human.KeyFlag("--prefix", f.key(names[0])) + " --keep-new --at TIME`"
	} else if len(names) == 1 && f.liveNow(names[0]).UID != "" {
		text += "\nit exists; to undo an edit, run `quorate rewind " + what + "`"
	}
	if near := f.nearest(t.Object); len(near) > 0 {
		text += "\nthe nearest deleted objects are:"
		for _, n := range near {
			text += "\n  " + f.ref(n).String()
		}
	}
	return errors.New(text + "\n`quorate undelete` lists the latest deletions, and `quorate undelete --at \"7d ago\"` those of the week")
}
