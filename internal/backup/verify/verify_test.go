package verify

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// finishing is a store in which a backup is finished once the snapshots were listed, and
// before the notes of how far they go are.
type finishing struct {
	backup.Store
	newest string
	noted  bool
}

func (s *finishing) List(ctx context.Context, prefix string) ([]store.Object, error) {
	all, err := s.Store.List(ctx, prefix)
	s.noted = s.noted || strings.HasPrefix(prefix, "ledger/")
	return slices.DeleteFunc(all, func(o store.Object) bool { return !s.noted && strings.HasPrefix(o.Key, s.newest) }), err
}

// TestVerifyWhileABackupIsFinished: that has lost nothing.
func TestVerifyWhileABackupIsFinished(t *testing.T) {
	t.Parallel()
	keys := t.TempDir()
	must(t, seal.Generate(keys))
	c := config.Stored{Sealing: config.Sealing{BackupSignKeyFile: filepath.Join(keys, "sign.pem")}}
	dir, manifests := storefixture.Write(t, etcdversion.Version, false, c.Sealer())
	c.Place = config.Place{Store: "file://" + dir, Cluster: "test"}
	st, err := archive.Open(t.Context(), c)
	must(t, err)
	defer st.Close()
	st.Sealed = backup.Sealed(&finishing{Store: st.Store, newest: strings.TrimSuffix(manifests[2], ".json")}, c.Sealer())
	if err := new(Job).lost(t.Context(), st); err != nil {
		t.Error(err)
	}
}
