//go:build integration && long

package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestSSHDies: a deployment that dies after it has switched a host, and before
// it has restarted it, leaves a process of the release before. The next one
// sees that, and restarts it.
func TestSSHDies(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a := r.boot("a", 11, nil)
	one := func(more ...string) []string { return r.deploying([]string{"a"}, append(more, "--size", "1")...) }
	r.q(0, one("--accept-new")...)
	before := a.etcds()
	r.says(r.q(0, one()...), "nothing to do")

	a.sh("touch /run/fake/hangs") // the restart never comes to be
	_, code := r.during("a: restarting", func(pid int) {
		r.eventually(30*time.Second, "systemctl restart is told", func() error { _, err := a.try("test -s /run/fake/hanging"); return err })
		must(t, syscall.Kill(-pid, syscall.SIGKILL))
	}, one("--log-level", "debug")...)
	if code == 0 {
		t.Error("it was to die")
	}
	a.sh("rm /run/fake/hangs; kill $(cat /run/fake/hanging)")
	if got := a.sh("cat /opt/quorate/current/config.yaml | grep -c debug"); got != "1" || a.etcds() != before {
		t.Fatalf("it has died too early or too late: %s", got)
	}

	out := ""
	r.eventually(30*time.Second, "the dead one's lock is free", func() error {
		text, err := r.try(one("--log-level", "debug")...)
		out = text
		return err
	})
	r.says(out, "a: restart (its process was started from another release)", "voters 1/1 healthy")
	if a.etcds() == before {
		t.Error("etcd is the old one")
	}
	r.says(r.q(0, one("--log-level", "debug")...), "nothing to do")
}

// TestSSHGone: a member that cannot be asked is not taken for none; a host that is
// dead is told of, and given up by name; and one that comes back, and is no member
// any more, is cleaned.
func TestSSHGone(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a, b, c := r.trio()
	r.q(0, r.deploying(abc, "--accept-new")...)
	r.put(r.client("a"), "kept", "1")

	out := r.q(1, "ssh", "destroy", "--yes", "--ssh-config", r.config, "--hosts", "b="+b.addr+",C="+c.addr)
	if r.says(out, "C: "+c.addr+" is already deployed as node c; use that name"); strings.Contains(out, "removed") {
		t.Errorf("who is taken for another is no member:\n%s", out)
	}
	r.voters(30*time.Second, abc...)

	c.sh("systemctl stop quorate.service")
	out = r.q(1, r.ssh("destroy", []string{"c"}, "--yes")...)
	r.says(out, "c: cannot leave the cluster, which continues with a, b, because its own agent does not answer", "--gone c")
	c.sh("test -e /opt/quorate/current/quorate")

	must(t, c.init.Process.Kill())
	_ = c.init.Wait()
	out = r.q(1, r.ssh("status", abc)...)
	r.says(out, "warning: c: connecting to "+c.addr, "cluster test  degraded", "voters 2/3 healthy")

	ab := []string{"a", "b"}
	r.says(r.q(1, r.ssh("destroy", ab, "--yes")...), "a, b: cannot leave: the remaining healthy voters would not be a quorum (not healthy: c)")
	r.says(r.q(2, r.deploying(ab)...), "size: 3, but --hosts lists 2", "members with --gone")
	r.says(r.q(2, r.deploying(ab, "--gone", "b")...), "size: 3, but --hosts lists 2")
	r.says(r.q(1, r.deploying(ab, "--size", "2")...), "no-go: c: in the cluster but not in --hosts", "--gone c if it is permanently gone")
	another, sum := r.another() // none could restart for it while c counts
	out = r.q(0, r.deploying(ab, "--gone", "c", "--binary", another)...)
	r.says(out, "a: relist (members are permanently gone)", "voters 2/2 healthy")
	for _, h := range []*sshHost{a, b} {
		if got := h.runs(); got != "/opt/quorate/bin/"+sum {
			t.Errorf("%s runs %s", h.name, got)
		}
	}
	r.wantValue(r.client("b"), "kept", "1")

	c.start()
	out = r.q(0, r.ssh("destroy", []string{"c"}, "--yes")...) // its service does not run, and the others tell
	r.says(out, "cluster test continues with a, b; these leave it first: -", "c: removed")
	r.voters(30*time.Second, ab...)

	a.sh("systemctl stop quorate.service")
	b.sh("systemctl stop quorate.service")
	r.says(r.q(1, r.ssh("destroy", []string{"a"}, "--yes")...), "b: in the peers file of a, and no agent reports the membership")
	r.says(r.q(1, r.deploying([]string{"a"}, "--size", "1")...), "no-go: b: in the current peers files but not in --hosts, and no agent reports the membership")
	out = r.q(0, r.ssh("destroy", []string{"a"}, "--yes", "--gone", "b")...)
	if r.says(out, "cluster test ENDS"); strings.Contains(out, "leaving the cluster") {
		t.Errorf("there is nobody to leave:\n%s", out)
	}
}

// TestSSHReplaced: a host is gone for good, and another gets its name: the dead member
// goes, and the new one joins.
func TestSSHReplaced(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	_, b, c := r.trio()
	r.q(0, r.deploying(abc, "--accept-new")...)
	r.put(r.client("a"), "kept", "1")
	must(t, c.init.Process.Kill())
	r.hosts["c"] = r.boot("another", 14, nil)
	out := r.q(0, r.deploying(abc, "--accept-new")...)
	r.says(out, "a: switch (changed peers)", "c: start (not installed yet)", "voters 3/3 healthy")

	// With another change, too, for which none could restart beside the dead one.
	must(t, b.init.Process.Kill())
	r.hosts["b"] = r.boot("yet-another", 15, nil)
	out = r.q(0, r.deploying(abc, "--accept-new", "--log-level", "debug")...)
	r.says(out, "a: relist (members are permanently gone)", "turn 2  b: start (not installed yet)", "turn 3", "a: restart (changed config)", "voters 3/3 healthy")
	r.wantValue(r.client("a"), "kept", "1")
}

// TestSSHStopped: a stopped member comes back before any other is restarted:
// there is no quorum to spare without it.
func TestSSHStopped(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	_, b, _ := r.trio()
	r.q(0, r.deploying(abc, "--accept-new")...)
	b.sh("systemctl stop quorate.service")
	out := r.q(0, r.deploying(abc, "--log-level", "debug")...)
	r.says(out, "turn 1  b: start (its service is not running)", "turn 2", "turn 3", "restart (changed config)", "voters 3/3 healthy")
	r.voters(30*time.Second, abc...)

	// What has ended again and again, and waits to start once more, is not blamed
	// for that when it gets another release.
	b.sh("echo 600 >/run/fake/pause; echo 49 >/run/fake/restarts; kill -KILL $(cat /run/fake/main)")
	r.eventually(10*time.Second, "b's service waits", func() error { _, err := b.try("grep -qx 50 /run/fake/restarts"); return err })
	r.says(r.q(0, r.deploying(abc, "--log-level", "warn")...), "b: restart (changed config)", "voters 3/3 healthy")
	if got := b.sh("systemctl show --property=NRestarts --value quorate.service"); got != "0" {
		t.Errorf("b's service has ended %s times, as systemd counts", got)
	}

	// Beside a stopped member that stays stopped, none is restarted.
	b.sh("systemctl stop quorate.service; touch /run/fake/refuses")
	before := r.hosts["a"].etcds() + r.hosts["c"].etcds()
	out = r.q(1, r.deploying(abc, "--log-level", "info")...)
	r.says(out, "b: starting: Job for quorate.service failed.", "b: rolled back to release")
	out = r.q(1, r.deploying([]string{"a", "c"}, "--size", "2", "--within", "3s")...)
	r.says(out, "no-go: b: in the cluster but not in --hosts")
	if after := r.hosts["a"].etcds() + r.hosts["c"].etcds(); after != before {
		t.Errorf("the etcds were %s, are %s", before, after)
	}
}
