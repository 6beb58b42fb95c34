package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// quietStore was written by 628f637. Its log ends at 03:14:34 with revision 2, and its next
// snapshot, of 03:15:21, has the same revision at a higher index.
func quietStore(t *testing.T) []string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/quiet-moment")))
	return []string{"--store", "file://" + dir, "--cluster", "dev"}
}

func TestRestoreAtAQuietTime(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, mode := range []string{"--dry-run", "--to=" + t.TempDir()} {
		if out := r.does(append([]string{"restore", mode, "--at", "2026-12-25T03:15:00Z"}, quietStore(t)...)...); !strings.Contains(out, "revision 2 ") {
			t.Errorf("%s:\n%s", mode, out)
		}
	}
}

func TestSnapshotFileRefusals(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	refuses := func(want string, args ...string) {
		t.Helper()
		if _, errOut, code := r.quorate(append([]string{"backup"}, args...)...); code == 0 || !strings.Contains(errOut, want) {
			t.Errorf("%v: exit code %d, want %q in: %s", args, code, want, errOut)
		}
	}
	file, bad, from := filepath.Join(r.dir, "good.db"), filepath.Join(r.dir, "bad.db"), quietStore(t)
	r.does(append([]string{"backup", "export", file}, from...)...)
	refuses("is not overwritten", append([]string{"export", file}, from...)...)
	refuses("cannot write to", append([]string{"export", filepath.Join(bad, "x")}, from...)...)
	refuses("want history=EPOCH/N", append([]string{"export", bad, "--at", "history=1"}, from...)...)
	refuses("store: not given", "import", file)
	if out := r.does("backup", "import", file, "--dry-run"); !strings.HasPrefix(out, "would import ") {
		t.Errorf("a dry run without a store: %s", out)
	}
	refuses("already exists", append([]string{"import", file}, from...)...)
	good, err := os.ReadFile(file)
	must(t, err)
	flipped := bytes.Clone(good)
	flipped[len(good)/2] ^= 1
	for want, data := range map[string][]byte{"truncated": good[:len(good)-32], "does not match": flipped, "not an etcd snapshot": nil} {
		must(t, os.WriteFile(bad, data, 0o600))
		refuses(want, append([]string{"import", bad}, r.storeFlags(nil)...)...)
		refuses("file: ", "import", bad, "--dry-run") // without a store, it may be meant as an etcd-aws backup
	}
	imports := append([]string{"backup", "import", file}, r.storeFlags(nil)...)
	r.does(append(imports, "--dry-run")...)
	r.does(imports...) // nothing before it has stored anything
	refuses("already has the backup", imports[1:]...)
	r.does(append([]string{"backup", "verify", "--deep", "--scratch", t.TempDir()}, r.storeFlags(nil)...)...)
}
