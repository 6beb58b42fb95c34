package verify

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/objectstore"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

var errArchived = errors.New("archived")

// cold is a store that lists some objects and does not return them.
type cold struct {
	objectstore.Objects // nil: nothing is written
	behind              *store.Store
	archived            []string
}

func (c cold) Read(ctx context.Context, key string) ([]byte, error) {
	if key = strings.TrimPrefix(key, "test/"); slices.Contains(c.archived, key) {
		return nil, errArchived
	}
	return c.behind.Read(ctx, key)
}

func (c cold) List(ctx context.Context, prefix string) ([]store.Object, error) {
	all, err := c.behind.List(ctx, strings.TrimPrefix(prefix, "test/"))
	for i := range all {
		all[i].Key = "test/" + all[i].Key
	}
	return all, err
}

// The snapshots A, B and C continue in the segments 1, 3 and 4. a and b are the objects of A and B.
func TestOlderObjects(t *testing.T) {
	for name, row := range map[string]struct {
		archived, damaged, gone string
		all                     bool
		good, bad               int
		err                     error
	}{
		"archived":                    {archived: "Ab123", good: 2},
		"archived, all":               {archived: "Ab123", all: true, good: 2, err: errArchived},
		"the newest is archived":      {archived: "C", err: errArchived},
		"damaged":                     {damaged: "Ab2", good: 2},
		"damaged, all":                {damaged: "Ab2", all: true, good: 1, bad: 3},
		"the next segment is gone":    {gone: "4", good: 1, bad: 1},
		"the next segment is damaged": {damaged: "4", good: 1, bad: 1},
		"an interrupted pruning":      {gone: "Aa2", all: true, good: 3},
		"a hole after a snapshot":     {gone: "2", all: true, good: 3, bad: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, manifests := storefixture.Write(t, etcdversion.Version, true, nil)
			keys := func(letters string) (all []string) {
				for _, l := range letters {
					switch {
					case l >= 'a':
						all = append(all, strings.TrimSuffix(manifests[l-'a'], ".json")+".db.zst")
					case l >= 'A':
						all = append(all, manifests[l-'A'])
					default:
						all = append(all, chain.Key(1, 1, uint64(l-'0')))
					}
				}
				return all
			}
			behind, err := store.Open(t.Context(), "file://"+dir, "test")
			must(t, err)
			defer behind.Close()
			for _, key := range keys(row.damaged) {
				must(t, behind.Put(t.Context(), key, []byte("damaged")))
			}
			for _, key := range keys(row.gone) {
				must(t, behind.Delete(t.Context(), key))
			}
			front, err := objectstore.Open(cold{behind: behind, archived: keys(row.archived)}, "s3://bucket", "test")
			must(t, err)
			st := archive.New(front, "test", nil, nil)
			all, err := (&Job{All: row.all}).Run(t.Context(), st, io.Discard)
			if bad := len(Problems(all)); bad != row.bad || len(all)-bad != row.good || !errors.Is(err, row.err) {
				t.Errorf("%+v, %v", all, err)
			}
		})
	}
}
