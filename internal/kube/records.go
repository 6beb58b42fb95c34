package kube

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

// LedgerLabel marks the ConfigMaps of a ledger. Its value is the StatefulSet's name.
const LedgerLabel = "quorate-ledger"

const (
	keyAnnotation = "quorate-key"
	recordField   = "record"
	membersSuffix = "-ledger-members"
	// writeTries bounds the attempts to update a ConfigMap that others update too.
	writeTries = 10
)

// Records is a ledger.Store in ConfigMaps. They have no owner, so they outlive the StatefulSet.
//
// Each record is an immutable ConfigMap, and the API server's create is the create-if-absent.
// The member lists, which are overwritten, share the ConfigMap SET-ledger-members, and the journal's
// entries share SET-ledger-journal. A Role can thus limit updates to those names, and needs no right to delete.
type Records struct {
	Client    *Client
	Namespace string
	Set       string // the StatefulSet
	Cluster   string

	labels atomic.Pointer[map[string]string] // the StatefulSet's selector; nil: not read yet
	listed atomic.Pointer[configMap]         // the journal as List last saw it
}

type configMap struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   Meta              `json:"metadata"`
	Immutable  bool              `json:"immutable,omitempty"`
	Data       map[string]string `json:"data"`
	BinaryData map[string][]byte `json:"binaryData,omitempty"`
}

func (r *Records) String() string { return "ConfigMaps " + r.Namespace + "/" + r.Set + "-ledger-*" }

// CreatesAtomically tells the ledger that it need not test Create.
func (r *Records) CreatesAtomically() {}

// id is a key in the characters that names allow.
func (r *Records) id(key string) string {
	return fmt.Sprintf("%.12x", sha256.Sum256([]byte(r.Cluster+"/"+key)))
}

// place returns the ConfigMap that holds a key, and the field in it.
func (r *Records) place(key string) (Ref, string) {
	if ledger.IsOverwritten(key) {
		return r.ref(r.Set + membersSuffix), r.id(key)
	}
	return r.ref(r.Set + "-ledger-" + r.id(key)), recordField
}

func (r *Records) ref(name string) Ref { return Ref{"configmaps", r.Namespace, name} }

// mark gives a ConfigMap the ledger's label, and the labels by which the StatefulSet selects its pods,
// so that a backup of the release includes it.
func (r *Records) mark(ctx context.Context, m *configMap) error {
	if r.labels.Load() == nil {
		var set struct {
			Spec struct {
				Selector struct{ MatchLabels map[string]string }
			}
		}
		switch err := r.Client.Get(ctx, Ref{"statefulsets", r.Namespace, r.Set}, &set); {
		case err == nil:
			r.labels.Store(&set.Spec.Selector.MatchLabels) // a selector cannot change
		case !errors.Is(err, ErrNotFound) && !IsForbidden(err): // the ledger outlives the StatefulSet
			return err
		}
	}
	if labels := r.labels.Load(); labels != nil {
		m.Metadata.Labels = with(m.Metadata.Labels, *labels)
	}
	m.Metadata.Labels = with(m.Metadata.Labels, map[string]string{LedgerLabel: r.Set})
	// Argo CD can take a release's label for ownership, and would delete what is not in Git.
	m.Metadata.Annotations = with(m.Metadata.Annotations, map[string]string{
		"argocd.argoproj.io/sync-options": "Prune=false,Delete=false", "argocd.argoproj.io/compare-options": "IgnoreExtraneous"})
	return nil
}

// with adds entries to a map, which may be nil.
func with[V any](m, more map[string]V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	maps.Copy(m, more)
	return m
}

func newMap(at Ref) configMap {
	return configMap{APIVersion: "v1", Kind: "ConfigMap", Metadata: Meta{Name: at.Name}}
}

// Create writes a record if there is none, or returns store.ErrExists.
func (r *Records) Create(ctx context.Context, key string, data []byte) error {
	if ledger.IsJournal(key) {
		// A narrower Role than the chart's may not allow the update, and repairs must go on under it.
		if err := r.appendEntry(ctx, key, data); !apierrors.IsForbidden(err) {
			return r.wrap("creating", key, err)
		}
	}
	return r.wrap("creating", key, r.create(ctx, key, data, ""))
}

func (r *Records) create(ctx context.Context, key string, data []byte, param string) error {
	at, field := r.place(key)
	m := newMap(at)
	m.Immutable, m.Data, m.Metadata.Annotations = true, map[string]string{field: string(data)}, map[string]string{keyAnnotation: r.Cluster + "/" + key}
	if err := r.mark(ctx, &m); err != nil {
		return err
	}
	err := r.Client.do(ctx, "POST", r.ref(""), param, m, nil)
	if apierrors.IsAlreadyExists(err) {
		return store.ErrExists
	}
	return err
}

// Put overwrites a member list.
func (r *Records) Put(ctx context.Context, key string, data []byte) error {
	at, field := r.place(key)
	return r.wrap("writing", key, r.update(ctx, at, "", func(m *configMap) error {
		m.Data = with(m.Data, map[string]string{field: string(data)})
		return nil
	}))
}

// update changes a shared ConfigMap, or creates it. The resource version keeps it from undoing another's write.
func (r *Records) update(ctx context.Context, at Ref, param string, change func(*configMap) error) (err error) {
	for range writeTries {
		m, method, to := newMap(at), "PUT", at
		if err = r.Client.Get(ctx, at, &m); errors.Is(err, ErrNotFound) {
			method, to = "POST", r.ref("")
		} else if err != nil {
			return err
		}
		if err = change(&m); err != nil {
			return err
		}
		if err = r.mark(ctx, &m); err != nil {
			return err
		}
		if err = r.Client.do(ctx, method, to, param, m, nil); !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	return err
}

// CheckWrites says why a new record or a member list would be refused, or returns nil. Its requests
// are dry runs, which pass the Role, quotas and admission policies and store nothing.
func (r *Records) CheckWrites(ctx context.Context) error {
	const dryRun = "dryRun=All"
	if err := r.create(ctx, "ledger/probe/dry-run", nil, dryRun); err != nil && !errors.Is(err, store.ErrExists) {
		return r.wrap("creating", "a record", err)
	}
	return r.wrap("writing", "a member list", r.update(ctx, r.ref(r.Set+membersSuffix), dryRun, func(*configMap) error { return nil }))
}

// Read returns a record, or store.ErrNotFound.
func (r *Records) Read(ctx context.Context, key string) ([]byte, error) {
	if ledger.IsJournal(key) {
		if data, err := r.readEntry(ctx, key); !errors.Is(err, store.ErrNotFound) { // else it may have a ConfigMap of its own
			return data, r.wrap("reading", key, err)
		}
	}
	at, field := r.place(key)
	var m configMap
	err := r.Client.Get(ctx, at, &m)
	text, has := m.Data[field]
	switch {
	case errors.Is(err, ErrNotFound), err == nil && !has && field != recordField:
		err = store.ErrNotFound
	case err == nil && !has:
		err = fmt.Errorf("%s has no field %q", at, field)
	}
	if err != nil {
		return nil, r.wrap("reading", key, err)
	}
	return []byte(text), nil
}

// Delete always fails: records are kept.
func (r *Records) Delete(_ context.Context, key string) error {
	return r.wrap("deleting", key, errors.ErrUnsupported)
}

// List returns the records whose key has the prefix, sorted, without the member lists.
func (r *Records) List(ctx context.Context, prefix string) ([]store.Object, error) {
	found, err := List[configMap](ctx, r.Client, r.ref(""), LedgerLabel+"="+r.Set)
	var all []store.Object
	add := func(name string, size int) {
		if rest, ok := strings.CutPrefix(name, r.Cluster+"/"+prefix); ok {
			all = append(all, store.Object{Key: prefix + rest, Size: int64(size)})
		}
	}
	for _, m := range found {
		add(m.Metadata.Annotations[keyAnnotation], len(m.Data[recordField]))
		if m.Metadata.Name == r.journal().Name {
			r.listed.Store(&m)
			for field, name := range m.Data {
				add(name, len(m.BinaryData[field+packedSuffix]))
			}
		}
	}
	slices.SortFunc(all, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	all = slices.CompactFunc(all, func(a, b store.Object) bool { return a.Key == b.Key }) // an entry can be in both forms
	return all, r.wrap("listing", prefix, err)
}

func (r *Records) wrap(verb, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s in %s: %w", verb, key, r, err)
}
