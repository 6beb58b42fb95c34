//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestDoctor: before an agent runs, a port that somebody holds is a no-go with
// his name; beside it, all is fit, the ports are ours, and the others are seen.
// It leaves nothing in the store.
func TestDoctor(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	ln, err := net.Listen("tcp", a.addr+":2379")
	must(t, err)
	defer ln.Close()
	if fit, checks, code := a.examine(); fit || code != 1 || checks["port 2379 (etcd's clients)"].Verdict != doctor.NoGo ||
		!strings.Contains(checks["port 2379 (etcd's clients)"].Say, "process "+strconv.Itoa(os.Getpid())) {
		t.Errorf("a port is held: fit %v, code %d, %v", fit, code, checks["port 2379 (etcd's clients)"])
	}
	ln.Close()
	_, checks, _ := a.examine()
	for name, want := range map[string]doctor.Verdict{"port 2379 (etcd's clients)": doctor.Go, "reach b": doctor.Warn, "store condition": doctor.Go, "store rights": doctor.Go} {
		if checks[name].Verdict != want {
			t.Errorf("before: %s: %v, want %s", name, checks[name], want)
		}
	}
	if fsync, room := checks["fsync"].Measured, checks["room"].Measured; !strings.Contains(fsync, "p99 ") || !strings.Contains(room, " free; the database uses 0 B of its 2.0 GiB quota") {
		t.Errorf("the disk: fsync %q, room %q", fsync, room)
	}
	startAll(a, b, c)
	r.voters(40*time.Second, "a", "b", "c")
	_, checks, _ = a.examine()
	for _, name := range []string{"configuration", "port 2378 (agents)", "port 2379 (etcd's clients)", "port 2380 (etcd's members)", "reach b", "path to c", "etcd versions", "clock", "store condition", "store rights"} {
		if checks[name].Verdict != doctor.Go && !(strings.HasPrefix(name, "reach") && checks[name].Verdict == doctor.Warn) {
			t.Errorf("beside it: %s: %v", name, checks[name])
		}
	}
	if m := checks["path to c"].Measured; !strings.HasPrefix(m, "MTU 6553") {
		t.Errorf("the path on loopback: %s", m)
	}
	other := filepath.Join(r.dir, "other.yaml") // no etcd takes connections there, and b's agent says that one runs
	must(t, os.WriteFile(other, fmt.Appendf(nil, "- {name: a, host: %s}\n- {name: b, host: %s, peer_port: 2999}\n", a.addr, b.addr), 0o600))
	if fit, checks, _ := a.examine("--peers", "file://"+other); fit || !strings.Contains(checks["etcd of b"].Measured, "port 2999 is unreachable") {
		t.Errorf("behind a firewall: fit %v, %v", fit, checks["etcd of b"])
	}
	if left, _ := filepath.Glob(filepath.Join(r.dir, "store", "test", "doctor", "*")); len(left) > 0 {
		t.Errorf("left in the store: %v", left)
	}
}

// TestDoctorTriesFlags: etcd checks most values only when it starts.
func TestDoctorTriesFlags(t *testing.T) {
	t.Parallel()
	a, _, _ := newRig(t).trio()
	for flag, want := range map[string]string{"--heartbeat-interval=5000": "election-timeout", "--auto-compaction-retention=banana": "banana", "--heartbeat-interval=50": ""} {
		if _, checks, _ := a.examine("--etcd-flags=" + flag); (checks["agent"].Verdict == doctor.Go) != (want == "") || !strings.Contains(checks["agent"].Say, want) {
			t.Errorf("%s: %v", flag, checks["agent"])
		}
	}
}

// TestLoginWithoutRoot: such an agent is let in, and can take no snapshot.
func TestLoginWithoutRoot(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	r := newRig(t, "--size", "1", "--etcd-user", "agent", "--etcd-password-file", file)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	c := r.client("a")
	_, err := c.UserAdd(t.Context(), "agent", secret)
	must(t, err)
	r.enableAuth(c)
	a.statusSays(`(?s)\[snapshots_failing\].*lacks the root role`)
	if fit, checks, _ := a.examine(); fit || !strings.Contains(checks["agent"].Say, "grant-role") {
		t.Errorf("doctor: %v", checks["agent"])
	}
	_, err = r.asRoot("a").UserGrantRole(t.Context(), "agent", "root")
	must(t, err)
	a.statusSays(`cluster test  healthy`)

	store := filepath.Join(r.dir, "store") // and an idle agent notices a store that fails
	must(t, os.Rename(store, store+".away"))
	must(t, os.WriteFile(store, nil, 0o600))
	a.statusSays(`\[store_failing\]`)
}

// TestDoctorVersions: a newcomer has the etcd that the cluster runs, and newer ones. It
// was told that it could not join, for the newest alone.
func TestDoctorVersions(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, b := r.machine("a", 11), r.machine("b", 12)
	r.list("a")
	a.start("--etcd", a.versions(etcdbin.V35))
	r.voters(60*time.Second, "a")
	r.eventually(60*time.Second, "a has checked its data for v2 content", func() error {
		report, err := a.report()
		if err == nil && report.V2 != "" {
			return errors.New(report.V2)
		}
		return err
	})
	r.list("a", "b")
	for _, c := range []struct {
		has     string
		verdict doctor.Verdict
		says    string
	}{
		{etcdbin.V37, doctor.NoGo, "a joining node needs the cluster's minor version or the next"},
		{etcdbin.V36, doctor.Warn, "two minor versions"},
		{etcdbin.V35, doctor.Go, ""},
	} {
		_, checks, _ := b.examine("--etcd", b.versions(c.has))
		if got := checks["etcd versions"]; got.Verdict != c.verdict || !strings.Contains(got.Say, c.says) {
			t.Errorf("with %s too: %v", c.has, got)
		}
	}
}
