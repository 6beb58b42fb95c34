//go:build integration

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestRecoverRefusesOrFollows: `recover` exits 0 only if something follows from it.
func TestRecoverRefusesOrFollows(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t)
	r.put(r.client("a"), "k", "v")
	r.does("pause", a.agentFlag(), "--for", "1h", "--reason", "investigating")
	wipeAll(b, c)
	a.says(30*time.Second, "recovery_paused")
	r.fails(1, "end it first, with `quorate resume --force`", "recover", a.agentFlag(), "--lost", "b,c", "--yes")
	r.does("resume", a.agentFlag())
	a.says(30*time.Second, "quorum_may_return")
	r.fails(1, "unresponsive members c: start them, or add them to --lost", "recover", a.agentFlag(), "--lost", "b", "--yes")
	if out := r.does("recover", a.agentFlag(), "--lost", "b,c", "--yes", "--wait"); !strings.Contains(out, "The cluster has quorum in epoch 2") {
		t.Error(out)
	}
	r.wantValue(r.client("a"), "k", "v")
}

// TestRestoredByHand follows etcd's own recovery guide, and then both ways out that the runbook gives.
func TestRestoredByHand(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	r.backup(a)
	r.put(r.client("a"), "k", "saved")
	snapshot, data, byHand := filepath.Join(r.dir, "snapshot.db"), filepath.Join(a.dataDir(), "etcd"), filepath.Join(r.dir, "by-hand")
	run := func(args ...string) {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	run(etcdbin.Etcdctl(t, etcdbin.V37), "--endpoints", a.url(2379), "snapshot", "save", snapshot)
	r.put(r.client("a"), "k", "later")
	r.awaitShipped(r.client("a"))
	a.term()
	must(t, os.RemoveAll(data))
	run(etcdbin.Etcdutl(t, etcdbin.V37), "snapshot", "restore", snapshot, "--data-dir", data, "--name", "a",
		"--initial-cluster", "a="+a.url(2380), "--initial-advertise-peer-urls", a.url(2380))
	a.start()
	a.says(20*time.Second, "data_restored_by_hand")
	r.fails(1, "restored by hand", "recover", a.agentFlag(), "--lost", "a", "--yes")

	must(t, os.Rename(data, byHand))
	r.voters(60*time.Second, "a")
	r.wantValue(r.client("a"), "k", "later")
	r.does("rewind", a.agentFlag(), "--at", "2", "--yes")
	r.wantValue(r.client("a"), "k", "saved")
	r.put(r.client("a"), "k", "rewound")
	a.term()

	must(t, os.RemoveAll(a.dataDir()))
	a.start("--cluster", "adopted", "--etcd-data-dir", byHand)
	defer a.term() // the rig does not find an etcd on another directory
	r.voters(60*time.Second, "a")
	r.wantValue(r.client("a"), "k", "saved")
}

// TestRewindPastPassword: the preview tries the agents' login on the target.
func TestRewindPastPassword(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	r := newRig(t, "--size", "1", "--etcd-user", "root", "--etcd-password-file", file)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	r.enableAuth(r.client("a"))
	r.eventually(20*time.Second, "a is ready with users", a.ready)
	root := r.asRoot("a")
	r.put(root, "k", "old")
	target := fmt.Sprint(r.backup(a).Revision)
	r.does("rewind", a.agentFlag(), "--at", target, "--dry-run")

	_, err := root.UserChangePassword(t.Context(), "root", "another")
	must(t, err)
	a.says(20*time.Second, "etcd_auth_denied")
	if _, checks, _ := a.examine(); !strings.Contains(checks["agent"].Say, "--etcd-password-file") {
		t.Errorf("doctor: %v", checks["agent"])
	}
	must(t, os.WriteFile(file, []byte("another"), 0o600))
	r.eventually(20*time.Second, "a is ready with the new password", a.ready)
	r.fails(1, `user "root" has another password`, "rewind", a.agentFlag(), "--at", target, "--yes")
	r.inEpoch(1, "a")

	if out := r.does("rewind", a.agentFlag(), "--at", target, "--yes", "--allow-lockout"); !strings.Contains(out, "LOCKED OUT") {
		t.Error(out)
	}
	a.says(30*time.Second, "etcd_auth_denied")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	r.voters(30*time.Second, "a")
	r.inEpoch(2, "a")
}
