//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestJoinsWithUsers: machines join where agents know a user of etcd's, before it has
// users and after. A learner tells its status to users alone, and lets none log in.
func TestJoinsWithUsers(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(30*time.Second, "a", "b", "c")
	c.wipe()
	c.start()
	r.voters(time.Minute, "a", "b", "c")
	r.enableAuth(r.client("a"))
	r.put(r.asRoot("a", "b"), "kept", "yes")
	b.wipe()
	b.start()
	r.voters(time.Minute, "a", "b", "c")
	r.wantValue(r.asRoot("b"), "kept", "yes")
}

// TestTotalLossOtherMachines: the replacements have other names and addresses.
// The store fails just then: nobody may take that for a store without backups.
func TestTotalLossOtherMachines(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(30*time.Second, "a", "b", "c")
	r.put(r.client("a"), "kept", "yes")
	saved := r.backup(c)
	wipeAll(a, b, c)

	backups, away := r.object("backups"), filepath.Join(r.dir, "backups-away")
	must(t, os.Rename(backups, away))
	must(t, os.Symlink(backups, backups)) // every look at it is an error
	d, e, f := r.machine("d", 21), r.machine("e", 22), r.machine("f", 23)
	r.listStates("a=terminated", "b=terminated", "c=terminated", "d", "e", "f")
	startAll(d, e, f)
	for _, h := range []*host{d, e, f} {
		h.holds(30*time.Second, "backup_search", 10)
		r.inEpoch(1, h.name)
	}
	exchange(t, away, backups)
	r.voters(90*time.Second, "d", "e", "f")
	if charter := r.inEpoch(2, "d", "e", "f"); charter.Seed.Backup != saved.Key {
		t.Errorf("seed %+v", charter.Seed)
	}
	r.wantValue(r.client("d", "e", "f"), "kept", "yes")
}

// TestNothingToRestore: a charter, no disk and no backup is no reason to begin
// anew; only an operator's word is.
func TestNothingToRestore(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--no-backup-delta") // so that no snapshot is taken
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(30*time.Second, "a", "b", "c")
	r.put(r.client("a"), "gone", "1")
	if _, errOut, code := r.quorate("recover", a.agentFlag(), "--empty", "--yes"); code != 1 || !hasQuorum.MatchString(errOut) {
		t.Errorf("recover of a healthy cluster: exit code %d, %s", code, errOut)
	}
	wipeAll(a, b, c)
	startAll(a, b, c)
	for _, h := range []*host{a, b, c} {
		h.holds(40*time.Second, "nothing_to_restore", 10)
		r.inEpoch(1, h.name)
	}
	out, _, code := r.quorate("status", b.agentFlag())
	if code != 2 || !strings.Contains(out, "quorate recover --empty") {
		t.Errorf("status: exit code %d\n%s", code, out)
	}
	r.does("recover", b.agentFlag(), "--empty", "--yes", "--reason", "it was a test")
	r.voters(60*time.Second, "a", "b", "c")
	if charter := r.inEpoch(2, "a", "b", "c"); charter.Seed.Kind != cluster.SeedEmpty {
		t.Errorf("seed %+v", charter.Seed)
	}
	got, err := r.client("a").Get(t.Context(), "gone")
	if err != nil || len(got.Kvs) != 0 {
		t.Errorf("%v, %v", got, err)
	}
}
