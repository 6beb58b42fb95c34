package restore

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// whileRead does something once a snapshot is read.
type whileRead struct {
	backup.Store
	do func()
}

func (s whileRead) NewReader(ctx context.Context, key string) (io.ReadCloser, error) {
	s.do()
	return s.Store.NewReader(ctx, key)
}

// TestRestoreBesideAnother: a second restore into the directory of one that is at work is
// refused, and harms it not.
func TestRestoreBesideAnother(t *testing.T) {
	t.Parallel()
	stored, _ := storefixture.Write(t, etcdversion.Version, false, nil)
	dir := filepath.Join(t.TempDir(), "made")
	c := Job{Stored: config.Stored{Place: config.Place{Store: "file://" + stored, Cluster: "test"}},
		To: dir, Etcd: "built-in", InitialCluster: "default=http://localhost:2380"}
	must(t, errors.Join(c.Problems(t.Context())...))
	st, err := archive.Open(t.Context(), c.Stored)
	must(t, err)
	defer st.Close()
	second := sync.OnceFunc(func() {
		other := c
		err := other.Run(t.Context(), Output{Warnings: io.Discard})
		if !errors.As(err, new(input.Error)) || !strings.Contains(err.Error(), "to: another restore is running in "+dir) {
			t.Errorf("the second: %v", err)
		}
	})
	st.Sealed = whileRead{st.Sealed, second}
	src := st.Source()
	choice, err := st.Choose(t.Context(), archive.Target{}, archive.List)
	must(t, err)
	if _, err := c.build(t.Context(), src, choice.Plan, Output{}); err != nil {
		t.Errorf("the first: %v", err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 || left[0].Name() != "member" {
		t.Errorf("%s holds %v, want only member: %v", dir, left, err)
	}
	// One that found the directory empty, and comes to its work only now.
	if _, err := c.build(t.Context(), src, choice.Plan, Output{}); err == nil || !strings.Contains(err.Error(), "to: "+dir+" is not empty") {
		t.Errorf("a late one: %v", err)
	}
}
