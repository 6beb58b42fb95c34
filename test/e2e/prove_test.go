//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/control"
)

// TestProof: a follower restores what is stored and compares it with the living
// cluster; a flipped bit is found, told, and made good by a new full snapshot. What is
// damaged before the newest snapshot is found, too, and told.
func TestProof(t *testing.T) {
	t.Parallel()
	r := newRig(t, append(keyFlags(t), "--backup-verify-interval", "10s")...)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(40*time.Second, "a", "b", "c")
	client := r.client("a", "b", "c")
	for i := range 30 {
		r.put(client, fmt.Sprint("k", i%7), fmt.Sprint("v", i))
	}
	r.backup(a)
	prover := "c"
	if r.leader("a", "b", "c").name == "c" {
		prover = "b"
	}
	h := r.nodes[prover]
	proofs := func(result string) string {
		return h.metric(fmt.Sprintf("quorate_backup_proofs_total{result=%q}", result))
	}
	r.eventually(90*time.Second, prover+" proves the backup", func() error {
		if proofs("good") == "" {
			return fmt.Errorf("good %q, uncompared %q, failed %q, damaged %q, no_room %q", proofs("good"), proofs("uncompared"), proofs("failed"), proofs("damaged"), proofs("no_room"))
		}
		return nil
	})
	if rev, age := h.metric("quorate_last_verified_restore_revision"), h.metric("quorate_last_verified_restore_age_seconds"); rev == "0" || age == "-1" {
		t.Errorf("revision %s, age %s", rev, age)
	}
	older := r.moreSegments(client, 3)
	r.backup(a)
	must(t, os.Truncate(older[1], 99))
	r.eventually(90*time.Second, prover+" finds a damaged segment before the newest snapshot", func() error {
		if found := h.metric(`quorate_backup_rereads_total{result="damaged"}`); found == "" || h.metric("quorate_backup_damaged") != "0" {
			return fmt.Errorf("found %q, damaged %q", found, h.metric("quorate_backup_damaged"))
		}
		return nil
	})
	if log := h.log(); !strings.Contains(log, "older snapshots or log segments are damaged") {
		t.Errorf("%s does not say so:\n%s", prover, log)
	}
	told := false // by another agent's status
	// found spoils something, and waits until that is found and made good.
	found := func(what string, spoil func()) {
		t.Helper()
		damaged := proofs("damaged")
		snapshots := func() int { return r.counted(agentPort, `quorate_backups_total{result="good"}`) }
		taken := snapshots()
		spoil()
		good := proofs("good")
		r.eventually(60*time.Second, prover+" finds "+what, func() error {
			if proofs("damaged") != damaged {
				return nil
			}
			// The agents take snapshots of their own. A restore from a later one does not need the damaged object.
			if now := snapshots(); now > taken && proofs("good") != good {
				taken = now
				spoil()
				good = proofs("good")
			}
			return fmt.Errorf("good %q, failed %q", proofs("good"), proofs("failed"))
		})
		if now := h.metric("quorate_backup_damaged"); now != "1" {
			t.Errorf("after %s quorate_backup_damaged is %s", what, now)
		}
		good = proofs("good")
		r.eventually(60*time.Second, "a new full snapshot is there, and proven, after "+what, func() error {
			if s, err := a.status(); err == nil && slices.Contains(s.Find("backup_damaged").Nodes, prover) && s.State == control.Degraded {
				told = true
			}
			if now := proofs("good"); now == good || h.metric("quorate_backup_damaged") != "0" {
				return fmt.Errorf("good %q, damaged %q", now, h.metric("quorate_backup_damaged"))
			}
			return nil
		})
	}
	found("a flipped bit", func() { r.flip(r.backup(a).Object) })
	found("a missing segment", func() {
		segments := r.moreSegments(client, 4)
		must(t, os.Remove(segments[len(segments)-2]))
	})
	found("a swapped segment", func() {
		segments := r.moreSegments(client, 4)
		last, err := os.ReadFile(segments[len(segments)-1]) // it stays, or the leader's agent may miss it first
		must(t, err)
		must(t, os.WriteFile(segments[len(segments)-2], last, 0o600))
	})
	if !told {
		t.Errorf("a never heard that %s has found damage", prover)
	}
	r.eventually(30*time.Second, "a hears that all is well", func() error {
		if s, err := a.status(); err != nil || s.Has("backup_damaged") {
			return fmt.Errorf("damaged: %q, %v", s.Find("backup_damaged").Nodes, err)
		}
		return nil
	})
	if log := h.log(); !strings.Contains(log, "restore test failed: the stored backups are damaged") || strings.Contains(log, "SECRET") {
		t.Errorf("%s does not say so, or tells a secret:\n%s", prover, log)
	}
	if _, err := os.Stat(filepath.Join(h.dataDir(), backup.ProofDir)); !os.IsNotExist(err) {
		r.eventually(30*time.Second, "the scratch directory goes", func() error {
			if _, err := os.Stat(filepath.Join(h.dataDir(), backup.ProofDir)); !os.IsNotExist(err) {
				return fmt.Errorf("it is there: %v", err)
			}
			return nil
		})
	}
}

// TestProofWithoutRoom: a proof that the disk has no room for is left out and counted,
// and is no damage; it is made once there is room.
func TestProofWithoutRoom(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1", "--backup-verify-interval", "10s")
	a := r.machine("a", 11)
	r.list("a")
	must(t, os.Mkdir(a.dataDir(), 0o700))
	mount(t, a.dataDir(), "550m")
	t.Cleanup(a.crash)
	a.start()
	r.voters(40*time.Second, "a")
	r.put(r.client("a"), "k", "v")
	r.backup(a)
	proofs := func(result string) string {
		return a.metric(fmt.Sprintf("quorate_backup_proofs_total{result=%q}", result))
	}
	r.eventually(60*time.Second, "a proof is left out", func() error {
		if proofs("no_room") == "" {
			return errors.New("none is counted")
		}
		return nil
	})
	if damaged := a.metric("quorate_backup_damaged"); damaged != "0" || proofs("good")+proofs("damaged")+proofs("failed") != "" {
		t.Errorf("good %q, damaged %q, failed %q, and the backup is damaged: %s", proofs("good"), proofs("damaged"), proofs("failed"), damaged)
	}
	r.eventually(30*time.Second, "status names it", func() error {
		s, err := a.status()
		if err == nil && !strings.Contains(s.Find("restore_test_failing").Reason, "must stay free for etcd") {
			err = fmt.Errorf("it says %q", s.Find("restore_test_failing").Reason)
		}
		return err
	})
	must(t, syscall.Mount("none", a.dataDir(), "tmpfs", syscall.MS_REMOUNT, "size=4g"))
	r.eventually(60*time.Second, "a proof with room", func() error {
		if proofs("good") == "" {
			return fmt.Errorf("no_room %s, failed %q", proofs("no_room"), proofs("failed"))
		}
		return nil
	})
}

// moreSegments writes until the newest chain of the log has that many more
// segments, and returns its files in order.
func (r *rig) moreSegments(c *clientv3.Client, n int) (files []string) {
	r.t.Helper()
	list := func() []string {
		all, err := filepath.Glob(r.object("log/0000000001/*/*.seg"))
		must(r.t, err)
		slices.Sort(all)
		return slices.DeleteFunc(all, func(f string) bool { return len(all) > 0 && filepath.Dir(f) != filepath.Dir(all[len(all)-1]) })
	}
	want := len(list()) + n
	r.eventually(60*time.Second, "the log grows", func() error {
		r.put(c, "more", time.Now().String())
		if files = list(); len(files) < want {
			return fmt.Errorf("%d segments of %d", len(files), want)
		}
		return nil
	})
	return files
}
