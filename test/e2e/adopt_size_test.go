//go:build integration

package e2e

import (
	"fmt"
	"testing"
	"time"
)

// TestAdoptKeepsItsSize: without --size and without a store, four adopted voters stay four when a
// dead one is replaced and the agents restart. An explicit --size 3 shrinks the cluster.
func TestAdoptKeepsItsSize(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.store = noStore
	a, b, c := r.trio()
	d, e := r.machine("d", 14), r.machine("e", 15)
	r.list("a", "b", "c", "d")
	hand := r.byHand(a, b, c, d)
	client := r.client("a", "b", "c")
	r.wantNames(time.Minute, client, "a", "b", "c", "d")
	start := func(hosts []*host, flags ...string) {
		for _, h := range hosts {
			h.start(append(flags, "--etcd-data-dir", h.handDir())...)
		}
	}
	wants := func(size int, hosts ...*host) {
		t.Helper()
		r.eventually(time.Minute, fmt.Sprint("a size of ", size), func() error {
			for _, h := range hosts {
				if s, err := h.status(); err != nil || s.Epoch != 1 || s.Size != size || s.Voters != size {
					return fmt.Errorf("%s: epoch %d, size %d, %d voters, %v", h.name, s.Epoch, s.Size, s.Voters, err)
				}
			}
			return nil
		})
	}
	kept := []*host{a, b, c}
	start([]*host{a, b, c, d})
	wants(4, a, b, c, d)

	d.killAgent()
	must(t, hand["d"].Process.Kill())
	for _, h := range kept {
		h.term()
	}
	r.list("a", "b", "c", "e")
	start(kept)
	e.start()
	r.voters(2*time.Minute, "a", "b", "c", "e")
	wants(4, a, b, c, e)

	for _, h := range []*host{a, b, c, e} {
		h.term()
	}
	start(kept, "--size", "3")
	e.start("--size", "3")
	r.eventually(2*time.Minute, "three voters", func() error {
		if n := len(r.members(client)); n != 3 {
			return fmt.Errorf("%d members", n)
		}
		return nil
	})
}
