package kubedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/slice"
)

// History is a cluster's stored past. Its log is divided into periods, of which 0 is the newest.
// What a callback has learned may be used only if the method succeeds.
type History interface {
	// Start returns about where a period begins, or the zero Point if there is no such period.
	Start(ctx context.Context, period int) (cluster.Point, error)
	// Read calls each for every change in a period, and returns the states before and after them.
	// If until is set, it may stop after that time. The states are zero if the period's snapshot is
	// damaged. The period before it then has its changes too.
	Read(ctx context.Context, period int, until time.Time, each func(keytable.Change, func() cluster.Point)) (from, to cluster.Point, err error)
	// Lookup returns the state at which a period begins, or zero as Read does, and the wanted keys
	// in it. It is much faster than Read.
	Lookup(ctx context.Context, period int, wanted func(key []byte) bool) (cluster.Point, []*mvccpb.KeyValue, error)
	// States calls each with the keys at each point. The points are in order. Where it passes the
	// same table again, that table has told OnChange of each change in between.
	States(ctx context.Context, at []cluster.Point, each func(i int, keys *keytable.Table) error) error
}

// Reading a period takes about as long as a restore, so a search without --at reads only a part of the log.
const (
	lately    = 2 * time.Hour  // is read for a listing, and before the snapshots are searched for a name
	searchFor = 24 * time.Hour // is read for a name whose deletion no snapshot shows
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
	// Live are the named objects that exist.
	Live []current
	// Volumes are those of the claims among them.
	Volumes []string
}

// Found is the result of a search, for Prepare.
type Found struct {
	Preview
	Catalog    Catalog
	Query      Query
	Candidates []candidate
	// Foreign were deleted with a namespace, below a prefix that the catalog does not know.
	Foreign []Ref
	// IsRecent says that the garbage collector may still have a part of a deletion in its queue.
	IsRecent bool
	// Marks has the revision at which an uninstall last wrote a release's record, by its key.
	Marks map[string]int64
}

type finder struct {
	deletions
	search    Search
	history   History
	targets   []Target
	at, until cluster.Point // of the query; zero: none
	afterAt   cluster.Point // the next change; only for --all
	found     Found

	spans map[int]span // of the periods that were read
	// oldestSnapshot is how far back the snapshots were searched; zero: they were not.
	oldestSnapshot cluster.Point
}

// span is the states before and after a part of the log.
type span struct{ from, to cluster.Point }

// Find searches a history for the deletions that s asks for, and writes the values of what they
// took to values. at and until are the points that s.At and s.Until name. until may have only a time.
func Find(ctx context.Context, h History, s Search, at, until cluster.Point, values io.Writer) (Found, error) {
	f := &finder{search: s, history: h, targets: s.targets(), at: at, until: until, spans: map[int]span{}}
	f.deletions = deletions{Catalog: s.Catalog, of: map[Name][]*deletion{}, replacedPods: map[types.UID]bool{}}
	f.found = Found{Preview: Preview{Version: Version, Prefix: s.Catalog.Prefix, Warnings: s.Warnings}, Catalog: s.Catalog, Query: s.Query}
	f.asked = slice.Map(f.targets, Target.name)
	if err := f.find(ctx, values); err != nil {
		return Found{}, err
	}
	return f.found, nil
}

func (f *finder) find(ctx context.Context, values io.Writer) error {
	if f.search.Rewind && isZero(f.at) {
		return f.listVersions(ctx)
	} else if f.search.Rewind {
		return f.newCollector(values).collectRewound(ctx)
	}
	if err := f.readLog(ctx); err != nil {
		return err
	}
	if isZero(f.at) && len(f.missing()) > 0 {
		if err := f.searchWindow(ctx); err != nil {
			return err
		}
	}
	f.found.Marks = f.helm.marks
	if f.search.IsListing() {
		for _, l := range f.listing() {
			f.found.Deletions = append(f.found.Deletions, f.entry(l.deletion, l.before(), l.took))
		}
		if comparePoints(f.at, f.found.From) > 0 {
			f.found.From = f.at
		}
		return nil
	}
	roots, err := f.roots()
	if err != nil {
		return err
	}
	return f.collect(ctx, roots, values)
}

// readLog reads forward from the query's point, and then back, until it has what the query needs.
func (f *finder) readLog(ctx context.Context) error {
	first, err := f.firstPeriod(ctx)
	for period := first; err == nil && period >= 0 && !f.hasReadPastCascades(); period-- {
		err = f.readPeriodUntil(ctx, period, f.enoughAt(period))
	}
	for period := first + 1; err == nil && f.needsEarlier(ctx); period++ {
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

// readPeriod reads a whole period, unless it has been read.
func (f *finder) readPeriod(ctx context.Context, period int) error {
	if f.hasRead(period) {
		return nil
	}
	return f.readPeriodUntil(ctx, period, time.Time{})
}

func (f *finder) hasRead(period int) bool {
	_, has := f.spans[period]
	return has
}

func (f *finder) readPeriodUntil(ctx context.Context, period int, until time.Time) error {
	from, to, err := f.history.Read(ctx, period, until, func(c keytable.Change, at func() cluster.Point) {
		if f.search.All && c.Revision == f.at.Revision+1 && inOneHistory(at(), f.at) {
			f.afterAt = at()
		}
		f.hear(c, at)
	})
	if f.spans[period] = (span{from, to}); err != nil || isZero(from) {
		return err
	}
	f.findUninstalls()
	f.findReplacedHooks()
	p, isFirst := &f.found.Preview, isZero(f.found.From)
	if isFirst || comparePoints(from, p.From) <= 0 {
		p.From = from
	}
	if comparePoints(to, p.To) >= 0 {
		p.To = to
	}
	if isFirst && isZero(f.at) && comparePoints(to, f.search.Now) < 0 {
		behind := fmt.Sprintf("the stored log ends at revision %d and the cluster is at %d, so the latest deletions are unknown", to.Revision, f.search.Now.Revision)
		if len(f.asked) > 0 && !f.asksOnlyForTerminatingClaims() { // an older deletion of that name must not pass for the latest
			return fmt.Errorf("%s; see `quorate status`, or undo an earlier one with --at %s", behind, to.At())
		}
		f.warn("%s", behind)
	}
	return nil
}

// asksOnlyForTerminatingClaims reports that the running cluster shows all that the query needs to know.
func (f *finder) asksOnlyForTerminatingClaims() bool {
	isTerminatingClaim := func(n Name) bool { return n.Path == claims && f.liveNow(n).Terminating != nil }
	return !slices.ContainsFunc(f.targets, func(t Target) bool { return !slices.ContainsFunc(t.names(f.Catalog), isTerminatingClaim) })
}

func (f *finder) warn(format string, args ...any) {
	f.found.Warnings = append(f.found.Warnings, fmt.Sprintf(format, args...))
}

// hasReadPastCascades is false in what may be a repeated run, which must see what was deleted since the first.
func (f *finder) hasReadPastCascades() bool {
	if f.search.IsListing() {
		return f.isAfterUntil(f.found.To) && f.found.To.Time.Sub(f.until.Time) > uninstallLasts
	}
	return len(f.asked) > 0 && !f.search.Exists && !slices.ContainsFunc(f.targets, func(t Target) bool {
		d := f.chosen(t)
		return len(d) == 0 || comparePoints(d[0].ended, f.at) < 0 || f.found.To.Time.Sub(d[0].ended.Time) < cascadeLasts
	})
}

// enoughAt returns the time at which a period that follows the named deletions may stop, or zero.
// The newest period is read to its end, for warnOfClaims.
func (f *finder) enoughAt(period int) (enough time.Time) {
	if period == 0 || f.search.Exists {
		return time.Time{}
	}
	for _, t := range f.targets {
		d := f.chosen(t)
		if len(d) == 0 || comparePoints(d[0].ended, f.at) < 0 {
			return time.Time{}
		}
		if quiet := d[0].ended.Time.Add(uninstallLasts); quiet.After(enough) {
			enough = quiet
		}
	}
	return enough
}

func (f *finder) needsEarlier(ctx context.Context) bool {
	if isZero(f.found.From) {
		return true
	}
	read := cmp.Or(f.at, f.search.Now).Time.Sub(f.found.From.Time)
	if len(f.asked) == 0 {
		return isZero(f.at) && read < lately
	}
	return slices.ContainsFunc(f.targets, func(t Target) bool {
		if d := f.chosen(t); len(d) > 0 {
			return f.mayBeginEarlier(ctx, d[0], f.found.From.Time)
		}
		if t.At != "" { // from a listing, so it is not mistyped
			return comparePoints(t.point(), f.found.From) < 0
		}
		return read < lately || !isZero(f.at) && read < searchFor && !f.looksMistyped(t)
	})
}

// looksMistyped reports that an object with a similar name was deleted.
func (f *finder) looksMistyped(t Target) bool {
	paths := f.resolve(t.kind())
	return slices.ContainsFunc(f.nearest(t.Object), func(n Name) bool { return len(paths) == 0 || slices.Contains(paths, n.Path) })
}

// mayBeginEarlier reports whether it is worth reading the log before from for a deletion's beginning.
func (f *finder) mayBeginEarlier(ctx context.Context, d *deletion, from time.Time) bool {
	switch {
	case d.Path == releases || isRecord(d.Name):
		return d.first().Time.Sub(from) < uninstallLasts
	case !isZero(d.began) || d.Terminating == nil:
		return false
	case d.Terminating.Sub(from) >= searchFor: // a pod's deletionTimestamp is the end of its grace period
		return false
	case !d.leftItsObject():
		return true
	}
	// The deletion can be cancelled without its beginning, which only shows what else it took.
	isRecent := f.search.Now.Time.Sub(d.Terminating.Time) < searchFor
	return (isRecent || d.takesOthers()) && f.logBeginsBefore(ctx, d.Terminating.Add(cascadeLasts))
}

// logBeginsBefore is true after an error too, which the next read then reports.
func (f *finder) logBeginsBefore(ctx context.Context, t time.Time) bool {
	for period := 0; ; period++ {
		start, err := f.history.Start(ctx, period)
		if err != nil || start.Time.Before(t) {
			return err != nil || !isZero(start)
		}
	}
}
