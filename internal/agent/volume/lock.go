package volume

import (
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/volume"
)

// Lock makes sure that only one agent works on the data directory, until Unlock or the end of the process.
// It then replaces the damaged state files that are needed before the first round.
func (w *Watch) Lock() error {
	err := os.MkdirAll(w.DataDir, 0o700)
	if err == nil {
		w.unlock, err = flock.Lock(w.Path("agent.lock"), flock.Create)
	}
	if err != nil && volume.Writable(w.DataDir) != nil { // a read-only file can be locked too
		w.unlock, err = flock.Lock(w.Path("agent.lock"), 0)
	}
	if errors.Is(err, flock.ErrHeld) {
		return fmt.Errorf("data-dir: another agent is using %s", w.DataDir)
	} else if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	w.assumeCopy()
	w.repairDiskID()
	if path := etcd.DiskIDPath(w.DataDir); isDamaged(path) {
		w.Unlock()
		return fmt.Errorf("data-dir: %w", Damage(w.DataDir, []string{path}))
	}
	return nil
}

// Unlock releases the data directory.
func (w *Watch) Unlock() { w.unlock() }
