package tune

import (
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestChildIsNotRelaxed: etcd keeps the timers that the agent was started with.
func TestChildIsNotRelaxed(t *testing.T) {
	RelaxTimers()
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_GET_DUMPABLE, 0, 0)
	hasCgo := errno == syscall.ENOTSUP
	if ours, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); ours != 1e6 && !hasCgo {
		t.Errorf("our slack is %d ns, want a millisecond", ours)
	}
	var out strings.Builder
	cmd := exec.Command("cat", "/proc/self/timerslack_ns")
	cmd.Stdout = &out
	must(t, StartUnrelaxed(cmd))
	must(t, cmd.Wait())
	if got := strings.TrimSpace(out.String()); got != strconv.Itoa(givenSlack) {
		t.Errorf("the child's slack is %s ns, want %d", got, givenSlack)
	}
}
