//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/etcd"
)

// TestJoinAnIdleCluster: etcd takes a member that has only applied a snapshot for thousands of
// entries behind, and keeps it from announcing itself until another entry arrives.
func TestJoinAnIdleCluster(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--no-backup-delta", "--etcd-flags=--snapshot-count=1000 --snapshot-catchup-entries=10")
	a, b := r.machine("a", 11), r.machine("b", 12)
	r.list("a", "b")
	a.start("--size", "1")
	r.voters(40*time.Second, "a")
	own := etcd.Dial(a.url(2379), etcd.TLSFiles{}, etcd.Credentials{})
	defer own.Close()
	must(t, own.Propose(t.Context(), 6000, 64))
	a.killAgent()
	a.start("--size", "2")
	b.start("--size", "2")
	r.voters(50*time.Second, "a", "b")
	if a.hasDecided("learner_stalled") {
		t.Error("the first attempt to join has failed")
	}
}
