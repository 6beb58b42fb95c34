// Package background runs work that must not slow etcd down: what streams and
// packs gigabytes beside it takes only what the processors and the disk have to
// spare, never more than half of the processors, and while others are busy it rests
// most of the time. Its reasons: internal/backup/DESIGN.md.
//
// Linux weighs sessions against each other before it looks at priorities, where
// no control group says otherwise (autogroup): a process of the lowest priority
// then takes as much from etcd, which has a session of its own, as any other. So
// what is in the background has a session of its own, too, of the least weight.
package background

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// patience is how long a process takes only what nobody else wants. On a machine
// that is never idle it would not end; afterwards it gets a small share.
const patience = 20 * time.Second

// Run runs a process, and those that it starts, on what is to spare, and has all of
// them rest most of the time while others are busy: less and less as it grows old,
// and never once it has worked for as long as within. It is for processes and not
// for goroutines: these start others, which would not yield, and one that waits for
// a processor holds up those that do not. The process is told to end (SIGTERM) when
// ours ends, however that comes about. Run tells for how long it has rested.
func Run(cmd *exec.Cmd, within time.Duration) (rested time.Duration, err error) {
	return run(cmd, terms{patience: patience, within: within, pace: pace})
}

// terms are how a process is treated.
type terms struct {
	patience, within time.Duration
	pace             func(sight) (work, rest time.Duration)
}

// half of the processors that we may use, at least one: a thread of etcd that wakes
// up finds one free, and waits for nobody's turn to end. A control group's quota
// counts: it is spent for etcd, too.
func half() int { return max(1, processors/2) }

// processors is read at the start, because the agent may later limit itself.
var processors = runtime.GOMAXPROCS(0)

// sparing adds to an environment, nil for ours, that a Go program is to do with
// half, unless it says how many already.
func sparing(env []string) []string {
	const key = "GOMAXPROCS="
	if env == nil {
		env = os.Environ()
	}
	if slices.ContainsFunc(env, func(e string) bool { return strings.HasPrefix(e, key) }) {
		return env
	}
	return append(slices.Clone(env), key+strconv.Itoa(half()))
}

// run keeps its thread until the process has exited, because the kernel signals the process when
// the thread that started it ends.
func run(cmd *exec.Cmd, t terms) (rested time.Duration, err error) {
	cmd.Env = sparing(cmd.Env)
	watched, end := context.WithCancel(context.Background())
	defer end()
	if cancel := cmd.Cancel; cancel != nil {
		cmd.Cancel = func() error {
			end() // who is told to end does not rest any more
			return cancel()
		}
	}
	g := govern(t)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	line, err := start(cmd)
	if err != nil {
		return 0, err
	}
	defer line.close()
	rests := make(chan time.Duration)
	go func() { rests <- g.watch(cmd.Process.Pid, line.holds, watched.Done()) }()
	err = cmd.Wait()
	end()
	return <-rests, err
}
