package tune

import (
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// givenSlack is how late Linux may end a sleep, in nanoseconds, as this process was started.
var givenSlack, _ = unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)

// RelaxTimers lets each sleep of this process end up to a millisecond late. Go's monitor thread otherwise
// wakes every 70 µs while anything runs. Call it before any file is read: it stops the process until
// every thread responds, which one on a hung mount does not. It does nothing in a build with cgo.
func RelaxTimers() {
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(time.Millisecond), 0)
}

// StartUnrelaxed is cmd.Start for a process that must not inherit RelaxTimers.
func StartUnrelaxed(cmd *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(givenSlack), 0, 0, 0) // it stays, which is harmless in any thread but the monitor
	return cmd.Start()
}
