//go:build integration && long

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestBackupOnlyVersions: each version's own tools restore an export that the built-in etcd has replayed.
func TestBackupOnlyVersions(t *testing.T) {
	t.Parallel()
	for _, version := range []string{etcdbin.V34, etcdbin.V35, etcdbin.V36, etcdbin.V37} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			a, b, c := r.trio()
			o := r.own(version, []*host{a, b, c})
			a.backUp()
			a.passesRestoreTest()
			b.backUp()
			ownersRestores(o, a)
			r.storeSays("good", "backup", "verify", "--deep")
		})
	}
}

func TestBackupOnlyUpgrade(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	o, c := r.own(etcdbin.V35, []*host{a}), r.client("a")
	a.backUp()
	for _, next := range []string{etcdbin.V36, etcdbin.V37} {
		r.putStored(c, "k", "by "+o.version)
		o.stopEtcd(a)
		o.version = next
		o.startEtcd(a)
		r.putStored(c, "k", "after "+o.version)
		r.storeSays(next, "backup", "list", "-o", "json")
	}
	a.showsStatus("", `"epoch": 1`)
	r.exportNewest()
}

func TestBackupOnlyNamesTheCause(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	a, wal := r.machine("a", 11), filepath.Join(r.dir, "wal")
	r.own(etcdbin.V37, []*host{a}, "--wal-dir", wal)
	a.backUp()
	a.showsStatus("not_backed_up", "separate WAL directory", wal, `"stored_sha256"`)
	must(t, os.Symlink(wal, filepath.Join(a.ownersDir(), "member", "wal")))
	a.showsStatus("")
	r.putStored(r.client("a"), "k", "linked")

	a.term()
	must(t, os.Chown(a.ownersDir(), 65534, 65534))
	a.way = []string{"setpriv", "--bounding-set", "-all"}
	a.backUp()
	a.showsStatus("not_backed_up", "permission denied")
	must(t, os.Chown(a.ownersDir(), 0, 0))
	a.showsStatus("")

	r.enableAuth(r.client("a"))
	a.showsStatus("not_backed_up", "--etcd-password-file")
	a.term()
	a.backUp(r.flags...)
	r.putStored(r.asRoot("a"), "k", "logged in")
	a.showsStatus("")

	rewind := []string{"rewind", "--prefix", "k", "--at", fmt.Sprint(r.putStored(r.asRoot("a"), "k", "good")), "--yes"}
	r.putStored(r.asRoot("a"), "k", "mistake")
	r.machine("x", 12).wantRefusal("permission denied", append(rewind, "--agent", a.addr)...)
	t.Log(a.command(rewind...))
	r.wantValue(r.asRoot("a"), "k", "good")
}

func TestBackupOnlyGap(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	r.own(etcdbin.V36, []*host{a}, "--max-wals", "1", "--snapshot-count", "10")
	c := r.client("a")
	a.backUp()
	a.showsStatus("")
	r.putStored(c, "k", "before")
	a.term()
	for range 160 {
		r.put(c, "large", strings.Repeat("x", 1<<20))
	}
	r.eventually(ownedPatience, "etcd deletes its first WAL file", func() error {
		if _, err := os.Stat(filepath.Join(a.ownersDir(), "member/wal/0000000000000000-0000000000000000.wal")); err == nil {
			return os.ErrExist
		}
		return nil
	})
	a.backUp()
	r.putStored(c, "k", "after")
	r.putStored(c, "k", "later") // the new snapshot may hold the other, and a gap ends at a segment
	a.showsStatus("", "has a gap")
	r.storeSays("has a gap", "journal")
}

// TestBackupOnlyMixed: two agents drop the flag. They neither compact nor replace the third member, even when its agent is down.
func TestBackupOnlyMixed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	o := r.own(etcdbin.V37, []*host{a, b, c})
	for _, h := range o.members {
		h.backUp()
	}
	for _, h := range []*host{a, b} {
		h.showsStatus("", c.url(2378))
		time.Sleep(2 * time.Second) // it records the members once a second
		h.term()
		h.run(append(h.ownFlags(), "--compaction-keep", "2s", "--size", "2"))
	}
	b.showsStatus("", a.url(2378))
	b.wantRefusal("someone else still runs c", "roll", "--yes")
	c.killAgent()
	o.stopEtcd(c)
	a.showsStatus("voters_unhealthy", "backup_only_members")
	time.Sleep(10 * time.Second) // longer than --dead-after
	r.putStored(r.client("a"), "k", "mixed")
	for _, h := range []*host{a, b} {
		h.wantOnlyRequests("Put", "Range", "Status", "MemberList", "HashKV", "Snapshot")
		h.term()
	}
}

// TestBackupOnlyStaleMount: the owner restores into a new directory, and the agent's container still sees the old one.
func TestBackupOnlyStaleMount(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, mount := r.machine("a", 11), t.TempDir()
	must(t, os.MkdirAll(a.ownersDir(), 0o700))
	o, c := r.own(etcdbin.V37, []*host{a}), r.client("a")
	a.way = []string{"unshare", "--mount", "sh", "-c", `mount --bind -o ro "$0" ` + mount + ` && exec "$@"`, a.ownersDir()}
	a.run(append(a.ownFlags(), "--backup-only", "--etcd-data-dir", mount, "--founding-wait", "5s"))
	for range 50 { // without the WAL, only the revision shows that etcd was restored
		r.put(c, "k", "earlier")
	}
	r.putStored(c, "k", "exported")
	file := r.exportNewest()
	for range 50 {
		r.put(c, "k", "undone")
	}
	r.putStored(c, "k", "last undone")
	o.stopEtcd(a)
	must(t, os.Rename(a.ownersDir(), a.ownersDir()+".old"))
	o.restore(file, o.token)
	a.showsStatus("not_backed_up", "does not hold the data", "history=1/0")
	for range 20 {
		r.put(c, "other", "new")
	}
	time.Sleep(3 * time.Second) // for the old WAL to be shipped, if it were
	r.storeSays("exported", "data", "get", "k")
}

// TestBackupOnlyTwins: on two machines, etcd's default peer URL gives the same cluster ID.
func TestBackupOnlyTwins(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.machine("a", 11), r.machine("b", 12)
	for _, h := range []*host{a, b} {
		r.own(etcdbin.V37, []*host{h}, "--initial-advertise-peer-urls", "http://localhost:2380", "--initial-cluster", h.name+"=http://localhost:2380")
		h.way = []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, "machine-" + h.name}
		h.backUp("--host", h.addr)
		a.showsStatus("")
	}
	b.showsStatus("not_backed_up", "the etcd on machine-a")
}
