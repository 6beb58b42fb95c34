package kubedata

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// mostVersions bounds those that are listed for one object.
const mostVersions = 10

// versionSearch goes back through the history of one object.
type versionSearch struct {
	ref      Ref
	versions []ObjectVersion  // the oldest first
	before   *ObjectVersion   // the one that the oldest has replaced
	later    *mvccpb.KeyValue // where the next period ends; at first without its value
}

// listVersions finds the last changes of the named objects' content. Beyond the latest periods,
// it reads only those whose snapshots show one.
func (f *finder) listVersions(ctx context.Context) error {
	var all []*versionSearch
	open := map[string]*versionSearch{}
	for _, o := range f.search.Live {
		s := &versionSearch{ref: f.ref(o.Name), later: &mvccpb.KeyValue{ModRevision: o.Modified}}
		all, open[s.ref.Key] = append(all, s), s
	}
	if _, err := f.firstPeriod(ctx); err != nil {
		return err
	}
	for period := 0; len(open) > 0; period++ {
		start, err := f.history.Start(ctx, period)
		if err == nil && !isZero(start) {
			err = f.searchVersions(ctx, period, start, open)
		}
		if err != nil {
			return err
		} else if isZero(start) {
			break
		}
	}
	for _, s := range all {
		if s.before != nil {
			s.versions = slices.Insert(s.versions, 0, *s.before)
		}
		if len(s.versions) == 0 {
			f.warn("%s has not changed since %s", s.ref, f.found.From.Time.UTC().Format(time.RFC3339))
		}
		f.found.Versions = append(f.found.Versions, s.versions[max(0, len(s.versions)-mostVersions):]...)
	}
	return nil
}

// searchVersions looks at one period, and removes the searches that have enough.
func (f *finder) searchVersions(ctx context.Context, period int, start cluster.Point, open map[string]*versionSearch) error {
	searched := f.search.Now.Time.Sub(cmp.Or(f.found.From, f.search.Now).Time)
	maps.DeleteFunc(open, func(_ string, s *versionSearch) bool { return len(s.versions) > 0 && searched >= searchFor })
	wasWritten := func(s *versionSearch) bool {
		return s.later.ModRevision > start.Revision || !inOneHistory(start, f.search.Now)
	}
	if f.found.From = start; !slices.ContainsFunc(slices.Collect(maps.Values(open)), wasWritten) {
		return nil
	}
	at, found, err := f.history.Lookup(ctx, period, func(key []byte) bool { return open[string(key)] != nil })
	if err != nil || isZero(at) { // the next period covers this one's log
		return err
	}
	hasChanged, earlier := len(found) < len(open), map[string]*mvccpb.KeyValue{}
	for _, kv := range found {
		later := open[string(kv.Key)].later
		mayDiffer := searched < lately || contentDigest(kv.Value) != contentDigest(later.Value) || headerOf(kv.Value).Generation != headerOf(later.Value).Generation
		hasChanged, earlier[string(kv.Key)] = hasChanged || kv.ModRevision != later.ModRevision && mayDiffer, kv
	}
	if hasChanged {
		err = f.readVersions(ctx, period, open)
	}
	maps.DeleteFunc(open, func(key string, s *versionSearch) bool {
		s.later = earlier[key]
		return s.later == nil || len(s.versions) >= mostVersions
	})
	return err
}

func (f *finder) readVersions(ctx context.Context, period int, open map[string]*versionSearch) error {
	found := map[*versionSearch][]ObjectVersion{}
	_, to, err := f.history.Read(ctx, period, time.Time{}, func(c keytable.Change, at func() cluster.Point) {
		s := open[c.Key]
		if s == nil || c.Deleted {
			return
		}
		previous, p := c.Previous().GetValue(), at()
		if previous != nil && contentDigest(previous) == contentDigest(c.Value) {
			return
		}
		v := ObjectVersion{Ref: s.ref, At: p.At(), Time: p.Time, Manager: managerOf(previous, c.Value)}
		if c.PutBack {
			v.Manager = "quorate"
		}
		if p.Revision--; len(found[s]) == 0 && previous != nil {
			s.before = &ObjectVersion{Ref: s.ref, At: p.At()}
		} else if len(found[s]) == 0 {
			s.before = nil
		}
		found[s] = append(found[s], v)
	})
	for s, versions := range found {
		s.versions = append(versions, s.versions...)
	}
	if period == 0 && err == nil && comparePoints(to, f.search.Now) < 0 {
		f.warn("the stored log ends at revision %d and the cluster is at %d, so the latest versions are unknown", to.Revision, f.search.Now.Revision)
	}
	return err
}

// managerOf returns the field manager that made a version, or "". An entry that has only lost fields is another's.
func managerOf(previous, value []byte) string {
	was, _ := metadataOf(previous) // an encrypted value has no entries
	is, _ := metadataOf(value)
	maker, _ := cluster.First(is.ManagedFields, func(m metav1.ManagedFieldsEntry) bool {
		old, had := cluster.First(was.ManagedFields, func(old metav1.ManagedFieldsEntry) bool {
			return old.Manager == m.Manager && old.Operation == m.Operation && old.Subresource == m.Subresource
		})
		hasWritten := !had || !m.Time.Equal(old.Time) || m.FieldsV1.Size() > old.FieldsV1.Size()
		return hasWritten && m.Subresource != "status"
	})
	return maker.Manager
}
