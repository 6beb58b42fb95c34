//go:build integration

package e2e

import (
	"strings"
	"testing"
	"time"
)

// TestNoListShortensTheWait: neither a peers file that says terminated nor disks that are wiped in
// place end the claim's wait early. The cluster is restored after it.
func TestNoListShortensTheWait(t *testing.T) {
	t.Parallel()
	const wait = 12 * time.Second
	for name, flags := range map[string][]string{"terminated": nil, "terminated, without a log": {"--no-backup-delta"}, "wiped": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, append(flags, "--size", "1", "--founding-wait", wait.String())...)
			a, next := r.machine("a", 11), r.machine("d", 21)
			if r.list("a"); name == "wiped" {
				r.listStatically(a)
				next = a
			}
			a.start()
			r.voters(30*time.Second, "a")
			r.put(r.client("a"), "in the snapshot", "yes")
			r.backup(a)
			a.wipe()

			r.listStates("a=terminated", "d")
			began := time.Now()
			next.start()
			r.voters(time.Minute, next.name)
			if c := r.inEpoch(2, next.name); c.At.Sub(began) < wait {
				t.Errorf("epoch 2 began after %s", c.At.Sub(began))
			}
			r.wantValue(r.client(next.name), "in the snapshot", "yes")
		})
	}
}

// listStatically names the hosts in --peers, instead of the peers file.
func (r *rig) listStatically(hosts ...*host) {
	var entries []string
	for _, h := range hosts {
		entries = append(entries, h.name+"="+h.addr)
	}
	r.peers = strings.Join(entries, ",")
}
