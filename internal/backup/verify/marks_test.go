package verify

import (
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestMain lets the test binary act as the replay worker, and as an etcd that only tells its version.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-"):
		os.Exit(m.Run())
	case os.Args[1] == replay.Subcommand:
		os.Exit(replay.Work(os.Stdin, os.Stdout))
	}
	fmt.Println("etcd Version:", etcdversion.Version)
}

// TestRestoreTestNamesTheDamagedObject: a fault in the log is not the snapshot's.
func TestRestoreTestNamesTheDamagedObject(t *testing.T) {
	for _, inLog := range []bool{false, true} {
		dir, manifests := storefixture.Write(t, etcdversion.Version, true, nil)
		st, err := archive.Open(t.Context(), config.Stored{Place: config.Place{Store: "file://" + dir, Cluster: "test"}})
		must(t, err)
		defer st.Close()
		b, err := backup.Read(t.Context(), st.Sealed, manifests[2])
		must(t, err)
		object, mark := b.Object, b.Key
		if inLog {
			object, mark = chain.Key(1, 1, 6), chain.Key(1, 1, 6)
		}
		data, err := st.Read(t.Context(), object)
		must(t, err)
		data[len(data)-10]++
		must(t, st.Put(t.Context(), object, data))
		all, err := (&Job{Deep: true, Scratch: t.TempDir(), Etcd: "built-in"}).Run(t.Context(), st, io.Discard)
		if got := Damaged(all); err != nil || !maps.Equal(got, map[string]bool{mark: true}) {
			t.Errorf("%s is damaged, and the marks are %v: %v", object, got, err)
		}
	}
}
