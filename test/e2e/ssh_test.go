//go:build integration

package e2e

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// trio boots three hosts.
func (r *sshRig) trio() (a, b, c *sshHost) {
	return r.boot("a", 11, nil), r.boot("b", 12, nil), r.boot("c", 13, nil)
}

// TestSSHDeploy: a cluster is made, is left alone when nothing is to be done,
// gets a new program host by host while a client writes, and gets rid of a
// program that does not run.
func TestSSHDeploy(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a, b, c := r.trio()

	out := r.q(1, r.deploying(abc)...)
	r.says(out, "a: connecting to "+a.addr+": the host's key is not in known_hosts: connect once with ssh, or use --accept-new", "c: connecting")

	out = r.q(0, r.deploying(abc, "--accept-new", "--check")...)
	r.says(out, "FSYNC P99", "9 of 9", "go\n")
	for _, h := range []*sshHost{a, b, c} {
		h.pristine()
	}

	out = r.q(0, r.deploying(abc)...)
	r.says(out, "cluster test  healthy", "voters 3/3 healthy")
	r.voters(30*time.Second, abc...)
	r.put(r.client("a"), "kept", "1")

	before := a.traces() + b.traces() + c.traces()
	out = r.q(0, r.deploying([]string{"c", "a", "b"})...) // in whatever order
	r.says(out, "nothing to do: 3 hosts are up to date")
	if after := a.traces() + b.traces() + c.traces(); after != before {
		t.Errorf("a second run has changed\n%s\nto\n%s", before, after)
	}
	r.says(r.q(0, r.ssh("status", []string{"b"})...), "cluster test  healthy", "voters 3/3 healthy")
	r.says(a.sh("/opt/quorate/current/ask status"), "cluster test  healthy", "voters 3/3 healthy")
	r.says(a.sh("/opt/quorate/current/ask explain"), "bootstrap a new cluster")

	another, sum := r.another()
	client := r.client(abc...)
	writes := r.load(client, "w", time.Second)
	r.keepsQuorum(func() { out = r.q(0, r.deploying(abc, "--binary", another)...) })
	writes.end()
	r.wantAcked(client, writes, "w")
	r.says(out, "turn 1", "turn 3", "restart (changed binary)", "voters 3/3 healthy")
	for _, h := range []*sshHost{a, b, c} {
		if got := h.runs(); got != "/opt/quorate/bin/"+sum {
			t.Errorf("%s runs %s", h.name, got)
		}
	}

	processes := map[string]string{}
	for _, h := range []*sshHost{a, b, c} {
		processes[h.name] = h.etcds()
	}
	out = r.q(1, r.deploying(abc, "--binary", r.broken())...)
	r.says(out, "its service keeps exiting; its log says:", "broken on purpose", "rolling back to release", "rolled back to release")
	r.voters(30*time.Second, abc...)
	restarted := 0
	for _, h := range []*sshHost{a, b, c} {
		if got := h.runs(); got != "/opt/quorate/bin/"+sum {
			t.Errorf("%s runs %s", h.name, got)
		}
		if h.etcds() != processes[h.name] {
			restarted++
		}
		if got := h.sh("ls /opt/quorate/bin /opt/quorate/releases | wc -w"); got != h.kept() {
			t.Errorf("%s: the broken release has left something: %s", h.name, h.sh("ls -R /opt/quorate"))
		}
	}
	if restarted != 1 {
		t.Errorf("%d hosts had their etcd restarted, want the first one alone", restarted)
	}
	r.wantValue(r.client("c"), "kept", "1")

	out, code := r.interrupted(": started", r.deploying(abc)...)
	r.says(out, "rolling back to release", "rolled back to release", "quorate: interrupted")
	if code != 1 {
		t.Errorf("exit code %d", code)
	}
	r.voters(30*time.Second, abc...)
	for _, h := range []*sshHost{a, b, c} {
		if got := h.runs(); got != "/opt/quorate/bin/"+sum {
			t.Errorf("%s runs %s", h.name, got)
		}
	}
}

// runs is the program of the host's agent.
func (h *sshHost) runs() string {
	return h.sh(`readlink /proc/$(pgrep -f -o '^/opt/quorate/current/quorate run')/exe`)
}

// etcds is the process id of the host's etcd; there must be one.
func (h *sshHost) etcds() string {
	h.r.t.Helper()
	got := h.sh(`pgrep -f '^/opt/quorate/bin/[0-9a-f]* etcd --name=` + h.name + ` '`) // not a restore test's etcd
	if len(strings.Fields(got)) != 1 {
		h.r.t.Fatalf("%s: want one etcd, have %q", h.name, got)
	}
	return h.name + got + " "
}

// kept is how many words list a host's binaries and releases when each of
// current and previous has its own: two names of directories and four of these.
func (h *sshHost) kept() string { return "6" }

// keepsQuorum fails the test if two of the three etcds are down at once while do runs.
func (r *sshRig) keepsQuorum(do func()) {
	r.t.Helper()
	listens := func(name string) bool {
		c, err := net.Dial("tcp", r.hosts[name].addr+":2379")
		return err == nil && c.Close() == nil
	}
	ctx, stop := context.WithCancel(r.t.Context())
	var watch sync.WaitGroup
	defer watch.Wait()
	defer stop()
	watch.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			if down := slices.DeleteFunc(slices.Clone(abc), listens); len(down) > 1 && !listens(down[0]) {
				r.t.Errorf("%v were down at once", down)
				return
			}
		}
	})
	do()
}

// TestSSHGrow: hosts come, hosts go, and the cluster ends.
func TestSSHGrow(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a, b, c := r.trio()
	d := r.boot("d", 14, nil)
	all := []string{"a", "b", "c", "d"}
	r.q(0, r.deploying(abc, "--accept-new")...)
	r.put(r.client("a"), "kept", "1")

	before := a.etcds() + b.etcds() + c.etcds()
	out := r.q(0, r.deploying(all, "--accept-new")...)
	r.says(out, "a: switch (changed peers)", "d: start (not installed yet)", "cluster test  healthy")
	if after := a.etcds() + b.etcds() + c.etcds(); after != before {
		t.Errorf("a new host has restarted the etcds %s: now %s", before, after)
	}

	out = r.q(1, r.deploying([]string{"a", "b", "d"})...)
	r.says(out, "no-go: c: in the cluster but not in --hosts")

	r.says(r.q(2, r.ssh("destroy", []string{"b"})...), "cannot ask for confirmation")
	out = r.q(0, r.ssh("destroy", []string{"b"}, "--yes")...)
	r.says(out, "cluster test continues with a, c", "b: leaving the cluster", "b: removed")
	r.voters(60*time.Second, "a", "c", "d")
	if got := b.sh("ls -d /opt/quorate /etc/systemd/system/quorate.service 2>/dev/null; pgrep -f '^/opt/quorate'; ls /var/lib/quorate"); !strings.Contains(got, "agent.lock") || strings.Contains(got, "/opt") || strings.Contains(got, "/etc") {
		t.Errorf("b: want its data alone: %q", got)
	}
	r.wantValue(r.client("d"), "kept", "1")

	r.says(r.q(0, r.deploying(all)...), "b: start", "cluster test  healthy") // it has left, and is wanted back
	r.nodes["b"].says(30*time.Second, "standing by as a spare")
	b.sh("/opt/quorate/current/ask leave --yes")
	r.says(r.q(0, r.deploying(all)...), "b: return (it has left the cluster, or is waiting to leave)", "cluster test  healthy")
	b.sh("test ! -e /var/lib/quorate/leaving")
	r.says(r.q(0, r.deploying(all)...), "nothing to do")
	out = r.q(0, r.ssh("destroy", []string{"d", "b"}, "--yes")...)
	if strings.Index(out, "b: removed") > strings.Index(out, "d: leaving the cluster") {
		t.Errorf("the spare can take the place of the one that leaves:\n%s", out)
	}
	r.voters(30*time.Second, "a", "c")

	acd := []string{"a", "c", "d"}
	out = r.q(0, r.ssh("destroy", []string{"a", "c"}, "--yes")...)
	r.says(out, "cluster test ENDS")
	out = r.q(0, r.deploying(acd)...)
	r.says(out, "it has etcd data from an earlier deployment", "voters 3/3 healthy")
	r.wantValue(r.client("a"), "kept", "1")

	out = r.q(1, r.ssh("destroy", append(acd, "b"), "--yes", "--data")...)
	r.says(out, "b: quorate is not installed", "data from an earlier removal remains in b: /var/lib/quorate")
	for _, h := range []*sshHost{a, c, d} {
		h.pristine()
	}
	r.says(r.q(0, r.ssh("destroy", acd, "--yes", "--data")...), "nothing to do")
	r.says(r.q(1, r.ssh("destroy", []string{"b"}, "--yes", "--data")...), "in b: /var/lib/quorate")
}

// TestSSHNoGo: each host has another fault; all are told at once, and none is
// touched.
func TestSSHNoGo(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	taken := r.boot("taken", 11, nil)
	r.boot("full", 12, map[string]string{"data-size": "20m"})
	r.boot("late", 13, map[string]string{"usr/bin/date": "#!/bin/bash\necho $((EPOCHSECONDS - 3600)).000000000\n"})
	r.boot("arm", 14, map[string]string{"usr/bin/uname": "#!/bin/sh\n[ \"$1\" = -m ] && echo aarch64 || echo Linux\n"})
	unit := r.boot("theirs", 15, map[string]string{"etc/systemd/system/quorate.service": "[Service]\nExecStart=/bin/true\n"})
	r.boot("fine", 16, nil)
	ln, err := net.Listen("tcp", taken.addr+":2379")
	must(t, err)
	defer ln.Close()
	names := []string{"taken", "full", "late", "arm", "theirs", "fine"}

	before := unit.traces()
	out := r.q(1, r.deploying(names, "--accept-new")...)
	r.says(out,
		"no-go: taken: client-port 2379 is in use",
		"no-go: full: only 20 MiB are free for the data; the minimum is 1.0 GiB",
		"no-go: late: its clock is 1h0m",
		"no-go: arm: it is Linux aarch64, but the binary is for Linux x86_64; pass a matching one with --binary",
		"no-go: theirs: it has a quorate.service that `quorate ssh deploy` did not create",
		"nothing was changed on any host")
	if strings.Contains(out, "no-go: fine") {
		t.Errorf("fine is blamed:\n%s", out)
	}
	for _, name := range []string{"taken", "full", "late", "arm", "fine"} {
		if name != "full" { // its data's directory is the test's
			r.hosts[name].pristine()
		}
	}
	if after := unit.traces(); after != before {
		t.Errorf("theirs was %s, is %s", before, after)
	}
}

// TestSSHUndone: a first deployment that fails on one host, or is interrupted,
// leaves nothing on any.
func TestSSHUndone(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a, b := r.boot("a", 11, nil), r.boot("b", 12, nil)
	c := r.boot("c", 13, map[string]string{"usr/sbin/useradd": "#!/bin/sh\necho 'useradd: no room' >&2\nexit 1\n"})
	out := r.q(1, r.deploying(abc, "--accept-new")...)
	r.says(out, "c: installing: useradd: no room", "a: rolled back: nothing is left installed")
	for _, h := range []*sshHost{a, b, c} {
		h.pristine()
	}

	// An interrupt finds it at work, and so do those who come meanwhile.
	c.sh("printf '#!/bin/sh\\nuntil [ -e /run/go ]; do sleep 0.1; done\\n' >/usr/sbin/useradd")
	out, code := r.during("installed release", func(pid int) {
		for _, args := range [][]string{r.deploying(abc), r.ssh("destroy", []string{"b"}, "--yes")} {
			r.says(r.q(1, args...), "b: another `quorate ssh` command is changing this host; wait for it to finish")
		}
		must(t, syscall.Kill(-pid, syscall.SIGINT))
		c.sh("touch /run/go")
	}, r.deploying(abc)...)
	r.says(out, "interrupted", "rolled back: nothing is left installed")
	if code != 1 {
		t.Errorf("exit code %d", code)
	}
	for _, h := range []*sshHost{a, b, c} {
		h.pristine()
	}

	c.sh("rm /usr/sbin/useradd; cp " + filepath.Join("/proc/1/root", realUseradd(t)) + " /usr/sbin/useradd; touch /run/fake/refuses")
	out = r.q(1, r.deploying(abc)...)
	r.says(out, "c: starting: Job for quorate.service failed.", "rolled back: nothing is left installed")
	for _, h := range []*sshHost{a, b, c} {
		if got := h.sh("ls -d /opt/quorate /etc/systemd/system/quorate.service /usr/local/bin/quorate 2>/dev/null; pgrep -f '^/opt/quorate'; true"); got != "" {
			t.Errorf("%s: left: %s", h.name, got)
		}
	}

	c.sh("rm /run/fake/refuses")
	r.says(r.q(0, r.deploying(abc)...), "voters 3/3 healthy")
}

func realUseradd(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile("/usr/sbin/useradd")
	must(t, err)
	path := filepath.Join(t.TempDir(), "useradd")
	must(t, os.WriteFile(path, data, 0o755))
	return path
}

// TestSSHLostHost: a host goes while it is being installed; the others get
// nothing to keep.
func TestSSHLostHost(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a := r.boot("a", 11, nil)
	b := r.boot("b", 12, map[string]string{"usr/sbin/useradd": "#!/bin/sh\nsleep 60\n"})
	out, code := r.during("installed release", func(int) { _ = b.init.Process.Kill() }, r.deploying([]string{"a", "b"}, "--size", "2", "--accept-new")...)
	r.says(out, "b: installing: the connection was lost", "a: rolled back: nothing is left installed", "b: ROLLBACK FAILED, inspect the host")
	if code != 1 {
		t.Errorf("exit code %d", code)
	}
	a.pristine()
}
