//go:build integration

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// TestTerminatedSkipsTheWait: machines that are absent from the list keep the founding wait.
// Once they are listed as terminated, the cluster is restored long before that wait ends.
func TestTerminatedSkipsTheWait(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1", "--founding-wait", "1h")
	a, d := r.machine("a", 11), r.machine("d", 21)
	r.list("a")
	a.start()
	r.voters(30*time.Second, "a")
	r.backup(a)
	client := r.client("a")
	r.put(client, "in the log", "yes")
	r.awaitShipped(client)
	a.wipe()

	r.list("d")
	d.start()
	r.eventually(20*time.Second, "d waits", d.waitsForAgents)
	for until := time.Now().Add(6 * time.Second); time.Now().Before(until); time.Sleep(200 * time.Millisecond) {
		must(t, d.waitsForAgents())
	}
	r.listStates("a=terminated", "d")
	r.voters(time.Minute, "d")
	r.inEpoch(2, "d")
	r.wantValue(r.client("d"), "in the log", "yes")
}

func (h *host) waitsForAgents() error {
	rep, err := h.report()
	if err == nil && rep.Code != "recovery_grace" {
		err = errors.New(rep.Reason)
	}
	return err
}

// TestTerminatedWithoutALog: a cluster that stores only snapshots skips the founding wait too.
func TestTerminatedWithoutALog(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1", "--founding-wait", "1h", "--no-backup-delta")
	a, d := r.machine("a", 11), r.machine("d", 21)
	r.list("a")
	a.start()
	r.voters(30*time.Second, "a")
	r.put(r.client("a"), "in the snapshot", "yes")
	r.backup(a)
	a.wipe()

	r.listStates("a=terminated", "d")
	d.start()
	r.voters(time.Minute, "d")
	r.inEpoch(2, "d")
	r.wantValue(r.client("d"), "in the snapshot", "yes")
}

// TestWipedWithAStaticList: the founding wait lasts until the last member's own machine reports
// an empty disk, and no longer.
func TestWipedWithAStaticList(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--founding-wait", "1h")
	a, b, c := r.trio()
	r.listStatically(a, b, c)
	startAll(a, b, c)
	r.voters(30*time.Second, abc...)
	r.backup(a)
	client := r.client(abc...)
	r.put(client, "in the log", "yes")
	r.awaitShipped(client)
	wipeAll(a, b, c)

	startAll(a, b)
	r.eventually(20*time.Second, "a waits", a.waitsForAgents)
	for until := time.Now().Add(6 * time.Second); time.Now().Before(until); time.Sleep(200 * time.Millisecond) {
		must(t, a.waitsForAgents())
	}
	c.start()
	r.voters(time.Minute, abc...)
	r.inEpoch(2, abc...)
	r.wantValue(r.client(abc...), "in the log", "yes")
}

// listStatically names the hosts in --peers, instead of the peers file.
func (r *rig) listStatically(hosts ...*host) {
	var entries []string
	for _, h := range hosts {
		entries = append(entries, h.name+"="+h.addr)
	}
	r.peers = strings.Join(entries, ",")
}
