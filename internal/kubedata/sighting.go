package kubedata

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// sighting is what one snapshot holds of the missing targets.
type sighting struct {
	at      cluster.Point // zero: the snapshot is damaged
	objects map[Name]current
}

// sight looks the targets up by their names alone, because the kind of a deleted CRD is not known yet.
func (f *finder) sight(ctx context.Context, period int) (sighting, error) {
	names := map[string]bool{}
	for _, t := range f.missing() {
		names[t.name()] = true
	}
	at, found, err := f.history.Lookup(ctx, period, func(key []byte) bool {
		name := key[bytes.LastIndexByte(key, '/')+1:]
		if bytes.HasPrefix(name, []byte(recordPrefix)) {
			release, _ := releaseOf(Name{Path: "secrets", Name: string(name)})
			return names[release.Name] || names[string(name)]
		}
		return names[string(name)]
	})
	s := sighting{at, map[Name]current{}}
	for _, kv := range found {
		if n, isObject := f.parse(string(kv.Key)); isObject && kv.Lease == 0 { // as in hear
			s.objects[n] = current{n, headerOf(kv.Value), kv.CreateRevision, kv.ModRevision}
		}
	}
	return s, err
}

// showsDeletion reports that a deletion of the target may have begun, ended or been cancelled between two snapshots.
func (f *finder) showsDeletion(t Target, earlier, later sighting) bool {
	if len(f.gone(t, earlier, later)) > 0 {
		return true
	}
	return slices.ContainsFunc(f.sighted(t, later), func(n Name) bool {
		was, now := earlier.objects[n], later.objects[n]
		if isRecord(n) && n.Name != t.name() { // an uninstall that keeps the history only marks the newest record
			return now.Modified != was.Modified && (now.isUninstalled() || now.Opaque)
		}
		return (was.Terminating == nil) != (now.Terminating == nil)
	})
}

// gone returns the target's objects that the later snapshot lacks, or has only as new objects of the same name.
func (f *finder) gone(t Target, earlier, later sighting) []Name {
	return slices.DeleteFunc(f.sighted(t, earlier), func(n Name) bool { return later.objects[n].Created == earlier.objects[n].Created })
}

// sighted returns the objects in a snapshot that a target may mean. Of a release, that is the newest record.
func (f *finder) sighted(t Target, s sighting) (all []Name) {
	names := t.names(f.Catalog)
	var newestRecord Name
	for _, n := range slices.SortedFunc(maps.Keys(s.objects), Name.compare) {
		isInNamespace := n.Namespace == "" || n.Namespace == cmp.Or(t.Namespace, "default")
		mayBeOfUnknownKind := len(names) == 0 && n.Name == t.name() && isInNamespace
		if mayBeOfUnknownKind || slices.Contains(names, n) {
			all = append(all, n)
		}
		release, revision := releaseOf(n)
		if _, newest := releaseOf(newestRecord); revision > newest && slices.Contains(names, release) {
			newestRecord = n
		}
	}
	if isRecord(newestRecord) {
		all = append(all, newestRecord)
	}
	return all
}
