//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestEmptiedUnderTheAgent: somebody deletes all that is in a data directory while its agent
// runs. The old identity is spent, and the node comes back under another.
func TestEmptiedUnderTheAgent(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]bool{"a store": true, "no store": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			if !store {
				r.store = noStore
			}
			a, b, c := r.trio()
			startAll(a, b, c)
			r.voters(30*time.Second, "a", "b", "c")
			r.put(r.client("a"), "kept", "yes")
			was := r.members(r.client("a"))["c"].ID
			c.empty()
			r.eventually(time.Minute, "c is another member", func() error {
				if now := r.members(r.client("a"))["c"].ID; now == was || now == 0 {
					return fmt.Errorf("it is member %x, and was %x", now, was)
				}
				return nil
			})
			r.voters(time.Minute, "a", "b", "c")
			r.wantValue(r.client("c"), "kept", "yes")
		})
	}
}

// empty deletes what is in the data directory, and then kills etcd.
func (h *host) empty() {
	h.r.t.Helper()
	pid := h.etcdPID()
	if pid == 0 {
		h.r.t.Fatalf("no etcd runs at %s", h.name)
	}
	h.r.eventually(10*time.Second, "all is deleted", func() error { // the agent still writes
		entries, err := os.ReadDir(h.dataDir())
		for _, e := range entries {
			err = errors.Join(err, os.RemoveAll(filepath.Join(h.dataDir(), e.Name())))
		}
		return err
	})
	must(h.r.t, syscall.Kill(pid, syscall.SIGKILL))
}
