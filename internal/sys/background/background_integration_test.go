//go:build integration

package background

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// scheduling returns the distinct priorities of a process's threads.
func scheduling(t *testing.T, pid int) (all []string) {
	threads, err := procfs.AllThreads(pid)
	if err != nil {
		t.Error(err)
	}
	for _, thread := range threads {
		if stat, err := thread.Stat(); err == nil { // else it has ended
			disk, _, _ := unix.Syscall(unix.SYS_IOPRIO_GET, ofThread, uintptr(thread.PID), 0)
			all = append(all, fmt.Sprintf("idle=%t nice=%d disk-idle=%t", stat.Policy == unix.SCHED_IDLE, stat.Nice, disk == classIdle))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// whileRunning runs a shell with one child, and returns their priorities and ours at the first
// moment, at that age or later, at which both exist.
func whileRunning(t *testing.T, patience, age time.Duration) (theirs, ours []string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("this test wants CAP_SYS_NICE: run it as root")
	}
	cmd := exec.Command("sh", "-c", "read line; cat; true")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	look := func(s sight) (work, rest time.Duration) {
		fmt.Fprintln(stdin) // the shell has yielded, and may start its child
		if pids := below(cmd.Process.Pid); ours == nil && len(pids) == 2 && s.Age >= age {
			theirs, ours = slices.Concat(scheduling(t, pids[0]), scheduling(t, pids[1])), scheduling(t, os.Getpid())
			hurry(pids[0])
			stdin.Close()
		}
		return 10 * time.Millisecond, 0
	}
	if _, err := run(cmd, terms{patience: patience, pace: look}); err != nil {
		t.Fatal(err)
	}
	return slices.Compact(theirs), ours
}

// TestRun: the process yields, what it starts does too, and no thread of ours does meanwhile.
func TestRun(t *testing.T) {
	before := scheduling(t, os.Getpid())
	theirs, ours := whileRunning(t, time.Hour, 0)
	if !slices.Equal(theirs, []string{"idle=true nice=19 disk-idle=true"}) {
		t.Errorf("they ran as %q", theirs)
	}
	if len(ours) != 1 || !slices.Equal(ours, before) {
		t.Errorf("our threads ran as %q, and before as %q", ours, before)
	}
}

// TestHurry: what does not end gets a share, and so does what it has started.
func TestHurry(t *testing.T) {
	const patience = 100 * time.Millisecond
	if theirs, _ := whileRunning(t, patience, patience); !slices.Equal(theirs, []string{"idle=false nice=19 disk-idle=false"}) {
		t.Errorf("they ran as %q", theirs)
	}
}
