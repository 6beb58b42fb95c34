package kubedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config/human"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// History is a cluster's stored past. Its log is divided into periods, of which 0 is the newest.
// What a callback has learned may be used only if the method succeeds.
type History interface {
	// Start returns about where a period begins, or the zero Point if there is no such period.
	Start(ctx context.Context, period int) (cluster.Point, error)
	// Read calls each for every change in a period, and returns the states before and after them.
	Read(ctx context.Context, period int, each func(keytable.Change, func() cluster.Point)) (from, to cluster.Point, err error)
	// States calls each with the keys at each point. The points are in order.
	States(ctx context.Context, at []cluster.Point, each func(i int, keys *keytable.Table) error) error
}

// Reading a period takes about as long as a restore, so a search without --at is bounded.
const (
	lately    = 2 * time.Hour  // for a listing, and for a name that looks mistyped
	searchFor = 24 * time.Hour // for other names
	// cascadeLasts is how long after an owner the garbage collector usually has deleted its dependents.
	cascadeLasts = time.Minute
)

// Search is a query with what the running cluster adds to it.
type Search struct {
	Query
	Catalog Catalog
	Now     cluster.Point // of the running cluster
	// Exists says that a named object exists, so this may be a repeated run.
	Exists   bool
	Warnings []string
}

// Found is the result of a search, for Prepare.
type Found struct {
	Preview
	Catalog    Catalog
	Candidates []candidate
}

type finder struct {
	deletions
	search  Search
	history History
	at      cluster.Point // of the query; zero: none
	found   Found
}

// Find searches a history for the deletions that s asks for, and writes the values of what they
// took to values. at is the point that s.At names.
func Find(ctx context.Context, h History, s Search, at cluster.Point, values io.Writer) (Found, error) {
	f := &finder{deletions: deletions{Catalog: s.Catalog, of: map[Name][]*deletion{}}, search: s, history: h, at: at}
	f.found = Found{Preview: Preview{Prefix: s.Catalog.Prefix, Warnings: s.Warnings}, Catalog: s.Catalog}
	for _, object := range s.Objects {
		f.asked = append(f.asked, object[strings.Index(object, "/")+1:])
	}
	if err := f.readLog(ctx); err != nil {
		return Found{}, err
	}
	if len(s.Objects) == 0 {
		f.found.Deletions = f.cascades(s.Namespace, at)
		if comparePoints(at, f.found.From) > 0 {
			f.found.From = at
		}
		return f.found, nil
	}
	var roots []root
	for _, object := range s.Objects {
		r, err := f.rootOf(object)
		if err != nil {
			return Found{}, err
		}
		if !slices.Contains(roots, r) {
			roots = append(roots, r)
		}
	}
	err := f.collect(ctx, roots, values)
	return f.found, err
}

// readLog reads forward from the query's point, and then back, until it has what the query needs.
func (f *finder) readLog(ctx context.Context) error {
	first, err := f.firstPeriod(ctx)
	for period := first; err == nil && period >= 0 && !f.hasReadPastCascades(); period-- {
		err = f.readPeriod(ctx, period)
	}
	for period := first + 1; err == nil && f.needsEarlier(); period++ {
		var start cluster.Point
		if start, err = f.history.Start(ctx, period); err != nil || isZero(start) {
			break
		}
		err = f.readPeriod(ctx, period)
	}
	return err
}

// firstPeriod is the one that holds the query's point, or else the newest.
func (f *finder) firstPeriod(ctx context.Context) (int, error) {
	for period := 0; ; period++ {
		start, err := f.history.Start(ctx, period)
		switch {
		case err != nil:
			return 0, err
		case isZero(start) && period == 0:
			return 0, errors.New("the store has no log, so it shows no deletions: nothing was written since the first snapshot, or the log is not shipped; `quorate data diff` compares snapshots")
		case isZero(start):
			return period - 1, nil
		case isZero(f.at) || comparePoints(start, f.at) < 0:
			return period, nil
		}
	}
}

func (f *finder) readPeriod(ctx context.Context, period int) error {
	from, to, err := f.history.Read(ctx, period, f.hear)
	if err != nil || isZero(from) {
		return err
	}
	p, isFirst := &f.found.Preview, isZero(f.found.From)
	if isFirst || comparePoints(from, p.From) <= 0 {
		p.From = from
	}
	if comparePoints(to, p.To) >= 0 {
		p.To = to
	}
	if isFirst && isZero(f.at) && comparePoints(to, f.search.Now) < 0 {
		behind := fmt.Sprintf("the stored log ends at revision %d and the cluster is at %d, so the latest deletions are unknown", to.Revision, f.search.Now.Revision)
		if len(f.asked) > 0 { // an older deletion of that name must not pass for the latest
			return fmt.Errorf("%s; see `quorate status`, or undo an earlier one with --at %s", behind, to.At())
		}
		f.warn("%s", behind)
	}
	return nil
}

func (f *finder) warn(format string, args ...any) {
	f.found.Warnings = append(f.found.Warnings, fmt.Sprintf(format, args...))
}

// hasReadPastCascades is false in a repeated run, which must see what was deleted since the first.
func (f *finder) hasReadPastCascades() bool {
	return len(f.asked) > 0 && !f.search.Exists && !slices.ContainsFunc(f.search.Objects, func(object string) bool {
		d := f.chosen(object)
		return len(d) == 0 || comparePoints(d[0].ended, f.at) < 0 || f.found.To.Time.Sub(d[0].ended.Time) < cascadeLasts
	})
}

func (f *finder) needsEarlier() bool {
	if isZero(f.found.From) {
		return true
	}
	read := cmp.Or(f.at, f.search.Now).Time.Sub(f.found.From.Time)
	if len(f.asked) == 0 {
		return isZero(f.at) && read < lately
	}
	return slices.ContainsFunc(f.search.Objects, func(object string) bool {
		if d := f.chosen(object); len(d) > 0 { // a pod's deletionTimestamp is the end of its grace period
			return isZero(d[0].began) && d[0].Terminating != nil && d[0].Terminating.Sub(f.found.From.Time) < searchFor
		}
		kind, _, _ := strings.Cut(object, "/")
		paths := f.resolve(kind)
		looksMistyped := slices.ContainsFunc(f.nearest(object), func(n Name) bool { return len(paths) == 0 || slices.Contains(paths, n.Path) })
		return read < lately || read < searchFor && !looksMistyped
	})
}

// chosen returns the deletion of each object that KIND/NAME may mean: the first one that had not
// ended before the query's point, or else the latest.
func (f *finder) chosen(object string) (all []*deletion) {
	for _, n := range f.search.names(f.Catalog, object) {
		for i, d := range f.of[n] {
			if i == len(f.of[n])-1 || !isZero(f.at) && comparePoints(cmp.Or(d.ended, d.began), f.at) >= 0 {
				all = append(all, d)
				break
			}
		}
	}
	return all
}

// root is a deletion that was asked for.
type root struct {
	*deletion
	state cluster.Point // from which its objects come back
}

func (f *finder) rootOf(object string) (root, error) {
	chosen := f.chosen(object)
	if len(chosen) == 0 {
		return root{}, f.notFound(object)
	} else if len(chosen) > 1 {
		return root{}, fmt.Errorf("%s may mean %s or %s; name one of them", object, f.ref(chosen[0].Name).Short(), f.ref(chosen[1].Name).Short())
	}
	d := chosen[0]
	if !isZero(d.ended) && comparePoints(d.ended, f.at) < 0 {
		return root{}, fmt.Errorf("the log shows no deletion of %s after --at; to undo an earlier one, of %s, use --at %s",
			f.ref(d.Name), d.first().Time.UTC().Format(time.RFC3339), d.before().At())
	}
	const giveAt = "give --at with a point just before that; `quorate data log %s` shows its changes"
	switch ref, existed := f.ref(d.Name), !isZero(f.at) && d.created <= f.at.Revision && comparePoints(f.at, d.before()) <= 0; {
	case existed && (isZero(d.began) || d.Opaque): // only the operator can say when it began
		d.began = f.at
		d.began.Revision++
	case existed && comparePoints(f.at, d.before()) < 0:
		f.warn("%s comes back as it was at revision %d, without later changes; its last state is --at %s", ref, f.at.Revision, d.before().At())
		return root{d, f.at}, nil
	case isZero(d.began):
		return root{}, fmt.Errorf("the stored log does not show when the deletion of %s began; "+giveAt, ref, human.Escaped(ref.Key))
	case d.Opaque && slices.Contains([]string{namespaces, definitions, claims, volumes, "pods"}, d.Path):
		return root{}, fmt.Errorf("%s is encrypted or unreadable, so it does not show when it began to terminate; "+giveAt, ref, human.Escaped(ref.Key))
	}
	return root{d, d.before()}, nil
}

func (f *finder) notFound(object string) error {
	what := human.Escaped(object)
	if names := f.search.names(f.Catalog, object); len(names) == 1 {
		what = f.ref(names[0]).String()
	} else if len(names) == 0 {
		what += ", or of any object of that kind,"
	}
	text := fmt.Sprintf("the log shows no deletion of %s below %s since %s", what, f.Prefix, f.found.From.Time.UTC().Format(time.RFC3339))
	if near := f.nearest(object); len(near) > 0 {
		text += "\nthe nearest deleted objects are:"
		for _, n := range near {
			text += "\n  " + f.ref(n).String()
		}
	}
	return errors.New(text + "\n`quorate undelete` lists deletions, and with --at TIME earlier ones")
}
