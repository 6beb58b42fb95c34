package restore

import (
	"os"
	"path/filepath"
	"testing"
)

// TestReleasedPendingExchange reads the file as 0.5.0 writes it. No fixture has one, because only an interrupted restore leaves it.
func TestReleasedPendingExchange(t *testing.T) {
	const stored = `{"format":1,"quarantine":"before-restore-20270104T120000Z","wal_dir":"/mnt/wal","wal_link":"/wal"}`
	var s Site
	s.DataDir = t.TempDir()
	dir := filepath.Join(s.DataDir, "quorate")
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "restore-pending.json"), []byte(stored), 0o600))
	want := pendingExchange{Quarantine: "before-restore-20270104T120000Z", WALDir: "/mnt/wal", WALLink: "/wal"}
	if got := s.pending(); got != want {
		t.Errorf("read %+v, want %+v", got, want)
	}
}
