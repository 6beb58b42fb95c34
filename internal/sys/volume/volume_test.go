package volume

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestFree(t *testing.T) {
	dir := t.TempDir()
	if free, err := Free(dir); err != nil || free <= 0 {
		t.Errorf("got %d, %v", free, err)
	}
	if _, err := Free(filepath.Join(dir, "absent")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
}

func TestNearest(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, below := range []string{"", "/", "/a/b", "/file", "/file/a"} {
		if got := Nearest(dir + below); got != dir {
			t.Errorf("%q: got %s", below, got)
		}
	}
}

func TestWritable(t *testing.T) {
	if err := Writable(t.TempDir()); err != nil {
		t.Error(err)
	}
	if runtime.GOOS == "linux" && Writable("/proc") == nil {
		t.Error("/proc counts as writable")
	}
}
