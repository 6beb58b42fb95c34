package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fixture(t *testing.T, log bool) (st *Archive, manifests []string) {
	t.Helper()
	dir, manifests := storefixture.Write(t, etcdversion.Version, log, nil)
	opened, err := store.Open(t.Context(), "file://"+dir, "test")
	must(t, err)
	t.Cleanup(func() { opened.Close() })
	st = New(opened, "test", nil, nil)
	return st, manifests
}

var errStore = errors.New("the store fails")

// failing is a store that fails every request for keys with a prefix.
type failing struct {
	backup.Store
	prefix string
}

func (f failing) fails(key string) error {
	if strings.HasPrefix(key, f.prefix) {
		return errStore
	}
	return nil
}

func (f failing) List(ctx context.Context, prefix string) ([]store.Object, error) {
	all, err := f.Store.List(ctx, prefix)
	return all, cmp.Or(f.fails(prefix), err)
}

func (f failing) Read(ctx context.Context, key string) ([]byte, error) {
	data, err := f.Store.Read(ctx, key)
	return data, cmp.Or(f.fails(key), err)
}

func (f failing) NewReader(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := f.fails(key); err != nil {
		return nil, err
	}
	return f.Store.NewReader(ctx, key)
}

// TestFailingStoreIsNotDamage: it looks neither empty nor like a reason to take an older
// snapshot. An operator can still name one.
func TestFailingStoreIsNotDamage(t *testing.T) {
	t.Parallel()
	st, manifests := fixture(t, true)
	sound := st.Sealed
	for _, prefix := range []string{"backups/", chain.Prefix, strings.TrimSuffix(manifests[2], "json") + "db", manifests[2]} {
		st.Sealed, st.Log.Objects = failing{sound, prefix}, failing{sound, prefix}
		if c, err := st.Choose(t.Context(), Target{}, EveryByte); !errors.Is(err, errStore) || NoneUsable(err) || IsDamage(err) || len(c.Rejected) > 0 {
			t.Errorf("%s fails: rejected %d, %v", prefix, len(c.Rejected), err)
		}
	}
	if c, err := st.Choose(t.Context(), Target{Snapshot: manifests[1]}, EveryByte); err != nil || c.Plan.End() != 73 || c.Refusal() != nil {
		t.Errorf("a named snapshot ends at %d: %v, %v", c.Plan.End(), err, c.Refusal())
	}
}

// TestChooseReadsEachSnapshotOnce, and none older than the first good one.
func TestChooseReadsEachSnapshotOnce(t *testing.T) {
	t.Parallel()
	st, manifests := fixture(t, true)
	var read []string
	st.ReadSnapshot = func(_ context.Context, b cluster.Backup) error {
		if read = append(read, b.Key); b.Key == manifests[2] {
			return backup.ErrDamaged
		}
		return nil
	}
	c, err := st.Choose(t.Context(), Target{}, EveryByte)
	must(t, cmp.Or(err, c.Refusal()))
	if !slices.Equal(read, []string{manifests[2], manifests[1]}) || c.Plan.Base.Key != manifests[1] || c.Plan.End() != 73 {
		t.Errorf("read %q, and chose %s up to index %d", read, c.Plan.Base.Key, c.Plan.End())
	}
}
