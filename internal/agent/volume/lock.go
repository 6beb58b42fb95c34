package volume

import (
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/internal/sys/flock"
)

// Lock makes sure that only one agent works on the data directory, until Unlock or the end of the process.
func (w *Watch) Lock() error {
	err := os.MkdirAll(w.DataDir, 0o700)
	if err == nil {
		w.unlock, err = flock.Lock(w.Path("agent.lock"), flock.Create)
	}
	if errors.Is(err, flock.ErrHeld) {
		return fmt.Errorf("data-dir: another agent is using %s", w.DataDir)
	} else if err != nil {
		return fmt.Errorf("data-dir: %w", err)
	}
	return nil
}

// Unlock releases the data directory.
func (w *Watch) Unlock() { w.unlock() }
