//go:build integration

package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// mounted is an empty disk of that many MiB.
func mounted(t *testing.T, mib int) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Fatalf("this test mounts: run it as root: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

// protect puts a new etcd on a disk. Its database is sparse, so it adds to the reserve and takes no space.
func protect(t *testing.T, dir string, dbMiB int64) {
	t.Helper()
	db := filepath.Join(dir, "member", "snap", "db")
	if err := errors.Join(os.MkdirAll(filepath.Dir(db), 0o700), os.WriteFile(db, nil, 0o600), os.Truncate(db, dbMiB<<20)); err != nil {
		t.Fatal(err)
	}
	reserve.Protect(reserve.Etcd{DataDir: dir})
	t.Cleanup(func() { reserve.Protect() })
}

// etcdsDisk has that many MiB free beyond the reserve.
func etcdsDisk(t *testing.T, spareMiB int64) string {
	dir := mounted(t, 600)
	protect(t, dir, 300-spareMiB)
	return dir
}

func storeIn(t *testing.T, dir string) *store.Store {
	t.Helper()
	st, err := store.Open(t.Context(), "file://"+dir, "c")
	if err != nil {
		t.Fatal(err)
	}
	return st
}

func TestSpaceEndsDuringASnapshot(t *testing.T) {
	var why error
	st := storeIn(t, mounted(t, 20)) // another disk has no reserve
	b, err := Live{Dir: etcdsDisk(t, 7), Streams: func(err error) { why = err }}.Take(t.Context(), newHeldSource(32<<20), st, metaAt(1, testNow))
	if err = errors.Join(err, Verify(t.Context(), st, b)); err != nil || !reserve.Refused(why) {
		t.Errorf("error %v; streamed because of %v", err, why)
	}
}

func TestStoreOnEtcdsDisk(t *testing.T) {
	ctx, dir := t.Context(), etcdsDisk(t, 24)
	st := storeIn(t, dir)
	take := func() error {
		_, err := Live{Dir: dir}.Take(ctx, newHeldSource(32<<20), st, metaAt(1, testNow)) // 16 MiB as stored
		return err
	}
	if err := take(); err != nil {
		t.Fatalf("with space for one copy: %v", err)
	}
	if err := take(); !reserve.Refused(err) {
		t.Errorf("the second snapshot: %v", err)
	}
	protect(t, dir, 400)
	const segment = "log/1/1/1.seg"
	if err := st.Create(ctx, segment, []byte("x")); !reserve.Refused(err) {
		t.Errorf("a log segment: %v", err)
	}
	all, _, err := List(ctx, st)
	if err = errors.Join(err, st.Create(reserve.ForRecovery(ctx), segment, []byte("x")), st.Create(ctx, "ledger/1/claims/1.json", []byte("{}")), Prune(ctx, st, all)); err != nil || len(all) != 1 {
		t.Errorf("within the reserve, with %d backups: %v", len(all), err)
	}
	protect(t, dir, 300-24)
	if err := take(); err != nil {
		t.Errorf("after pruning: %v", err)
	}
}

func TestOnlyARecoveryRestoresIntoTheReserve(t *testing.T) {
	st := newStore(t)
	b, dir := mustTake(t, st, newFakeSource(7, 4<<20), metaAt(1, testNow)), etcdsDisk(t, 2)
	into := filepath.Join(dir, "into")
	_, scratch := Scratch(t.Context(), st, b, dir, func(int64) {})
	_, test := proveFrom(t.Context(), st, Trial{Backup: b, Scratch: into})
	_, spool := Unpacker{Dir: dir}.Spool(&endless{})
	for name, err := range map[string]error{"data": scratch, "restore test": test, "import": spool, "rewind": Restore(t.Context(), st, b, Target{DataDir: into, Sparing: true})} {
		if !errors.Is(err, ErrNoRoom) || !reserve.Refused(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := room([]Target{{DataDir: into}}, RestoreNeeds(b, 0), 0); err != nil {
		t.Errorf("recovery: %v", err)
	}
}
