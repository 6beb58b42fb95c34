//go:build integration

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestDiskFaults is the matrix of disk faults and members hit. No cell may lose a write that
// a disk or the store still holds in the current history.
func TestDiskFaults(t *testing.T) {
	t.Parallel()
	faults := map[string]func(t *testing.T, size, hit int){"db": damagedDatabase, "wal": damagedWAL, "snap": damagedSnapFile, "revert": reverted, "clone": cloned}
	for fault, run := range faults {
		for scope, n := range map[string]struct{ size, hit int }{"one": {3, 1}, "majority": {3, 2}, "all": {3, 3}, "single": {1, 1}} {
			t.Run(fault+"/"+scope, func(t *testing.T) {
				t.Parallel()
				run(t, n.size, n.hit)
			})
		}
	}
}

// damagedCluster writes 30 keys after the backup, and restarts some members on damaged files.
// Its discovery provider is a static list, which proves no loss.
func damagedCluster(t *testing.T, size, hit int, pattern string, change func([]byte)) (*rig, []*host, []string) {
	r := newRig(t, "--etcd-flags=--snapshot-count=10", "--dead-after", "1h")
	for i, name := range abc[:size] {
		r.peers += fmt.Sprintf(",%s=%s.%d", name, r.net, 11+i)
	}
	r.peers = r.peers[1:]
	hosts, names := r.backedUp(size)
	client := r.client(names...)
	r.writeMany(client, "b/", 30)
	r.awaitShipped(client)
	stopAll(hosts[:hit]...)
	for _, h := range hosts[:hit] {
		h.spoil(pattern, change)
	}
	startAll(hosts[:hit]...)
	return r, hosts, names
}

// wantHealed expects all keys, the damaged data in quarantine, and a new epoch only if the quorum was lost.
func (r *rig) wantHealed(hosts []*host, names []string, hit int) {
	r.t.Helper()
	r.t.Logf("healed after %s", r.voters(45*time.Second, names...))
	r.wantABC(names, 10, 30, 0)
	for i, h := range hosts {
		if got := h.quarantined(); len(got) == 1 != (i < hit) {
			r.t.Errorf("%s has quarantined %v", h.name, got)
		}
	}
	if 2*hit < len(hosts) {
		r.onlyEpochOne()
	}
	if journal := r.journal(); !strings.Contains(journal, "quarantine the data as damaged") {
		r.t.Errorf("the journal lacks the quarantine:\n%s", journal)
	}
}

func damagedDatabase(t *testing.T, size, hit int) {
	r, hosts, names := damagedCluster(t, size, hit, "snap/db", func(db []byte) { clear(db[2*os.Getpagesize():]) })
	r.wantHealed(hosts, names, hit)
}

// A bad WAL hides how far the disk's writes went, so without a quorum an operator decides.
func damagedWAL(t *testing.T, size, hit int) {
	r, hosts, names := damagedCluster(t, size, hit, "wal/*.wal", func(wal []byte) { wal[bytes.Index(wal, []byte("b/010"))] ^= 1 })
	if 2*hit > size {
		command := hosts[0].statusSays("(?s)last backup.*`quorate (recover --lost " + strings.Join(names[:hit], ",") + ") --agent=\\S+` [^\n]*lose")[1]
		r.onlyEpochOne()
		r.does(append(strings.Fields(command), "--yes", hosts[0].agentFlag())...)
	}
	r.wantHealed(hosts, names, hit)
}

// etcd copes with bad snap files while its WAL is complete, and nothing may be quarantined for them.
func damagedSnapFile(t *testing.T, size, hit int) {
	r, hosts, names := damagedCluster(t, size, hit, "snap/*.snap", func(snap []byte) { snap[len(snap)/2] ^= 1 })
	r.voters(45*time.Second, names...)
	r.wantABC(names, 10, 30, 0)
	r.onlyEpochOne()
	if got := hosts[0].quarantined(); len(got) > 0 {
		t.Errorf("quarantined %v", got)
	}
}

// aheadOfSavedDisks saves all disks and then ships 30 keys b/… that the saved disks lack.
func (r *rig) aheadOfSavedDisks(size int, keys ...string) ([]*host, []string) {
	hosts, names := r.backedUp(size)
	stopAll(hosts...)
	for _, h := range hosts {
		h.saveDisk()
	}
	startAll(hosts...)
	r.voters(40*time.Second, names...)
	client := r.client(names...)
	r.writeMany(client, "b/", 30)
	r.awaitShipped(client, keys...)
	return hosts, names
}

func revertAll(hosts ...*host) {
	stopAll(hosts...)
	for _, h := range hosts {
		h.revertDisk()
	}
	startAll(hosts...)
}

func reverted(t *testing.T, size, hit int) {
	keys := keyFlags(t)
	r := newRig(t, keys...)
	hosts, names := r.aheadOfSavedDisks(size, keys...)
	switch hit {
	case size:
		revertAll(hosts...)
		r.wantNewEpoch(hosts, names, keys)
		return
	case 1: // the leader remembers what this follower has acknowledged
		_, followers := r.led(names...)
		revertAll(followers[0])
	default: // the only disk with the writes comes back last
		hosts[2].crash()
		revertAll(hosts[:2]...)
		hosts[0].statusSays("an unresponsive member may have them.*recover --lost c")
		hosts[2].start()
	}
	r.voters(45*time.Second, names...)
	r.wantABC(names, 10, 30, 0)
	r.onlyEpochOne()
	hosts[0].wantMetric("quorate_backup_history", "0")
}

// wantNewEpoch resumes a watch, writes past the abandoned history's end and loses every disk.
func (r *rig) wantNewEpoch(hosts []*host, names, keys []string) {
	r.voters(40*time.Second, names...)
	r.inEpoch(2, names...)
	client := r.client(names...)
	r.writeMany(client, "c/", 10)
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	const unseen = 42 // the first revision after the 40 writes
	if got := <-client.Watch(ctx, "c/", clientv3.WithPrefix(), clientv3.WithRev(unseen)); got.CompactRevision == 0 {
		r.t.Errorf("a watcher is not told to list again: %+v", got)
	}
	hosts[0].statusSays("(?s)writes_lost.*--at history=1/0")
	for _, n := range []int{10, 50} {
		r.writeMany(client, "c/", n)
		r.awaitShipped(client, keys...)
		if got := r.exportedKeys(keys...); got != int64(10+n) {
			r.t.Errorf("the store holds %d keys, want %d", got, 10+n)
		}
	}
	r.does(append([]string{"backup", "prune", "--yes", "--backup-window=0", "--keep-last=1"}, r.storeFlags(keys)...)...)
	for at, want := range map[string]int64{"history=1/0": 40, "history=1/0@16": 15} {
		if got := r.exportedKeys(append([]string{"--at", at}, keys...)...); got != want {
			r.t.Errorf("%s has %d keys, want %d", at, got, want)
		}
	}
	r.does(append([]string{"backup", "verify", "--all"}, r.storeFlags(keys)...)...)
	wipeAll(hosts...)
	startAll(hosts...)
	r.voters(60*time.Second, names...)
	r.wantABC(names, 10, 0, 50)
}

// Every disk is reverted, but c's to a later moment. The next epoch must start from that one.
func TestRevertToDifferentMoments(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.aheadOfSavedDisks(3)
	c := hosts[2]
	r.wantABC(names, 10, 30, 0)
	stopAll(c)
	c.saveDisk()
	c.start()
	r.voters(40*time.Second, names...)
	client := r.client(names...)
	r.writeMany(client, "c/", 5)
	r.awaitShipped(client)
	stopAll(c)
	c.revertDisk()
	revertAll(hosts[:2]...)
	hosts[0].statusSays("recover --lost c")
	c.start()
	r.voters(60*time.Second, names...)
	r.wantABC(names, 10, 30, 0)
	r.inEpoch(2, names...)
}

// A member that was down while the others were reverted holds the abandoned history.
func TestMemberOfAbandonedHistory(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.aheadOfSavedDisks(3)
	hosts[2].crash()
	revertAll(hosts[:2]...)
	hosts[0].statusSays("recover --lost c")
	r.does("recover", "--lost", "c", "--yes", hosts[0].agentFlag())
	r.serving(45*time.Second, "a", "b")
	hosts[0].statusSays("--at history=1/0")
	r.writeMany(r.client("a"), "c/", 50)
	hosts[2].start()
	r.voters(45*time.Second, names...)
	r.wantABC(names, 10, 0, 50)
	hosts[0].statusSays("(?s)writes_lost.*the old data directory \\S+ on c holds revisions")
}

// Without log shipping, the abandoned history's snapshot has the higher revision.
func TestRevertWithSnapshotsOnly(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--backup-delta=false")
	hosts, names := r.backedUp(1)
	a := hosts[0]
	a.saveDisk()
	r.writeMany(r.client("a"), "b/", 30)
	r.backup(a)
	stopAll(a)
	a.revertDisk()
	r.startUnchecked(a)
	a.says(40*time.Second, "steady_state") // it refuses a backup until it has read the ledger
	r.voters(40*time.Second, names...)
	r.writeMany(r.client("a"), "c/", 5)
	if b := r.backup(a); b.History != 1 || r.exportedKeys() != 15 {
		t.Errorf("history %d, %d keys", b.History, r.exportedKeys())
	}
}

func cloned(t *testing.T, size, hit int) {
	r := newRig(t)
	hosts, names := r.backedUp(size)
	before := r.members(r.client(names...))
	var clones []*host
	for i, h := range hosts[:hit] {
		clone := r.machine(h.name+"2", 21+i)
		copyDisk(t, clone.dataDir(), h.dataDir())
		clones = append(clones, clone)
	}
	clones[0].start("--name", "a") // its configuration is copied too
	startAll(clones[1:]...)
	for i, clone := range clones {
		clone.says(20*time.Second, "is a clone of another member's disk, so etcd is not started (the original is at "+hosts[i].url(2380)+". To join")
	}
	hosts[0].statusSays(`(?s)degraded \[disk_clone\].* is a copy of another member's disk`)
	hosts[0].crash()
	clones[0].neverStartedEtcd()
	clones[0].killAgent()
	clones[0].start("--name", "a")
	clones[0].stays(10, "it does not take the original's place", because("is a clone"))
	hosts[0].start()
	r.voters(40*time.Second, names...)
	r.wantABC(names, 10, 0, 0)
	if after := r.members(r.client(names...)); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("the members were %v and are %v", before, after)
	}
	for _, clone := range clones {
		clone.neverStartedEtcd()
	}
}

func (h *host) neverStartedEtcd() {
	h.r.t.Helper()
	if h.counted(agentPort, etcdStarts) > 0 {
		h.r.t.Errorf("%s started etcd", h.name)
	}
}

// Exits that the data did not cause show their error and quarantine nothing.
func TestExitWithoutDamage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.backedUp(1)
	a := hosts[0]
	a.term()
	busy, err := net.Listen("tcp", a.addr+":2390")
	must(t, err)
	defer busy.Close()
	for flag, want := range map[string]string{"--listen-metrics-urls=" + a.url(2390): "address already in use", "--heartbeat-interval=900": "election-timeout"} {
		script := filepath.Join(t.TempDir(), "etcd")
		must(t, os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\nexec '%s' etcd \"$@\" %s\n", program, flag), 0o700))
		a.start("--etcd", script)
		a.statusSays("(etcd exited on a:|etcd on a from serving:)\\s+exit status.*" + want + ".*" + regexp.QuoteMeta(filepath.Join(a.dataDir(), "etcd.log")))
		r.eventually(20*time.Second, "etcd is tried a third time", func() error {
			if rep, err := a.report(); err != nil || rep.Etcd.Restarts < 3 {
				return errors.Join(err, errors.New(rep.Reason))
			}
			return nil
		})
		a.term()
	}
	a.start()
	r.voters(40*time.Second, names...)
	r.onlyEpochOne()
}

// TestKindsOfDamage spoils one follower after another in different ways.
func TestKindsOfDamage(t *testing.T) {
	t.Parallel()
	r := newProtectedRig(t, "--etcd-flags=--snapshot-count=10")
	_, names := r.backedUp(3)
	file := func(h *host, name string) string { return filepath.Join(h.dataDir(), "etcd", "member", name) }
	for _, c := range []struct {
		name  string
		spoil func(*host)
	}{
		{"no database", func(h *host) { must(t, os.Remove(file(h, "snap/db"))) }},
		{"an empty database", func(h *host) { must(t, os.Truncate(file(h, "snap/db"), 0)) }},
		{"a truncated database", func(h *host) { must(t, os.Truncate(file(h, "snap/db"), 9000)) }},
		{"zeroed meta pages", func(h *host) { h.spoil("snap/db", func(db []byte) { clear(db[:2*os.Getpagesize()]) }) }},
		{"no WAL", func(h *host) { must(t, os.RemoveAll(file(h, "wal"))) }},
		{"a zeroed WAL sector", func(h *host) { h.spoil("wal/*.wal", func(wal []byte) { clear(wal[1024:1536]) }) }},
		{"bad snap files", func(h *host) { h.spoil("snap/*.snap", func(snap []byte) { clear(snap) }) }},
	} {
		r.writeMany(r.client(names...), "b/", 30)
		_, followers := r.led(names...)
		h := followers[0]
		h.term()
		c.spoil(h)
		h.start()
		t.Logf("%s: healed after %s", c.name, r.voters(45*time.Second, names...))
		r.wantABC(names, 10, 30, 0)
	}
	r.onlyEpochOne()
}
