package kubedata

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/etcd/putback"
)

// PrefixValues gives the Kubernetes objects below a rewound prefix the checks and the update that
// named objects get. The prefix may hold other keys too, and the objects of several clusters.
type PrefixValues struct {
	etcd     putback.Etcd
	keys     *keyCheck
	whole    string           // a prefix below which every key goes back, or ""
	clusters map[string]*live // by prefix; nil: it has no namespaces
}

// NewPrefixValues is for one request. allowOldKey is as in Query.
func NewPrefixValues(etcd putback.Etcd, q putback.Request, allowOldKey bool) *PrefixValues {
	v := &PrefixValues{etcd: etcd, keys: newKeyCheck(allowOldKey), clusters: map[string]*live{}}
	if !q.KeepNew && !q.OnlyMissing && q.Into == "" {
		v.whole = q.Prefix
	}
	return v
}

// Warnings are about the values so far.
func (v *PrefixValues) Warnings() []string { return v.keys.warnings }

// Adapt implements putback.Request.Adapt.
func (v *PrefixValues) Adapt(ctx context.Context, key string, old, now []byte) ([]byte, error) {
	if !IsObject(old) {
		return old, nil
	}
	l, n, err := v.find(ctx, key)
	if l == nil {
		return old, err
	}
	if err = cmp.Or(v.keys.check(ctx, l, n.Path, old), v.checkVersion(ctx, l, n, old, now)); l.err != nil {
		return nil, l.err
	} else if err != nil {
		return nil, fmt.Errorf("nothing was written, because %s cannot come back: %w", l.ref(n), err)
	}
	was, is := headerOf(old), headerOf(now)
	if now != nil && was.Opaque && !isPlainData(n) {
		v.keys.warn("the objects below %s are encrypted, so their generation goes back too; restart their controller, or it may miss the change", l.key(Name{Path: n.Path}))
	}
	isSameObject := now != nil && was.UID == is.UID && was.Terminating == nil && is.Terminating == nil
	if isSameObject {
		switch value, obstacle := replacement(n, old, now); {
		case obstacle == nil && contentDigest(value) == contentDigest(now):
			return now, nil
		case obstacle == nil:
			return value, nil
		}
	}
	// The old object comes back whole, because others below the prefix may name its UID.
	return afterGeneration(old, is.Generation)
}

// checkVersion compares a CRD with its resources, unless both go back.
func (v *PrefixValues) checkVersion(ctx context.Context, l *live, n Name, old, now []byte) error {
	switch takesAll := v.whole != "" && strings.HasPrefix(l.Prefix, v.whole); {
	case takesAll:
	case n.Path == definitions:
		return checkDefinesStored(old, now)
	case isCustom(n.Path):
		return checkStoredVersion(old, l.get(ctx, definitionOf(n)).GetValue())
	}
	return nil
}

// find returns the cluster that has a key, or nil if the key is no object.
func (v *PrefixValues) find(ctx context.Context, key string) (*live, Name, error) {
	prefix := ""
	for part := range strings.SplitAfterSeq(key[:strings.LastIndex(key, "/")+1], "/") {
		if prefix += part; prefix == openShiftPrefix {
			prefix = openShiftMainPrefix
		}
		if _, known := v.clusters[prefix]; !known {
			has, err := hasKeys(ctx, v.etcd, prefix+namespaces+"/")
			if v.clusters[prefix] = nil; err != nil {
				return nil, Name{}, err
			} else if has {
				v.clusters[prefix] = newLive(newCatalog(prefix), v.etcd)
			}
		}
		if l := v.clusters[prefix]; l != nil {
			if n, isObject := l.parse(key); isObject {
				return l, n, nil
			}
		}
	}
	return nil, Name{}, nil
}
