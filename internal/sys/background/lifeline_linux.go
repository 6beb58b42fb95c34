package background

import (
	"os"
	"os/exec"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/child"
)

// lifeline wakes a process up when ours has died: the process holds the end of a
// pipe that is read from, and the kernel sends it SIGCONT once nobody holds the
// other. Else one that was resting would rest for ever, whatever it was sent.
type lifeline struct {
	ours  *os.File
	holds bool // without it nothing may rest
}

// start starts the process at the lowest priority, in a session of its own and on a lifeline.
// Its caller closes that when the process has ended.
func start(cmd *exec.Cmd) (l lifeline, err error) {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return l, err
	}
	defer theirs.Close()
	l.ours = ours
	cmd.ExtraFiles = append(cmd.ExtraFiles, theirs)
	inSession(cmd)
	if err := cmd.Start(); err != nil {
		ours.Close()
		return l, err
	}
	l.holds = wakesAtEnd(theirs, cmd.Process.Pid)
	child.Expendable(cmd.Process.Pid)
	yield(cmd.Process.Pid)
	weigh(cmd.Process.Pid, mostNice)
	return l, nil
}

// wakesAtEnd ties the pipe to the process, which has inherited it.
func wakesAtEnd(pipe *os.File, pid int) bool {
	for _, set := range [][2]int{{unix.F_SETOWN, pid}, {unix.F_SETSIG, int(unix.SIGCONT)}, {unix.F_SETFL, unix.O_ASYNC}} {
		if _, err := unix.FcntlInt(pipe.Fd(), set[0], set[1]); err != nil {
			return false
		}
	}
	return true
}

func (l lifeline) close() { l.ours.Close() }
