//go:build integration

package skew

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/process"
)

func TestShiftedClocks(t *testing.T) {
	dir := t.TempDir()
	binary, err := Build("./testdata/clocks", dir)
	if err != nil {
		t.Fatal(err)
	}
	clock, err := NewClock(filepath.Join(dir, "clock"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary)
	cmd.Env = clock.Env()
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed by the context
	read := func(offset time.Duration) (monotonic time.Duration) {
		t.Helper()
		var wall int64
		before := time.Now()
		fmt.Fprintln(in)
		if _, err := fmt.Fscan(out, &wall, &monotonic); err != nil {
			t.Fatal(err)
		}
		if real := time.Unix(0, wall).Add(-offset); real.Before(before) || real.After(time.Now()) {
			t.Errorf("the wall clock is off by %s, want %s", time.Unix(0, wall).Sub(before), offset)
		}
		return monotonic
	}
	read(0)
	clock.Set(-time.Hour)
	began, first := time.Now(), read(-time.Hour)

	const pause = 300 * time.Millisecond
	process.Pause(t, cmd.Process)
	time.Sleep(pause)
	clock.Hide(pause)
	process.Resume(t, cmd.Process)
	if passed := read(-time.Hour-pause) - first; passed < 0 || passed > time.Since(began)-pause {
		t.Errorf("the monotonic clock advanced by %s in %s, of which %s were hidden", passed, time.Since(began), pause)
	}
}
