package recovery

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/sys/reserve"
)

func TestRewindWaitsForARestoreTest(t *testing.T) {
	for lasts, fits := range map[time.Duration]bool{20 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			dataDir, began := t.TempDir(), time.Now()
			scratch := filepath.Join(dataDir, backup.ProofDir)
			if err := os.Mkdir(scratch, 0o700); err != nil {
				t.Fatal(err)
			}
			defer time.AfterFunc(lasts, func() { _ = os.Remove(scratch) }).Stop()
			err := afterRestoreTest(t.Context(), dataDir, func() error {
				if _, err := os.Stat(scratch); err == nil {
					return reserve.ErrKept
				}
				return nil
			})
			if waited := time.Since(began); (err == nil) != fits || waited > min(lasts, restoreTestWait)+time.Second {
				t.Errorf("beside a test of %s: %v after %s", lasts, err, waited)
			}
		})
	}
}
