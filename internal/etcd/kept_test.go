package etcd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func offersOf(t *testing.T, dataDir string, versions ...string) *Offers {
	t.Helper()
	dir := t.TempDir()
	for _, v := range versions {
		program(t, dir, v, "")
	}
	o, err := OpenOffers(t.Context(), dir, dataDir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestKeptVersionsJoinTheOffers(t *testing.T) {
	dataDir, v36 := t.TempDir(), Version{Major: 3, Minor: 6, Patch: 5}
	program(t, filepath.Join(dataDir, KeptDir), "3.6.5", "")
	program(t, filepath.Join(dataDir, KeptDir), "3.7.5", "")
	program(t, filepath.Join(dataDir, KeptDir), "3.5.1", "exit 1")
	o := offersOf(t, dataDir, "3.7.5")
	if all := o.All(); len(all) != 2 || all[0].Version != v36 || strings.HasPrefix(all[1].Binary.Path, dataDir) || len(o.Unfit()) != 1 {
		t.Errorf("want the kept 3.6.5, --etcd's 3.7.5 and one that cannot run: %v, %v", all, o.Unfit())
	}
	if !o.OnlyKept(v36) || o.OnlyKept(o.Newest().Version) || offersOf(t, dataDir, "3.6.14").OnlyKept(v36) {
		t.Error("only a minor version that --etcd lacks is needed elsewhere")
	}
	if o.lacks(v36) || !o.lacks(Version{Major: 3, Minor: 6, Patch: 6}) || o.lacks(Version{Major: 3, Minor: 7, Patch: 3}) {
		t.Error("a copy stands only for its own patch release, and --etcd for its whole minor version")
	}
}

func TestKeepRefusesAnotherProgram(t *testing.T) {
	other := exec.Command("sleep", "1000")
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = other.Process.Kill(), other.Wait() }()
	dataDir, v := t.TempDir(), Version{Major: 3, Minor: 6, Patch: 5}
	o := offersOf(t, dataDir, "3.7.5")
	want := "install etcd 3.6.5 as " + filepath.Join(dataDir, KeptDir, "3.6.5", "etcd")
	for _, pid := range []int{0, other.Process.Pid} {
		_, foreseen := o.Successor(t.Context(), pid, v)
		for _, err := range []error{foreseen, o.Keep(t.Context(), pid, v)} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("pid %d: got %v, want %q", pid, err, want)
			}
		}
	}
	if left, _ := os.ReadDir(filepath.Join(dataDir, KeptDir, "3.6.5")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	program(t, o.KeptAt(), "3.6.5", "") // the remedy
	if err := o.Refresh(t.Context()); err != nil || o.Keep(t.Context(), 0, v) != nil {
		t.Errorf("the installed binary is not accepted: %v, %v", err, o.Unfit())
	}
}
