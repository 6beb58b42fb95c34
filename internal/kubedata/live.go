package kubedata

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/sys/human"
)

const defaultPrefix = "/registry/"

// current is an object in the running cluster.
type current struct {
	Name
	header
	Created, Modified int64 // revisions
}

// live reads the running cluster. It keeps its first error, after which nothing that it returns counts.
type live struct {
	Catalog
	etcd    putback.Etcd
	headers map[Name]*current // nil: missing
	err     error
}

func newLive(c Catalog, etcd putback.Etcd) *live {
	return &live{Catalog: c, etcd: etcd, headers: map[Name]*current{}}
}

func (l *live) each(ctx context.Context, in keytable.Range, use func(Name, *mvccpb.KeyValue)) {
	if l.err != nil {
		return
	}
	for kv, err := range putback.Read(ctx, l.etcd, in) {
		if l.err = err; err == nil {
			n, _ := l.parse(string(kv.Key))
			use(n, kv)
		}
	}
}

func (l *live) get(ctx context.Context, n Name) (found *mvccpb.KeyValue) {
	l.each(ctx, keytable.Key(l.key(n)), func(_ Name, kv *mvccpb.KeyValue) { found = kv })
	return found
}

// header returns that of the object with this name, or nil if there is none.
func (l *live) header(ctx context.Context, n Name) *current {
	if _, known := l.headers[n]; !known {
		l.load(ctx, []Name{n})
	}
	return l.headers[n]
}

// load reads many headers, with one range for each kind and namespace.
func (l *live) load(ctx context.Context, names []Name) {
	groups := map[Name][]string{}
	for _, n := range names {
		group := Name{n.Path, n.Namespace, ""}
		groups[group], l.headers[n] = append(groups[group], l.key(n)), nil
	}
	for _, keys := range groups {
		l.each(ctx, keytable.Range{From: slices.Min(keys), To: slices.Max(keys) + "\x00"}, func(n Name, kv *mvccpb.KeyValue) {
			if _, wanted := l.headers[n]; wanted {
				l.headers[n] = &current{n, headerOf(kv.Value), kv.CreateRevision, kv.ModRevision}
			}
		})
	}
}

// NewSearch reads the prefix and the custom kinds from the running cluster, which is at now.
func NewSearch(ctx context.Context, etcd putback.Etcd, q Query, now cluster.Point) (s Search, err error) {
	if err := q.Check(); err != nil {
		return s, err
	}
	prefix := strings.TrimSuffix(path.Join("/", q.Prefix), "/") + "/" // as the API server does
	if q.Prefix == "" {
		if prefix, err = findPrefix(ctx, etcd); err != nil {
			return s, err
		}
	}
	l := newLive(newCatalog(prefix), etcd)
	l.each(ctx, keytable.Prefix(l.key(Name{Path: definitions})), func(n Name, kv *mvccpb.KeyValue) { l.read(n, kv.Value) })
	s = Search{Query: q, Catalog: l.Catalog, Now: now}
	isUsed, err := hasKeys(ctx, etcd, prefix)
	if err = errors.Join(err, l.err); err != nil {
		return s, err
	} else if !isUsed {
		s.Warnings = []string{fmt.Sprintf("etcd has no key below %s; check that this is the API server's --etcd-prefix", human.Escaped(prefix))}
	}
	kinds := slices.Clone(q.Kinds)
	var names []Name
	for _, t := range q.targets() {
		kinds, names = append(kinds, t.kind()), append(names, t.names(l.Catalog)...)
	}
	for _, kind := range kinds {
		if err := l.checkKind(kind); err != nil {
			return s, err
		}
	}
	l.load(ctx, names)
	for _, n := range names {
		if n.Path == "events" {
			return s, errors.New("events are never brought back; `quorate data get --decode` prints one")
		}
		now := l.header(ctx, n)
		s.Exists = s.Exists || now != nil || n.Path == releases && len(l.records(ctx, n)) > 0
		if now != nil && !slices.ContainsFunc(s.Live, func(o current) bool { return o.Name == n }) {
			s.Live = append(s.Live, *now)
		}
		if now != nil && n.Path == claims {
			if volume, _ := volumeOf(l.get(ctx, n).GetValue()); volume.Name != "" { // an unreadable claim gives no name
				s.Volumes = append(s.Volumes, volume.Name)
			}
		}
	}
	if l.err == nil && q.Rewind {
		return s, s.checkRewound()
	}
	return s, l.err
}

func hasKeys(ctx context.Context, etcd putback.Etcd, prefix string) (bool, error) {
	for _, err := range putback.ReadKeys(ctx, etcd, keytable.Prefix(prefix)) {
		return err == nil, err
	}
	return false, nil
}

// findPrefix returns the default prefix if that has namespaces, or else the only one that has.
func findPrefix(ctx context.Context, etcd putback.Etcd) (string, error) {
	if has, err := hasKeys(ctx, etcd, defaultPrefix+namespaces+"/"); has || err != nil {
		return defaultPrefix, err
	}
	var found []string
	for kv, err := range putback.ReadKeys(ctx, etcd, keytable.Prefix("/")) {
		if err != nil {
			return "", err
		}
		if prefix, is := strings.CutSuffix(path.Dir(string(kv.Key)), "/"+namespaces); is && !slices.Contains(found, prefix+"/") {
			found = append(found, prefix+"/")
		}
	}
	if len(found) > 1 {
		return "", fmt.Errorf("etcd has namespaces below both %s and %s; give the API server's --etcd-prefix", human.Escaped(found[0]), human.Escaped(found[1]))
	}
	return append(found, defaultPrefix)[0], nil
}
