//go:build integration

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// adoptLater backs up an etcd, lets its owner raise the quota, and adopts it.
func (h *host) adoptLater() (*owned, []string) {
	o := h.r.own(etcdbin.V34, []*host{h}, "--quota-backend-bytes=4294967296")
	h.backUp()
	h.r.putStored(h.r.client(h.name), "old", "yes")
	h.term()
	o.stopEtcd(h)
	o.more = []string{eightGiB}
	o.startEtcd(h)
	h.r.wantValue(h.r.client(h.name), "old", "yes")
	flags := []string{"--etcd", etcdbin.Etcd(h.r.t, etcdbin.V34)}
	h.start(flags...)
	h.statusSays("carried over on " + h.name)
	h.r.voters(ownedPatience, h.name)
	return o, flags
}

func (h *host) storesAdoptedFlags() {
	h.observes("the stored flags", func(o plan.Observation) bool { return len(o.Ledger.Checkpoint.Value().Adoption.EtcdFlags) > 0 })
}

// TestAdoptLaterThenRecover: only the store is left. The preview names the last revision before the agent would have read it.
func TestAdoptLaterThenRecover(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.machine("a", 11), r.machine("b", 12)
	r.list("a", "b")
	o, flags := a.adoptLater()
	a.storesAdoptedFlags()
	last := r.putStored(r.client("a"), "k", "last")
	a.killAgent()
	o.stopEtcd(a)
	must(t, os.RemoveAll(a.dataDir()))
	must(t, os.RemoveAll(a.ownersDir()))

	b.start(append(flags, "--founding-wait", "10s")...)
	b.storesAdoptedFlags()
	out, code := r.answered("yes\n", "recover", b.agentFlag(), "--lost=a")
	if code != 0 || !strings.Contains(out, fmt.Sprintf("(revision %d) is gone", last)) || strings.Contains(out, "Then: wait") {
		t.Fatalf("exit code %d, want revision %d in:\n%s", code, last, out)
	}
	r.voters(time.Minute, "b")
	b.runsEtcdWith(eightGiB)
}
