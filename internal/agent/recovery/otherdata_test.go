package recovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/etcd"
)

// TestStagedDataIsNotAnothers: what a restore leaves does not stop a bootstrap, and other data does.
func TestStagedDataIsNotAnothers(t *testing.T) {
	for _, prefix := range []string{stagingPrefix, partialPrefix, scratchPrefix, preparedPrefix, unpackPrefix, "old-"} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, prefix+"1", "member", "snap", "db"), 0o700); err != nil {
			t.Fatal(err)
		}
		if got := etcd.OtherDataInside(dir, filepath.Join(dir, "etcd")); (got != "") != (prefix == "old-") {
			t.Errorf("%s: found %q", prefix, got)
		}
	}
}
