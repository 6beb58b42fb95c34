package recovery

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// restoreTestWait is how long a rewind waits for the space that a restore test holds.
const restoreTestWait = time.Minute

// afterRestoreTest calls restore, which must leave nothing if it fails. If that is refused for space
// while a restore test works in dataDir, it calls restore once more when the test has ended.
func afterRestoreTest(ctx context.Context, dataDir string, restore func() error) error {
	isTesting := func() bool {
		_, err := os.Stat(filepath.Join(dataDir, backup.ProofDir))
		return err == nil
	}
	wasTesting := isTesting()
	refusal := restore()
	if !reserve.Refused(refusal) || !wasTesting && !isTesting() {
		return refusal
	}
	for end := time.Now().Add(restoreTestWait); isTesting(); {
		if clock.Sleep(ctx, 100*time.Millisecond) != nil || time.Now().After(end) {
			return refusal
		}
	}
	return restore()
}
