package backups

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/sys/limits"
	"github.com/quorate/quorate/internal/sys/reserve"
)

func TestWhatIsSkippedShowsAtOnce(t *testing.T) {
	a, full := askedAgent(t, nil), reserve.CheckScratch(t.TempDir(), 1<<60)
	for lack, remedy := range map[error]string{full: "enlarge the file system", limits.ErrNoMemory: "MemoryMax"} {
		a.proofs.skip(skipped(lack))
		if why := a.proofs.whyFailing(); !strings.Contains(why, lack.Error()) || !strings.Contains(why, remedy) {
			t.Errorf("restore test: %q", why)
		}
		if a.proofs.IsRefusedForReserve() != (lack == full) {
			t.Errorf("%v: only the reserve counts as the reserve", lack)
		}
		if a.proofs.readable("key"); a.proofs.whyFailing() != "" {
			t.Error("it still shows after a test has run")
		}
	}
	a.noteFailure(t.Context(), kinds.Mark(errors.New(full.Error()), kinds.Of(full))) // as from another process
	if why := a.whyFailing(true); !strings.Contains(why, full.Error()) {
		t.Errorf("snapshot: %q", why)
	}
}
