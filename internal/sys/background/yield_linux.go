package background

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// From linux/ioprio.h.
const (
	ofThread       = 1
	classIdle      = 3 << 13
	leastBestOf    = 2<<13 | 7
	mostNice       = 19
	sharing        = 15 // weighs 36; 0 weighs 1024, 19 weighs 15
	treeIsComplete = 3  // walks; each thread inherits, so a second one finds few
)

// yield gives a process that has just started, and those below it, the lowest priority that hurry
// can raise again. If that is refused, they run as any other.
//
// They must not inherit it from a thread of ours. On a busy machine such a thread waits for seconds,
// and the garbage collector then holds up every goroutine until it has run.
func yield(pid int) {
	idle := revocable(pid)
	tree(pid, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_NORMAL, Nice: mostNice}, classIdle)
	if idle {
		tree(pid, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_IDLE, Nice: mostNice}, classIdle)
	}
}

// revocable lowers a process's priority, and reports whether we may raise it again. Like leaving
// SCHED_IDLE, that takes CAP_SYS_NICE or RLIMIT_NICE.
func revocable(pid int) bool {
	return unix.Setpriority(unix.PRIO_PROCESS, pid, mostNice) == nil && unix.Setpriority(unix.PRIO_PROCESS, pid, mostNice-1) == nil
}

// inSession has the command begin a session, and with it an autogroup, and the
// kernel tell it to end when the thread that starts it has ended.
func inSession(cmd *exec.Cmd) {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid, cmd.SysProcAttr.Setsid = false, true
	cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM
}

// weigh gives the process's session the weight of a nice value; without autogroups
// there is nothing to do, and more weight later may be refused. Linux takes ten such
// changes a second from all of a machine, unless from root.
func weigh(pid, nice int) {
	for range 5 {
		err := os.WriteFile("/proc/"+strconv.Itoa(pid)+"/autogroup", []byte(strconv.Itoa(nice)), 0)
		if !errors.Is(err, unix.EAGAIN) {
			return
		}
		time.Sleep(110 * time.Millisecond)
	}
}

// hurry gives every thread of a process and of those below it the smallest share
// that there is; and their session, if it is the process's own, a little more than
// that: where it and etcd's want all of a processor, a 29th.
func hurry(pid int) {
	if own, err := unix.Getsid(pid); err == nil && own == pid {
		weigh(pid, sharing)
	}
	tree(pid, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_NORMAL, Nice: mostNice}, leastBestOf)
}

// tree sets what it can of every thread: what is refused stays as it was.
func tree(pid int, attr *unix.SchedAttr, disk uintptr) {
	for range treeIsComplete {
		for _, p := range below(pid) {
			threads, _ := procfs.AllThreads(p)
			for _, t := range threads {
				_ = unix.SchedSetAttr(t.PID, attr, 0)
				_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, ofThread, uintptr(t.PID), disk)
			}
		}
	}
}

// below is the process and all that descend from it, each after its parent.
func below(pid int) []int {
	of := childrenOf
	if _, err := os.Stat(proc(pid, "task", strconv.Itoa(pid), "children")); errors.Is(err, os.ErrNotExist) {
		children := processes() // a kernel that does not tell
		of = func(pid int) []int { return children[pid] }
	}
	all := []int{pid}
	for i := 0; i < len(all); i++ { // it grows meanwhile
		all = append(all, of(all[i])...)
	}
	return all
}

func proc(pid int, names ...string) string {
	return filepath.Join(append([]string{"/proc", strconv.Itoa(pid)}, names...)...)
}

// childrenOf asks each thread of a process.
func childrenOf(pid int) (all []int) {
	threads, _ := os.ReadDir(proc(pid, "task"))
	for _, t := range threads {
		text, _ := os.ReadFile(proc(pid, "task", t.Name(), "children"))
		for _, child := range strings.Fields(string(text)) {
			if p, err := strconv.Atoi(child); err == nil {
				all = append(all, p)
			}
		}
	}
	return all
}

// processes are all of the machine, by their parents.
func processes() map[int][]int {
	children := map[int][]int{}
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if stat, err := p.Stat(); err == nil {
			children[stat.PPID] = append(children[stat.PPID], p.PID)
		}
	}
	return children
}
