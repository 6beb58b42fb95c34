package background

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"
)

// lightOf is what a process says of the weight of its session; "" without
// autogroups, where there is nothing to weigh.
func lightOf(t *testing.T) string {
	t.Helper()
	raw, err := os.ReadFile("/proc/self/autogroup")
	if os.IsNotExist(err) {
		t.Log("this kernel has no autogroups: the session's weight is not tested")
		return ""
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(raw))
}

// TestSession: what runs in the background has a session of its own, of the least
// weight, and half of the processors; ours stays as it was.
func TestSession(t *testing.T) {
	ours := lightOf(t)
	t.Setenv("GOMAXPROCS", "")
	if err := os.Unsetenv("GOMAXPROCS"); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	// The weight comes right after the start.
	cmd := exec.Command("sh", "-c", `[ -z "$1" ] || until grep -q 'nice 19$' /proc/self/autogroup; do sleep 0.01; done
		ps -o sid= -p $$ | tr -d ' '; echo $$; echo $GOMAXPROCS`, "sh", ours)
	cmd.Stdout = &out
	if _, err := Run(cmd, time.Hour); err != nil {
		t.Fatal(err)
	}
	said := strings.Fields(out.String())
	if len(said) != 3 || said[0] != said[1] || said[2] != fmt.Sprint(max(1, runtime.NumCPU()/2)) {
		t.Errorf("session, process, processors: %q", said)
	}
	if now := lightOf(t); now != ours {
		t.Errorf("ours was %q and is %q", ours, now)
	}
}

// TestHurriedSession: what does not end gets a share of its session's, too.
func TestHurriedSession(t *testing.T) {
	if lightOf(t) == "" {
		t.Skip("this kernel has no autogroups")
	}
	cmd := exec.Command("sh", "-c", "until grep -q 'nice 15$' /proc/self/autogroup; do sleep 0.01; done")
	limit := time.AfterFunc(30*time.Second, func() { _ = cmd.Process.Kill() })
	defer limit.Stop()
	if _, err := run(cmd, terms{patience: 100 * time.Millisecond, within: time.Hour, pace: pace}); err != nil {
		t.Errorf("nobody made its session weigh more: %v", err)
	}
}
