//go:build integration

package etcd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const nobodyID = 65534

// Root runs no program that another user has chosen.
func TestKeptOfAnotherUser(t *testing.T) {
	dataDir := t.TempDir()
	program(t, filepath.Join(dataDir, KeptDir), "3.6.5", "")
	if err := os.Chown(filepath.Join(dataDir, KeptDir), nobodyID, nobodyID); err != nil {
		t.Fatal(err)
	}
	if o := offersOf(t, dataDir, "3.7.5"); len(o.All()) != 1 || len(o.Unfit()) != 1 || !strings.Contains(o.Unfit()[0].Err.Error(), "belongs to nobody") {
		t.Errorf("offered %v, refused %v", o.All(), o.Unfit())
	}

	dir, err := os.MkdirTemp("", "kept") // others cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if out, err := exec.Command("sh", "-c", `chmod 755 "$0" && install -o nobody /bin/sleep "$0"`, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	theirs := exec.Command(filepath.Join(dir, "sleep"), "1000")
	theirs.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobodyID, Gid: nobodyID}}
	if err := theirs.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = theirs.Process.Kill(), theirs.Wait() }()
	err = offersOf(t, t.TempDir(), "3.7.5").Keep(t.Context(), theirs.Process.Pid, Version{Major: 3, Minor: 6, Patch: 5})
	if err == nil || !strings.Contains(err.Error(), "belongs to nobody") {
		t.Errorf("got %v, want a refusal that names the owner", err)
	}
}
