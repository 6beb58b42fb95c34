package cli

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReportNeverOverwrites(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []string{"r.tar.gz", "r-2.tar.gz"} {
		f, err := createArchive(dir, "r")
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
		if info, err := os.Stat(filepath.Join(dir, want)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v", want, info, err)
		}
	}
	for _, path := range []string{filepath.Join(dir, "r.tar.gz"), filepath.Join(dir, "none", "r"), "-"} {
		if _, err := createArchive(path, "r"); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}
