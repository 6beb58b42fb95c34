//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// This file checks that a restore ends with the same etcd, only earlier.

// wantLoginAsked waits until etcd turns away a client without a login.
func (r *rig) wantLoginAsked(name string) {
	r.t.Helper()
	c := r.client(name)
	r.eventually(ownedPatience, "etcd asks for a login", func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), ownedPatience)
		defer cancel()
		if _, err := c.Put(ctx, "open", "to everyone"); !errors.Is(err, rpctypes.ErrUserEmpty) {
			return fmt.Errorf("a write without a login: %v", err)
		}
		return nil
	})
}

// TestInPlaceKeepsLogins: the owner enables authentication, and later changes an application's password.
func TestInPlaceKeepsLogins(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, file := r.machine("a", 11), filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	o := r.own(etcdbin.V36, []*host{a})
	a.backUp("--etcd-user", "root", "--etcd-password-file", file)
	open := fmt.Sprint(r.putStored(r.client("a"), "k", "open"))
	r.put(r.client("a"), "k", "still open")
	r.enableAuth(r.client("a"))
	root := r.asRoot("a")
	_, err := root.UserAdd(t.Context(), "app", "leaked")
	must(t, err)
	leaked := fmt.Sprint(r.putStored(root, "k", "leaked"))
	r.put(root, "k", "still leaked")
	_, err = root.UserChangePassword(t.Context(), "app", "new")
	must(t, err)
	good := fmt.Sprint(r.putStored(root, "k", "good"))
	r.putStored(root, "k", "spoilt")
	o.stopEtcd(a)

	a.wantRefusal("authentication is off", "restore", "--in-place", "--yes", "--at", open)
	a.wantRefusal(`user "app"`, "restore", "--in-place", "--yes", "--at", leaked)
	a.term()
	must(t, os.RemoveAll(a.ownersDir())) // now only the store shows what the users were
	a.wantRefusal(`user "app"`, "restore", "--in-place", "--yes", "--at", leaked)
	a.wantRefusal("authentication is off", "restore", "--in-place", "--yes", "--at", open)
	must(t, os.WriteFile(file, []byte("another"), 0o600))
	a.wantRefusal(`user "root" has another password`, "restore", "--in-place", "--yes", "--at", good)
	must(t, os.WriteFile(file, []byte(secret), 0o600))

	a.restoreInPlace("--at", good)
	o.startEtcd(a)
	r.wantLoginAsked("a")
	root = r.asRoot("a")
	r.wantValue(root, "k", "good")
	r.put(root, "k", "after")

	o.stopEtcd(a)
	if out := a.restoreInPlace("--at", open, "--allow-old-auth"); !strings.Contains(out, "authentication is off") {
		t.Errorf("no warning: %s", out)
	}
	o.startEtcd(a)
	r.wantValue(r.client("a"), "k", "open")
}

// TestRewindKeepsLogins: a rewind has the same rule.
func TestRewindKeepsLogins(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	r := newRig(t, "--size", "1", "--etcd-user", "root", "--etcd-password-file", file)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(ownedPatience, "a")
	r.backup(a)
	open := fmt.Sprint(r.putStored(r.client("a"), "k", "open"))
	r.put(r.client("a"), "k", "still open")
	r.enableAuth(r.client("a"))
	r.eventually(ownedPatience, "a is ready with users", a.ready)
	r.putStored(r.asRoot("a"), "k", "protected")

	r.fails(1, "authentication is off", "rewind", a.agentFlag(), "--at", open, "--yes")
	r.wantLoginAsked("a")
	r.does("rewind", a.agentFlag(), "--at", open, "--yes", "--allow-old-auth")
	r.wantValue(r.client("a"), "k", "open")
}

// TestInPlaceUnusedDirectory: etcd has moved to another directory, and the agent still has the old one.
func TestInPlaceUnusedDirectory(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, moved := r.machine("a", 11), filepath.Join(t.TempDir(), "moved")
	o, c := r.own(etcdbin.V36, []*host{a}), r.client("a")
	a.backUp()
	good := fmt.Sprint(r.putStored(c, "k", "good"))
	r.putStored(c, "k", "spoilt")
	o.stopEtcd(a)
	must(t, os.CopyFS(moved, os.DirFS(a.ownersDir())))
	o.more = []string{"--data-dir", moved}
	o.startEtcd(a)
	r.eventually(ownedPatience, "the agent notices", func() error {
		if out, _ := a.command("restore", "--in-place", "--dry-run", "--at", good); !strings.Contains(out, "etcd does not use") {
			return errors.New(out)
		}
		return nil
	})
	o.stopEtcd(a)
	a.term()
	a.wantRefusal("etcd does not use", "restore", "--in-place", "--yes", "--at", good)
	a.wantRefusal("etcd does not use", "restore", "--to", a.ownersDir(), "--yes", "--at", good)
	if out := a.restoreInPlace("--at", good, "--to", moved); strings.Contains(out, "omit --to") {
		t.Errorf("the restore advises the unused directory: %s", out)
	}
	o.startEtcd(a)
	r.wantValue(c, "k", "good")
	r.put(c, "k", "after")

	o.stopEtcd(a) // it returns to the first directory, and no agent sees that
	o.more = nil
	o.startEtcd(a)
	r.put(c, "k", "back")
	o.stopEtcd(a)
	a.restoreInPlace("--at", good)
	o.startEtcd(a)
	r.wantValue(c, "k", "good")
}

// TestInPlaceForcedFlag: a cluster has grown from a member that still has --force-new-cluster.
func TestInPlaceForcedFlag(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.machine("a", 11), r.machine("b", 12)
	o, c := r.own(etcdbin.V36, []*host{a}, "--force-new-cluster"), r.client("a")
	a.backUp()
	r.putStored(c, "k", "alone")
	if out, _ := a.command("status"); strings.Contains(out, "force-new-cluster") {
		t.Errorf("the flag does one member no harm: %s", out)
	}
	_, err := c.MemberAdd(t.Context(), []string{b.url(2380)})
	must(t, err)
	o.members, o.more = []*host{a, b}, []string{"--initial-cluster-state=existing"}
	o.startEtcd(b)
	good := fmt.Sprint(r.putStored(c, "k", "good"))
	r.eventually(ownedPatience, "status names the flag", func() error {
		if out, _ := a.command("status"); !strings.Contains(out, "--force-new-cluster") {
			return errors.New(out)
		}
		return nil
	})
	a.showsStatus("", `"healthy_voters": 2`)
	o.stopEtcd(a, b)

	said := a.restoreInPlace("--at", good, "--initial-cluster", "a="+a.url(2380)+",b="+b.url(2380))
	if strings.Count(said, "--force-new-cluster") != 2 {
		t.Errorf("the preview and the result must each name the flag: %s", said)
	}
	b.paste(strings.ReplaceAll(r.printed(said, "on b:")[0], a.ownersDir(), b.ownersDir()))
	o.startEtcd(a, b)
	o.servesAndIsBackedUp("k", "good")
}

// TestEveryWayOut: the backup has a NOSPACE alarm, and is from before an earlier restore. Each way out of the
// store gives an etcd that takes writes and ends old watches. With --exact, it is as it was.
func TestEveryWayOut(t *testing.T) {
	t.Parallel()
	for _, version := range []string{etcdbin.V34, etcdbin.V37} {
		t.Run(version, func(t *testing.T) { everyWayOut(t, version) })
	}
}

func everyWayOut(t *testing.T, version string) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	o, c := r.own(version, []*host{a}, "--quota-backend-bytes=4000000"), r.client("a")
	a.backUp()
	first := r.putStored(c, "k", "good")
	r.put(c, "gone", "soon")
	r.fillToAlarm(c, func(int) string { return "big" })
	deleted, err := c.Delete(t.Context(), "gone")
	must(t, err)
	r.storeSays("delete", "data", "log", "--prefix", "gone")
	o.stopEtcd(a)
	a.restoreInPlace()
	o.startEtcd(a)
	seen := r.putStored(c, "k", "spoilt")
	a.term()

	from := []string{"--store", r.store, "--cluster", "test", "--at", "history=1/0"}
	ways := map[string]func(flags ...string){
		"export": func(flags ...string) {
			file := filepath.Join(t.TempDir(), "snapshot.db")
			r.does(append([]string{"backup", "export", file}, flags...)...)
			o.restore(file, "exported")
		},
		"to": func(flags ...string) {
			o.stopEtcd(a)
			must(t, os.RemoveAll(a.ownersDir()))
			r.does(append([]string{"restore", "--to", a.ownersDir(), "--initial-cluster", "a=" + a.url(2380)}, flags...)...)
			o.startEtcd(a)
		},
		"in place": func(flags ...string) {
			o.stopEtcd(a)
			a.restoreInPlace(flags...)
			o.startEtcd(a)
		},
	}
	for name, restore := range ways {
		restore(from...)
		r.wantValue(c, "k", "good")
		if _, err := c.Put(t.Context(), "big", strings.Repeat("x", 100_000)); err != nil {
			t.Errorf("%s: a write: %v", name, err)
		}
		watch, cancel := context.WithTimeout(t.Context(), ownedPatience)
		if got := <-c.Watch(watch, "k", clientv3.WithRev(seen+1)); !errors.Is(got.Err(), rpctypes.ErrCompacted) {
			t.Errorf("%s: a watch from before the restore gets %+v", name, got)
		}
		cancel()

		restore(append(from, "--exact")...)
		r.wantValue(c, "k", "good")
		if got, err := c.Get(t.Context(), "k", clientv3.WithRev(first)); err != nil || got.Header.Revision != deleted.Header.Revision {
			t.Errorf("%s --exact: a read of an old revision: %v, %v", name, got, err)
		}
		if got, err := c.AlarmList(t.Context()); err != nil || len(got.Alarms) != 1 {
			t.Errorf("%s --exact: alarms: %v, %v", name, got, err)
		}
	}
}
