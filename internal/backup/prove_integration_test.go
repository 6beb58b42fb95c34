//go:build integration

package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A proof that takes more of the disk than was to be foreseen ends before the live
// etcd has none.
func TestProveLeavesRoom(t *testing.T) {
	dir := mounted(t, 2048)
	protect(t, dir, 512) // a reserve of 1 GiB
	st := newStore(t)
	b := mustTake(t, st, newFakeSource(7, 64<<10), metaAt(1, testNow))
	scratch := filepath.Join(dir, "s")
	_, err := proveFrom(t.Context(), st, Trial{Backup: b, Scratch: scratch, Build: func(ctx context.Context, _ Target) error {
		f, err := os.Create(filepath.Join(scratch, "grows"))
		if err != nil {
			return err
		}
		defer f.Close()
		if err := unix.Fallocate(int(f.Fd()), 0, 0, 1100<<20); err != nil {
			return err
		}
		<-ctx.Done()
		return context.Cause(ctx)
	}})
	if !errors.Is(err, ErrNoRoom) {
		t.Errorf("it ends with %v", err)
	}
}
