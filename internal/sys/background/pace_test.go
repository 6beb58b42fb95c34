package background

import (
	"cmp"
	"fmt"
	"os/exec"
	"runtime"
	"testing"
	"time"
)

// TestPace is who gets how much of the machine.
func TestPace(t *testing.T) {
	const minute = time.Minute
	for name, c := range map[string]struct {
		see  sight
		want string
	}{
		"nobody else": {sight{Moves: true}, "1s, 5ms"},
		"a settled etcd, which writes now and then":      {sight{Processors: 0.03, Disk: 0.2, Moves: true}, "1s, 5ms"},
		"an etcd that is written to, on the disk we use": {sight{Processors: 0.03, Disk: 1, Moves: true}, "5ms, 245ms"},
		"the same beside an upload over the network":     {sight{Processors: 0.03, Disk: 1}, "1s, 5ms"},
		"one of eight processors is busy":                {sight{Processors: 0.125, Disk: 1}, "1s, 5ms"},
		"there is room for a part of the work":           {sight{Processors: 0.4}, "5ms, 7.5ms"},
		"both processors are busy":                       {sight{Processors: 0.9}, "5ms, 245ms"},
		"for three minutes":                              {sight{Processors: 0.9, Disk: 1, Moves: true, Age: 3 * minute}, "5ms, 50.556ms"},
		"for six":                                        {sight{Processors: 0.9, Disk: 1, Moves: true, Age: 6 * minute}, "5ms, 8.889ms"},
		"it has waited for long enough":                  {sight{Processors: 1, Disk: 1, Moves: true, Age: 10 * minute}, "1s, 0s"},
	} {
		c.see.Within = 10 * minute
		work, rest := pace(c.see)
		if got := fmt.Sprintf("%v, %v", work.Round(time.Microsecond), rest.Round(time.Microsecond)); got != c.want {
			t.Errorf("%s: works and rests %s, want %s", name, got, c.want)
		}
	}
}

// TestRests: while all processors are busy, and only so long. The work ends once it
// is not interrupted any more.
func TestRests(t *testing.T) {
	for range runtime.NumCPU() {
		busy := exec.Command("sh", "-c", "while :; do :; done")
		if err := busy.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() {
			_ = busy.Process.Kill()
			_ = busy.Wait()
		}()
	}
	cmd := exec.Command("cat")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	limit := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	defer limit.Stop()
	var startTook time.Duration // at idle priority on a busy machine, it can be more than the 3 s
	rested, err := run(cmd, terms{patience: time.Second, within: 3 * time.Second, pace: func(s sight) (work, rest time.Duration) {
		startTook = cmp.Or(startTook, s.Age)
		s.Age -= startTook
		if work, rest = pace(s); rest == 0 {
			_ = in.Close()
		}
		return work, rest
	}})
	if err != nil || rested == 0 {
		t.Errorf("it rested for %v: %v", rested, err)
	}
}
