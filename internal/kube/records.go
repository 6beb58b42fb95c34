package kube

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

// LedgerLabel marks the ConfigMaps of a ledger. Its value is the StatefulSet's name.
const LedgerLabel = "quorate-ledger"

const (
	keyAnnotation = "quorate-key"
	recordField   = "record"
	// writeTries bounds the attempts to update a ConfigMap that others update too.
	writeTries = 5
)

// Records is a ledger.Store in ConfigMaps. They have no owner, so they outlive the StatefulSet.
//
// Each record is an immutable ConfigMap, and the API server's create is the create-if-absent.
// The member lists, which are overwritten, share the ConfigMap SET-ledger-members. A Role can
// thus limit updates to that name, and needs no right to delete.
type Records struct {
	Client    *Client
	Namespace string
	Set       string // the StatefulSet
	Cluster   string
}

type configMap struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   Meta              `json:"metadata"`
	Immutable  bool              `json:"immutable,omitempty"`
	Data       map[string]string `json:"data"`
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
		return r.ref(r.Set + "-ledger-members"), r.id(key)
	}
	return r.ref(r.Set + "-ledger-" + r.id(key)), recordField
}

func (r *Records) ref(name string) Ref { return Ref{"configmaps", r.Namespace, name} }

func (r *Records) newMap(at Ref) configMap {
	return configMap{APIVersion: "v1", Kind: "ConfigMap", Metadata: Meta{Name: at.Name, Labels: map[string]string{LedgerLabel: r.Set}}}
}

// Create writes a record if there is none, or returns store.ErrExists.
func (r *Records) Create(ctx context.Context, key string, data []byte) error {
	at, field := r.place(key)
	m := r.newMap(at)
	m.Immutable, m.Data, m.Metadata.Annotations = true, map[string]string{field: string(data)}, map[string]string{keyAnnotation: r.Cluster + "/" + key}
	err := r.Client.do(ctx, "POST", r.ref(""), "", m, nil)
	if apierrors.IsAlreadyExists(err) {
		err = store.ErrExists
	}
	return r.wrap("creating", key, err)
}

// Put overwrites a member list.
func (r *Records) Put(ctx context.Context, key string, data []byte) (err error) {
	at, field := r.place(key)
	for range writeTries {
		m, method, to := r.newMap(at), "PUT", at
		if err = r.Client.Get(ctx, at, &m); errors.Is(err, ErrNotFound) {
			method, to = "POST", r.ref("")
		} else if err != nil {
			break
		}
		if m.Data == nil {
			m.Data = map[string]string{}
		}
		m.Data[field] = string(data)
		if err = r.Client.do(ctx, method, to, "", m, nil); !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
			break
		}
	}
	return r.wrap("writing", key, err)
}

// Read returns a record, or store.ErrNotFound.
func (r *Records) Read(ctx context.Context, key string) ([]byte, error) {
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
	maps, err := List[configMap](ctx, r.Client, r.ref(""), LedgerLabel+"="+r.Set)
	var all []store.Object
	for _, m := range maps {
		if rest, ok := strings.CutPrefix(m.Metadata.Annotations[keyAnnotation], r.Cluster+"/"+prefix); ok {
			all = append(all, store.Object{Key: prefix + rest, Size: int64(len(m.Data[recordField]))})
		}
	}
	slices.SortFunc(all, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return all, r.wrap("listing", prefix, err)
}

func (r *Records) wrap(verb, key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s in %s: %w", verb, key, r, err)
}
