package reserve

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// quarantine makes a copy of that size below dir.
func quarantine(t *testing.T, dir, name string, mib int64) string {
	t.Helper()
	db := filepath.Join(dir, name, "member", "snap", "db")
	data := make([]byte, mib<<20)
	rand.Read(data) // which no file system compresses
	if err := errors.Join(os.MkdirAll(filepath.Dir(db), 0o700), os.WriteFile(db, data, 0o600), os.Truncate(db, mib<<20)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, name)
}

func TestQuarantined(t *testing.T) {
	dir := t.TempDir()
	if text := Quarantined(dir); text != "" {
		t.Errorf("without copies: %s", text)
	}
	small := quarantine(t, dir, "aside/epoch-1-20260131T120000Z", 2)
	large := quarantine(t, dir, "etcd/quorate/aside/a b-20260131T120000Z-2", 5)
	quarantine(t, dir, "aside/not-ours", 9)
	want := fmt.Sprintf("quarantined data takes 7.0 MiB of that volume: %s (5.0 MiB), %s (2.0 MiB); it may hold writes that exist nowhere else, "+
		"so read %s before you delete it with `rm -r '%[1]s' %[2]s`", large, small, QuarantineManual)
	if got := Quarantined(filepath.Join(dir, "etcd", "not", "made", "yet")); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	elsewhere := t.TempDir()
	t.Cleanup(func() { Protect(); LookForCopiesIn("") })
	for how, name := range map[string]func(){
		"a protected etcd":     func() { LookForCopiesIn(""); Protect(Etcd{DataDir: filepath.Join(dir, "etcd")}) },
		"an agent's directory": func() { Protect(); LookForCopiesIn(dir) },
	} {
		name()
		if err := CheckScratch(elsewhere, 1<<60); !errors.Is(err, ErrNoRoom) || !Refused(err) || !strings.HasSuffix(err.Error(), "; "+want) {
			t.Errorf("beside %s: %v", how, err)
		}
	}
	if copies := copiesOn(disk{dir: dir, device: measure(dir).device + 1}); len(copies) > 0 {
		t.Errorf("deleting %v frees nothing on another volume", copies)
	}
}

func TestQuarantinedListsTheLargest(t *testing.T) {
	dir := t.TempDir()
	for mib := range int64(7) {
		quarantine(t, dir, fmt.Sprintf("aside/epoch-%d-20260131T120000Z", mib+1), mib+1)
	}
	text := Quarantined(dir)
	if !strings.Contains(text, "takes 28 MiB") || !strings.Contains(text, "(3.0 MiB), and 2 more;") || strings.Contains(text, "epoch-2-") {
		t.Error(text)
	}
}
