//go:build integration

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// passesRestoreTests waits until the host's agent has logged n of them.
func (h *host) passesRestoreTests(n int) {
	h.r.t.Helper()
	h.r.eventually(30*time.Second, "a restore test passes", func() error {
		if strings.Count(h.log(), "restore test passed") < n {
			return errors.New("not yet")
		}
		return nil
	})
}

// TestFirstSnapshots: without a schedule, each epoch gets the snapshot that its log needs, and a
// restore test. etcd 3.4 saves no index in an empty database, and none for a lease grant.
func TestFirstSnapshots(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1", "--backup-verify-interval", "6h", "--backup-delta-interval", "2s", "--etcd", etcdbin.Etcd(t, etcdbin.V34))
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	a.passesRestoreTests(1)
	loseAll := func(key string) {
		c := r.client("a")
		r.put(c, key, "v")
		r.ships(20*time.Second, a)
		a.term() // which uploads the rest
		a.wipe()
		a.start()
		r.voters(60*time.Second, "a")
	}
	loseAll("first")
	a.passesRestoreTests(2)

	_, err := r.client("a").Grant(t.Context(), 600)
	must(t, err)
	r.backup(a)
	loseAll("second")
	r.inEpoch(3, "a")
	r.wantValue(r.client("a"), "first", "v")
	r.wantValue(r.client("a"), "second", "v")
}
