package app

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/builtin"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestMain lets the test binary act as the child processes of a restore test.
func TestMain(m *testing.M) {
	switch name := strings.Join(os.Args[1:min(2, len(os.Args))], ""); {
	case name == "etcd":
		builtin.Run(os.Args[1:])
	case name == replay.Subcommand:
		os.Exit(replay.Work(os.Stdin, os.Stdout))
	case Job(name) != nil:
		if err := Job(name)(context.Background(), os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	default:
		os.Exit(m.Run())
	}
}

// onStore is the configuration of an agent with that directory as its store.
func onStore(t *testing.T, dir string) (c config.Config) {
	c.Store, c.Cluster, c.Etcd, c.DataDir, c.EtcdDataDir = "file://"+dir, "test", "built-in", t.TempDir(), t.TempDir()
	return c
}

// TestRestoreTestWithASpaceInAKeyPath: the child process gets each path as it was configured.
func TestRestoreTestWithASpaceInAKeyPath(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "backup keys")
	must(t, os.Mkdir(keys, 0o700))
	must(t, seal.Generate(keys))
	dir, manifests := storefixture.Write(t, etcdversion.Version, true, seal.New(seal.Keys{SignKeyFile: filepath.Join(keys, "sign.pem")}))
	c := onStore(t, dir)
	c.BackupVerifyKeyFile = config.Words{filepath.Join(keys, "verify.pem")}
	if p, err := prover(c)(t.Context(), etcd.Hash{Revision: 64}, 1<<20, 0); err != nil || p.Key != manifests[2] || p.Revision != 64 {
		t.Errorf("got %+v, %v; want revision 64 from %s", p, err, manifests[2])
	}
}

// TestRereadFindsDamage: the agent learns what the child process found.
func TestRereadFindsDamage(t *testing.T) {
	t.Parallel()
	dir, _ := storefixture.Write(t, etcdversion.Version, true, nil)
	must(t, os.Remove(filepath.Join(dir, "test", chain.Key(1, 1, 2))))
	bad, err := rereader(onStore(t, dir))(t.Context(), 1<<20)
	if err != nil || len(bad) != 1 || !strings.HasPrefix(bad[0], "log/0000000001/000001/: segment 2 of chain 1") {
		t.Errorf("got %q, %v; want the missing segment", bad, err)
	}
}

// Damage that no listing shows ends a range once a reread has found it, and until it is repaired.
func TestRereadEndsARange(t *testing.T) {
	t.Parallel()
	dir, _ := storefixture.Write(t, etcdversion.Version, true, nil)
	st, err := archive.Open(t.Context(), storedOf(onStore(t, dir)))
	must(t, err)
	key := chain.Key(1, 1, 6)
	intact, err := st.Read(t.Context(), key)
	must(t, err)
	for i, want := range []int64{46, 64} {
		must(t, st.Put(t.Context(), key, intact[:len(intact)-1+i]))
		_, err = rereader(onStore(t, dir))(t.Context(), 1<<20)
		must(t, err)
		ranges, err := st.Ranges(t.Context(), archive.RangeOptions{})
		if must(t, err); ranges.All()[0].LastRevision != want || len(ranges.Gaps) != 1-i {
			t.Errorf("got %v and the gaps %v; want a range up to revision %d", ranges.All(), ranges.Gaps, want)
		}
	}
}
