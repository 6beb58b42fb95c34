package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// TestForm is the main job: three machines, one cluster.
func TestForm(t *testing.T) {
	t.Parallel()
	r := newProtectedRig(t)
	a, b, c := r.trio()
	for _, h := range []*host{a, b, c} {
		h.start()
	}
	took := r.voters(30*time.Second, "a", "b", "c")
	t.Logf("three voters after %s", took.Round(time.Millisecond))
	r.put(r.client("a", "b", "c"), "hello", "world")
	r.wantValue(r.client("c"), "hello", "world")
	r.eventually(10*time.Second, "b's status is healthy", func() error { // the keeper's word comes a moment later
		if out, _, code := r.quorate("status", "--agent", b.addr+":2378"); code != 0 {
			return fmt.Errorf("exit code %d\n%s", code, out)
		}
		return nil
	})
}

// TestReplace: a machine is gone and another one comes: by its state, and by
// leaving the file.
func TestReplace(t *testing.T) {
	t.Parallel()
	r, a, _, c := formedProtected(t)
	d := r.machine("d", 14)
	client := r.client("a", "b", "d")
	watch := r.watchMembers(client)

	c.crash()
	d.start()
	d.says(20*time.Second, "not_discovered")
	r.writePeers(r.entries("a", "b", "c=terminated", "d"))
	r.voters(60*time.Second, "a", "b", "d")
	r.wantNames(10*time.Second, client, "a", "b", "d")
	if got := watch.of(d); got != "learner voter" {
		t.Errorf("d has been %q, want a learner and then a voter", got)
	}

	a.crash() // and now by leaving the file
	e := r.machine("e", 15)
	r.list("b", "d", "e")
	e.start()
	client = r.client("b", "d", "e")
	r.voters(60*time.Second, "b", "d", "e")
	r.wantNames(10*time.Second, client, "b", "d", "e")
	r.onlyEpochOne()
	// One whose end nobody has seen yet is asked to stop first: that is its entry.
	if journal := r.journal(); !regexp.MustCompile(`(?s): (remove member|drain) c\n.*: (remove member|drain) a\n`).MatchString(journal) {
		t.Errorf("the journal lacks a removal:\n%s", journal)
	}
}

// TestRoll restarts three members under a load: once as it should be, and once
// with the command that ordered it and the keeper's agent killed on the way.
func TestRoll(t *testing.T) {
	t.Parallel()
	r, a, b, c := formedProtected(t)
	names := []string{"a", "b", "c"}
	client := r.client(names...)
	r.put(client, "k", "v")
	writes := r.load(client, "w", 500*time.Millisecond)
	pids := watchPIDs(t, a, b, c)

	began := time.Now()
	out, code := a.roll("roll", "--reason", "a test").end()
	if took := time.Since(began); code != 0 || !strings.Contains(out, "ordered as roll 1;") || !strings.Contains(out, "roll 1 done in") {
		t.Errorf("exit code %d after %s:\n%s", code, took, out)
	}
	t.Logf("three members rolled in %s:\n%s", time.Since(began).Round(100*time.Millisecond), out)
	if got := pids.generations(); got != "a2 b2 c2" {
		t.Errorf("etcds so far: %s, want two of each", got)
	}

	r.voters(20*time.Second, names...)
	order := b.roll("roll")
	must(t, order.cmd.Process.Kill())
	keeper, others := r.led(names...)
	old := []int{others[0].etcdPID(), others[1].etcdPID()}
	r.eventually(time.Minute, "the first has restarted", func() error {
		if now := []int{others[0].etcdPID(), others[1].etcdPID()}; now[0] == old[0] && now[1] == old[1] || now[0]*now[1] == 0 {
			return fmt.Errorf("%v", now)
		}
		return nil
	})
	keeper.killAgent()
	keeper.start()
	if second := r.rollIs(time.Minute, cluster.RollDone, names...); second.Ordinal() != 2 || !strings.Contains(strings.Join(order.said, "\n"), "ordered as roll 2;") {
		t.Errorf("the second roll has ended as roll %d: %s", second.Ordinal(), order.said)
	}
	r.voters(20*time.Second, names...)
	if got := pids.generations(); got != "a3 b3 c3" {
		t.Errorf("etcds so far: %s, want three of each", got)
	}

	writes.end()
	t.Logf("worst pause %s, %d of %d writes failed", writes.worst.Round(time.Millisecond), writes.tries-len(writes.acked), writes.tries)
	r.wantAcked(client, writes, "w")
	if pids.together != "" {
		t.Errorf("%s were down at once", pids.together)
	}
}

// TestTotalLoss: every machine and every disk is gone, the store is left. The
// same machines come back, empty, and found epoch 2 from the newest good backup
// and the log behind it. Each reads the snapshot once.
func TestTotalLoss(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	r.protect()
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(30*time.Second, "a", "b", "c")
	r.enableAuth(r.client("a"))
	root := r.asRoot("a", "b", "c")
	ctx := t.Context()
	lease, err := root.Grant(ctx, 3600)
	must(t, err)
	_, err = root.Put(ctx, "leased", "1", clientv3.WithLease(lease.ID))
	must(t, err)
	r.put(root, "kept", "yes")
	// Quorate itself goes on with authentication enabled.
	r.voters(20*time.Second, "a", "b", "c")
	good := r.backup(a)
	r.put(root, "first", "of the chain that begins on it")
	r.awaitShipped(root)
	r.put(root, "later", "only in the damaged backup, and in the log")
	damaged := r.backup(b)
	if damaged.Revision <= good.Revision {
		t.Fatalf("revision %d after %d", damaged.Revision, good.Revision)
	}
	beforeLast := time.Now()
	last, err := root.Put(ctx, "unsaved", "in no backup, and in the log")
	must(t, err)
	damage(t, r.object(damaged.Object))
	r.awaitShipped(root)

	wipeAll(a, b, c)
	lost := time.Now()
	startAll(a, b, c)
	took := r.voters(60*time.Second, "a", "b", "c")
	t.Logf("restored after %s", took.Round(time.Millisecond))

	charter := r.inEpoch(2, "a", "b", "c")
	if charter.Seed.Kind != cluster.SeedBackup || charter.Seed.Backup != good.Key || charter.Seed.Log.Index == 0 || len(charter.Founders) != 3 {
		t.Errorf("charter %+v", charter)
	}
	var said []string
	for _, h := range []*host{a, b, c} {
		if !strings.Contains(h.log(), "restoring the backup") {
			t.Errorf("%s did not restore the seed itself", h.name)
		}
		// Before the charter, to know that it is good, or after it: somebody else did.
		verified := strings.Count(h.log(), `verifying a backup" backup=`+good.Key)
		if read := verified + strings.Count(h.log(), "unpacked=false"); read != 1 {
			t.Errorf("%s has read the snapshot %d times", h.name, read)
		}
		if left, _ := filepath.Glob(filepath.Join(h.dataDir(), "unpacked-*")); len(left) > 0 {
			t.Errorf("%s has left %v", h.name, left)
		}
		if strings.Contains(h.log(), "skipping an unusable backup") && strings.Contains(h.log(), damaged.Key) {
			said = append(said, h.name)
		}
	}
	if len(said) == 0 {
		t.Errorf("nobody said that %s is damaged", damaged.Key)
	}
	b.wantRestoredAsOf(beforeLast, lost, last.Header.Revision)
	r.wantRestored(r.asRoot("a", "b", "c"), lease.ID, last.Header.Revision)
	if _, err := r.client("a").Get(ctx, "kept"); !errors.Is(err, rpctypes.ErrPermissionDenied) { // its certificate names no user
		t.Errorf("authentication is off: %v", err)
	}
}

// wantRestoredAsOf checks the moment that status names. The last write, of that revision, was made between from and to.
func (h *host) wantRestoredAsOf(from, to time.Time, revision int64) {
	t := h.r.t
	t.Helper()
	said := h.statusSays(`(?m)^restored from the store as of (\S+) \(revision (\d+) or later\)$`)
	out, _, _ := h.r.quorate("status", h.agentFlag(), "-o", "json")
	got := parsed[control.Status](t, out).Restored
	t.Logf("%s; the last write made revision %d", said[0], revision)
	if got.At.Before(from) || got.At.After(to) || said[1] != got.At.Format(time.RFC3339) {
		t.Errorf("status says %s, and %s in JSON; want a time from %s to %s", said[1], got.At, from, to)
	}
	if got.Revision < revision-1 || got.Revision > revision || said[2] != fmt.Sprint(got.Revision) { // the log records a lower bound
		t.Errorf("status says revision %s, and %d in JSON; want %d", said[2], got.Revision, revision)
	}
}

// wantRestored looks at the data of epoch 2 as its clients do.
func (r *rig) wantRestored(c *clientv3.Client, lease clientv3.LeaseID, last int64) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r.wantValue(c, "kept", "yes")
	r.wantValue(c, "leased", "1")
	r.wantValue(c, "later", "only in the damaged backup, and in the log")
	r.wantValue(c, "unsaved", "in no backup, and in the log")
	ttl, err := c.TimeToLive(ctx, lease, clientv3.WithAttachedKeys())
	must(r.t, err)
	if ttl.TTL <= 0 || len(ttl.Keys) != 1 {
		r.t.Errorf("the lease or its key is lost: %+v", ttl)
	}
	put, err := c.Put(ctx, "next", "1")
	must(r.t, err)
	if put.Header.Revision <= last {
		r.t.Errorf("two clusters share revisions: %d after %d: a client of the old epoch would see time run backwards", put.Header.Revision, last)
	}
	resp, said := <-c.Watch(ctx, "kept", clientv3.WithRev(last))
	for said && resp.Err() != nil && strings.Contains(resp.Err().Error(), "invalid auth token") { // a member that is a moment behind
		resp, said = <-c.Watch(ctx, "kept", clientv3.WithRev(last))
	}
	if err := resp.Err(); !said || !errors.Is(err, rpctypes.ErrCompacted) {
		r.t.Errorf("a watch from before says %v", err)
	}
}
