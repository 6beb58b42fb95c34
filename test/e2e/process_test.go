//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// restarted waits until another etcd than the one of that pid runs.
func (h *host) restarted(old int) int {
	h.r.t.Helper()
	pid := 0
	h.r.eventually(30*time.Second, "a new etcd of "+h.name, func() error {
		if pid = h.etcdPID(); pid == 0 || pid == old {
			return fmt.Errorf("pid %d, before %d", pid, old)
		}
		return nil
	})
	return pid
}

// TestEtcdKilled: it is started again, after a fresh decision.
func TestEtcdKilled(t *testing.T) {
	t.Parallel()
	r, _, b, _ := formed(t)
	r.put(r.client("a", "b", "c"), "k", "v")
	before, starts := b.etcdPID(), b.counted(agentPort, etcdStarts)
	ids := r.members(r.client("a"))
	b.killEtcd()
	pid := b.restarted(before)
	r.voters(30*time.Second, "a", "b", "c")
	rep, err := b.report()
	must(t, err)
	if rep.Etcd.Restarts != 1 || rep.Etcd.PID != pid {
		t.Errorf("restarts %d, pid %d, want 1 and %d", rep.Etcd.Restarts, rep.Etcd.PID, pid)
	}
	if n := b.counted(agentPort, etcdStarts) - starts; n != 1 || !b.hasDecided("data_usable") {
		t.Errorf("etcd was started %d times, want once, on its data", n)
	}
	b.logs("etcd exited")
	if now := r.members(r.client("a")); fmt.Sprint(now) != fmt.Sprint(ids) {
		t.Errorf("members %v, before %v", now, ids)
	}
	r.wantValue(r.client("b"), "k", "v")
}

// TestCrashLoop: an etcd that ends at once is started again after growing
// pauses, and comes back by itself when it can.
func TestCrashLoop(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	script, broken, starts := filepath.Join(r.dir, "etcd-c"), filepath.Join(r.dir, "broken"), filepath.Join(r.dir, "starts")
	must(t, os.WriteFile(script, fmt.Appendf(nil, `#!/bin/sh
case " $* " in *--version*) ;; *)
	date +%%s%%N >> '%s'
	[ -e '%s' ] && exit 7;;
esac
exec '%s' etcd "$@"
`, starts, broken, program), 0o700))
	a.start()
	b.start()
	c.start("--etcd", script)
	r.voters(40*time.Second, "a", "b", "c")
	must(t, os.WriteFile(broken, nil, 0o600))
	must(t, os.Remove(starts))
	c.killEtcd()
	var at []int64
	r.eventually(40*time.Second, "four starts", func() error {
		raw, err := os.ReadFile(starts)
		if err != nil {
			return err
		}
		at = nil
		for _, line := range strings.Fields(string(raw)) {
			var n int64
			if _, err := fmt.Sscan(line, &n); err != nil {
				return err
			}
			at = append(at, n)
		}
		if len(at) < 4 {
			return fmt.Errorf("%d starts", len(at))
		}
		return nil
	})
	// The first follows the kill at once; the pauses are 1, 2, 4 … seconds long.
	for i := 1; i < 4; i++ {
		if pause, want := time.Duration(at[i]-at[i-1]), time.Second<<(i-1); pause < want {
			t.Errorf("start %d came %s after the one before, want at least %s", i+1, pause, want)
		}
	}
	c.says(20*time.Second, "etcd_backoff")
	if s, err := a.status(); err != nil || s.Voters != 3 || s.Healthy != 2 {
		t.Errorf("status %+v, %v: want the member kept", s, err)
	}
	must(t, os.Remove(broken))
	r.voters(60*time.Second, "a", "b", "c")
}

// TestAgentKilled: etcd goes on serving, and the next agent adopts it.
func TestAgentKilled(t *testing.T) {
	t.Parallel()
	began := time.Now()
	r, _, _, _ := formedProtected(t)
	h := r.leader("a", "b", "c")
	pid := h.etcdPID()
	c := r.client(h.name)
	writes := r.load(c, "w", 5*time.Second)
	h.killAgent()
	r.put(r.client(h.name), "while the agent is dead", "yes")
	if now := h.etcdPID(); now != pid {
		t.Fatalf("etcd's pid was %d, and is %d", pid, now)
	}
	h.start()
	r.voters(30*time.Second, "a", "b", "c")
	rep, err := h.report()
	must(t, err)
	if rep.Etcd.PID != pid || h.etcdPID() != pid || rep.Etcd.Restarts != 0 {
		t.Errorf("pid %d in the report, %d on disk, before %d; restarts %d", rep.Etcd.PID, h.etcdPID(), pid, rep.Etcd.Restarts)
	}
	writes.end()
	if failed := writes.tries - len(writes.acked); failed > 1 { // the last one is cut off
		t.Errorf("%d of %d writes failed while the agent was dead", failed, writes.tries)
	}
	r.wantAcked(c, writes, "w")
	// The adopted etcd is watched: when it ends, it is started again.
	h.killEtcd()
	h.restarted(pid)
	_, after, _ := strings.Cut(h.log(), `msg="etcd exited"`)
	after = strings.Fields(after[strings.Index(after, "after=")+len("after="):])[0]
	if ran, err := time.ParseDuration(after); err != nil || ran > time.Since(began)+2*time.Second {
		t.Errorf("etcd is said to have ended after %s", after)
	}
	r.voters(30*time.Second, "a", "b", "c")
}

// TestTerm: an agent that is told to end hands the lead over, ends its etcd,
// and removes nobody.
func TestTerm(t *testing.T) {
	t.Parallel()
	r, _, _, _ := formed(t)
	names := []string{"a", "b", "c"}
	for _, prefix := range []string{"one/", "two/"} { // the second time with another leader
		h := r.leader(names...)
		rest := r.others(h, names...)
		before := r.members(r.client(rest...))
		rep, err := h.report()
		must(t, err)
		// A put that is lost in the hand-over (etcd loses one in a thousand) must
		// not look like a time without a leader.
		writes := r.load(r.client(rest...), prefix, 300*time.Millisecond)
		r.wantValue(r.client(rest[0]), prefix+"000050", prefix+"000050") // it is in full swing
		said := len(h.log())
		h.term()
		if pid := h.etcdPID(); pid != 0 {
			t.Errorf("etcd runs on, pid %d", pid)
		}
		next := r.leader(rest...)
		after, err := next.report()
		must(t, err)
		r.put(r.client(rest...), "after", "yes")
		writes.end()
		t.Logf("%s handed over to %s: worst pause %s, %d of %d writes failed", h.name, next.name, writes.worst.Round(time.Millisecond), writes.tries-len(writes.acked), writes.tries)
		if after.Etcd.Term <= rep.Etcd.Term { // a busy machine may have another election
			t.Errorf("term %d, and before %d: want an election", after.Etcd.Term, rep.Etcd.Term)
		}
		if !strings.Contains(h.log()[said:], "transfer leadership to ") {
			t.Errorf("%s did not hand over", h.name)
		}
		if now := r.members(r.client(rest...)); fmt.Sprint(now) != fmt.Sprint(before) {
			t.Errorf("members %v, before %v", now, before)
		}
		h.start()
		r.voters(30*time.Second, names...)
	}
}

// TestLeave: what has left stays away until it is called back.
func TestLeave(t *testing.T) {
	t.Parallel()
	r, _, _, _ := formedProtected(t)
	c := r.leader("a", "b", "c") // the hardest: it must hand over first
	rest := r.others(c, "a", "b", "c")
	before := r.members(r.client(rest...))[c.name].ID
	if _, stderr, code := r.quorate("leave", "--yes", "--agent", c.addr+":2378"); code != 0 {
		t.Fatalf("leave: %d %s", code, stderr)
	}
	r.eventually(40*time.Second, c.name+" is no member, and its etcd has ended", func() error {
		if m := r.members(r.client(rest...)); len(m) != 2 {
			return fmt.Errorf("members %v", m)
		}
		if c.etcdPID() != 0 {
			return errors.New("etcd runs")
		}
		return nil
	})
	away := func(rep cluster.Report) error {
		if rep.Etcd.Running || rep.Joining {
			return fmt.Errorf("running %v, joining %v", rep.Etcd.Running, rep.Joining)
		}
		return nil
	}
	c.says(20*time.Second, "this node has left the cluster")
	c.stays(10, "is away", away)
	c.term() // nor does a restart bring it back
	c.start()
	c.says(20*time.Second, "this node has left the cluster")
	c.stays(10, "is away", away)
	if m := r.members(r.client(rest...)); len(m) != 2 {
		t.Errorf("members %v", m)
	}
	if _, stderr, code := r.quorate("leave", "--undo", "--agent", c.addr+":2378"); code != 0 {
		t.Fatalf("leave --undo: %d %s", code, stderr)
	}
	r.voters(60*time.Second, "a", "b", "c")
	if now := r.members(r.client(rest...))[c.name].ID; now == before {
		t.Errorf("%s came back under its old id %s", c.name, now)
	}
}

// TestTermInPhases: an agent that is told to end does so in every phase, and
// goes on from there when it is started again.
func TestTermInPhases(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--founding-wait", "1h") // an agent that sat it out would never exit
	a, b, c := r.trio()
	ends := func(h *host) {
		t.Helper()
		h.term()
		if pid := h.etcdPID(); pid != 0 {
			t.Errorf("etcd of %s runs on, pid %d", h.name, pid)
		}
	}
	a.start()
	a.says(20*time.Second, "too_few_peers")
	ends(a) // in the founding wait
	if _, err := r.charter(firstCharter); !os.IsNotExist(err) {
		t.Fatalf("there is a charter: %v", err)
	}
	for _, h := range []*host{a, b, c} {
		h.start()
	}
	first := r.writer()
	ends(first) // with the charter just written
	first.start()
	r.voters(40*time.Second, "a", "b", "c")
	r.onlyEpochOne()

	script, shut := r.gate("gate")
	must(t, os.WriteFile(shut, nil, 0o600))
	c.wipe()
	c.start("--etcd", script)
	r.eventually(40*time.Second, "c's etcd is on its way", func() error {
		rep, err := c.report()
		if err == nil && !rep.Etcd.Running {
			err = errors.New(rep.Reason)
		}
		return err
	})
	if m := cluster.Learners(slices.Collect(maps.Values(r.members(r.client("a", "b"))))); len(m) != 1 {
		t.Errorf("learners %v, want c", m)
	}
	ends(c) // while joining
	c.start()
	r.voters(60*time.Second, "a", "b", "c")
	r.oneCluster("a", "b", "c")
}

// TestTermWhileRestoring: the same in the midst of a refounding from a backup.
func TestTermWhileRestoring(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t)
	r.put(r.client("a"), "k", "v")
	if _, stderr, code := r.quorate("backup", "create", "--agent", a.addr+":2378"); code != 0 {
		t.Fatalf("backup: %d %s", code, stderr)
	}
	all := []*host{a, b, c}
	for _, h := range all {
		h.wipe()
	}
	for _, h := range all {
		h.start()
	}
	r.eventually(40*time.Second, "a second charter", func() error {
		_, err := os.Stat(r.object("ledger/0000000002/charter.json"))
		return err
	})
	for _, h := range all {
		h.signal(syscall.SIGTERM)
	}
	for _, h := range all {
		h.await(40 * time.Second)
		if pid := h.etcdPID(); pid != 0 {
			t.Errorf("etcd of %s runs on, pid %d", h.name, pid)
		}
	}
	for _, h := range all {
		h.start()
	}
	r.voters(60*time.Second, "a", "b", "c")
	r.wantValue(r.client("a", "b", "c"), "k", "v")
	if _, err := os.Stat(r.object("ledger/0000000003/charter.json")); !os.IsNotExist(err) {
		t.Errorf("there is a third epoch (%v)", err)
	}
}
