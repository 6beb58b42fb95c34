//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/doctor"
)

const sharedGroup = 3000

// asService runs the hosts' agents as user 990, with the umask of the packaged service.
// The store is root's directory, which one of that user's groups may write to.
func (r *rig) asService(hosts ...*host) {
	r.t.Helper()
	for dir := r.dir; dir != filepath.Dir(filepath.Dir(r.dir)); dir = filepath.Dir(dir) {
		must(r.t, os.Chmod(dir, 0o755))
	}
	r.program = filepath.Join(r.dir, "quorate") // the test's own copy is in a private directory
	replaceFile(r.t.(*testing.T), r.program, program)
	store := filepath.Join(r.dir, "store")
	must(r.t, errors.Join(os.Chmod(r.program, 0o755), os.Chmod(r.peersFile(), 0o644), os.Mkdir(store, 0), os.Chown(store, 0, sharedGroup), os.Chmod(store, 0o770)))
	for _, h := range hosts {
		must(r.t, errors.Join(os.Mkdir(h.dataDir(), 0o700), os.Chown(h.dataDir(), 990, 990)))
		h.way = []string{"sh", "-c", `umask 077; exec "$@"`, "-", "setpriv", "--pdeathsig", "keep", "--reuid=990", "--regid=990", fmt.Sprint("--groups=", sharedGroup)}
	}
}

// TestServiceUser: the files of a local store are the agents' user's alone. Root's doctor checks as
// that user, and both it and the agent name a file that root has left.
func TestServiceUser(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	r.asService(a, b, c)
	asService := fmt.Sprint("--user=990:", sharedGroup)
	if _, checks, _ := a.examine(); checks["store rights"].Verdict != doctor.NoGo || !strings.Contains(checks["files"].Measured, "who owns") {
		t.Errorf("as the directory's owner, without the group: %v", checks)
	}
	if _, checks, _ := a.examine(asService); checks["store rights"].Verdict != doctor.Go || checks["agent"].Verdict != doctor.Go {
		t.Errorf("with the group: %v", checks)
	}
	if left, err := os.ReadDir(filepath.Join(r.dir, "store")); len(left) > 0 || err != nil {
		t.Errorf("doctor left %v in the store, %v", left, err)
	}

	startAll(a, b, c)
	r.voters(60*time.Second, "a", "b", "c")
	r.put(r.client("a"), "k", "v")
	r.awaitShipped(r.client("a"))
	must(t, filepath.Walk(r.object(""), func(path string, info os.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %s", path, info.Mode())
		}
		return nil // a temporary file may have gone
	}))
	if _, checks, _ := b.examine(); checks["store rights"].Verdict != doctor.Go || !strings.Contains(checks["files"].Measured, "who runs this node's etcd") {
		t.Errorf("beside the agent: %v", checks)
	}

	a.term()
	db := filepath.Join(a.dataDir(), "etcd", "member", "snap", "db")
	must(t, os.Chown(db, 0, 0))
	if fit, checks, _ := a.examine(asService); fit || !strings.Contains(checks["files"].Say, db) || !strings.Contains(checks["files"].Say, "chown -R") {
		t.Errorf("with root's file: %v", checks)
	}
	a.start()
	b.statusSays("a: user .* cannot use .*db .*chown -R")
	must(t, os.Chown(db, 990, 990))
	r.voters(60*time.Second, "a", "b", "c")
	r.eventually(20*time.Second, "the notice clears", func() error {
		if _, n, err := b.row("a"); err != nil || len(n.Notices) > 0 {
			return fmt.Errorf("%v, %v", n.Notices, err)
		}
		return nil
	})
	if aside := a.quarantined(); len(aside) > 0 {
		t.Errorf("quarantined %v", aside)
	}
}
