//go:build integration && linux

package etcd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestKeepNeedsAFitDisk: doctor foresees it, and the agent writes nothing.
func TestKeepNeedsAFitDisk(t *testing.T) {
	for want, mount := range map[string]struct {
		flags uintptr
		size  string
	}{"mounted noexec": {unix.MS_NOEXEC, "1g"}, "MiB free": {0, "60m"}} {
		disk, v := t.TempDir(), Version{Major: 3, Minor: 6, Patch: 5}
		if err := unix.Mount("none", disk, "tmpfs", mount.flags, "size="+mount.size); err != nil {
			t.Fatalf("this test needs root: %v", err)
		}
		t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
		o := offersOf(t, filepath.Join(disk, "not made yet"), "3.7.5")
		_, foreseen := o.Successor(t.Context(), os.Getpid(), v)
		for _, err := range []error{foreseen, o.Keep(t.Context(), os.Getpid(), v)} {
			if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "name it in --etcd") {
				t.Errorf("got %v, want %q and --etcd as the remedy", err, want)
			}
		}
		if left, _ := os.ReadDir(disk); len(left) > 0 {
			t.Errorf("%s: wrote %v", want, left)
		}
	}
}
