package kubedata

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
)

// listedRoots returns the roots for --all. Each comes back as it was when its own deletion began.
func (f *finder) listedRoots() (all []root, _ error) {
	if to := f.found.To; comparePoints(to, f.search.Now) < 0 && !f.isAfterUntil(to) && isZero(f.until) {
		return nil, fmt.Errorf("the stored log ends at revision %d and the cluster is at %d, so the latest deletions are unknown; see `quorate status`, or add --until %s", to.Revision, f.search.Now.Revision, to.At())
	}
	paths, err := f.pathsOfKinds()
	if err != nil {
		return nil, err
	}
	f.warnOfEdges()
	routine := 0
	for _, l := range f.listing() {
		whole := cmp.Or(l.partOf, l.deletion)
		switch {
		case len(paths) == 0 && l.partOf != nil, len(paths) > 0 && !slices.Contains(paths, l.Path):
		case whole.routine != "" && !f.search.Routine:
			routine++
		case comparePoints(whole.began, f.at) <= 0:
			f.warn("this leaves out %s, whose deletion began before --at; to undo that too, give an earlier --at", f.ref(l.Name))
		case l.hidesItsBeginning() && stateFor(l.deletion, f.at) == f.at:
			f.warn("%s is encrypted, so it does not show when it began to terminate, and comes back as it was at --at", f.ref(l.Name))
			all = append(all, root{deletion: l.deletion, state: f.at})
		default:
			all = append(all, root{deletion: l.deletion, state: stateFor(l.deletion, whole.before())})
		}
	}
	if routine > 0 {
		f.warn("this leaves out %s; --routine includes finished Jobs and Pods, hooks and Helm's old history", english.Plural(routine, "routine deletion", ""))
	}
	if len(all) == 0 {
		return nil, errors.New(strings.Join(append([]string{"the log shows no such deletion in that time; `quorate undelete` lists the deletions"}, f.found.Warnings...), "\n"))
	}
	f.warnOfRepeats(all)
	return all, nil
}

func (f *finder) pathsOfKinds() (all []string, _ error) {
	for _, kind := range f.search.Kinds {
		paths := f.resolve(kind)
		if len(paths) == 0 {
			return nil, fmt.Errorf("the log shows no deletion of any object of the kind %q; without a kind, --all takes every kind", kind)
		}
		all = append(all, paths...)
	}
	return all, nil
}

// longestSilence is more than a running Kubernetes goes without renewing a Lease.
const longestSilence = 15 * time.Second

// warnOfEdges says where --at and --until may not select what the operator means.
func (f *finder) warnOfEdges() {
	if f.afterAt.Time.Sub(f.at.Time) > longestSilence {
		f.warn("the log has no write between %s and %s; if no agent ran then, the deletions of that time are all listed at its end",
			f.at.Time.UTC().Format(time.RFC3339), f.afterAt.Time.UTC().Format(time.RFC3339))
	}
	for _, some := range f.of {
		for _, d := range some {
			if comparePoints(d.before(), f.until) == 0 && d.partOf == nil && f.cause(d) == nil {
				f.warn("this leaves out %s, because --until is the state just before its deletion; to include it, use --until %s", f.ref(d.Name), d.first().At())
			}
		}
	}
}

func (f *finder) warnOfRepeats(roots []root) {
	count := map[Name]int{}
	for _, r := range roots {
		if count[r.Name]++; count[r.Name] == 2 {
			f.warn("%s was deleted more than once in that time, and this undoes the first deletion; for the next, use --at %s", f.ref(r.Name), r.before().At())
		}
	}
}
