package etcd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// identity tells one process from every other on this machine, before and
// after a reboot: a pid is used again, a pid with its start time is not.
type identity struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"`          // ticks since boot, /proc/PID/stat
	Boot  string `json:"boot"`           // the kernel's boot id
	Ours  bool   `json:"ours,omitempty"` // an agent has started it
}

// errNoProcess means that nothing of that pid runs (a zombie does not run).
var errNoProcess = errors.New("no such process")

// identify reads the identity of a process, or errNoProcess.
func identify(pid int) (identity, error) {
	state, start, err := procStat(pid)
	if err != nil {
		return identity{}, err
	}
	if state == "Z" || state == "X" {
		return identity{}, errNoProcess
	}
	boot, err := bootID()
	return identity{PID: pid, Start: start, Boot: boot}, err
}

// procStat reads a process's state and start time.
func procStat(pid int) (state string, start uint64, err error) {
	var stat procfs.ProcStat
	p, err := procfs.NewProc(pid)
	if err == nil {
		stat, err = p.Stat()
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		err = errNoProcess
	}
	return stat.State, stat.Starttime, err
}

func bootID() (string, error) {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(b)), err
}

// startTime turns ticks since boot into a time; zero when the kernel does not
// say when it booted.
func startTime(ticks uint64) time.Time {
	const perSecond = 100 // USER_HZ, the same on every Linux
	machine, err := procfs.NewDefaultFS()
	if err != nil {
		return time.Time{}
	}
	stat, err := machine.Stat()
	if err != nil || stat.BootTime == 0 {
		return time.Time{}
	}
	return time.Unix(int64(stat.BootTime), 0).Add(time.Duration(ticks) * (time.Second / perSecond))
}

// ServerPID finds the etcd that runs on the data directory, even if its agent died before it wrote the pid file.
func ServerPID(etcdDir string) (pid int, found bool) {
	id, found, _ := findServer(etcdDir) // fails only without /proc
	return id.PID, found
}

// findServer looks through all processes for an etcd server on the data
// directory; of several, the one started last, for a wrapper starts first.
func findServer(etcdDir string) (found identity, ok bool, err error) {
	all, err := procfs.AllProcs()
	if err != nil {
		return identity{}, false, fmt.Errorf("looking for a running etcd: %w", err)
	}
	for _, p := range all {
		argv, _ := p.CmdLine() // none of a process that has ended
		if p.PID == os.Getpid() || !servesArgs(argv, etcdDir) || !means(p.PID, etcdDir) {
			continue
		}
		id, err := identify(p.PID)
		if err != nil || (ok && id.Start < found.Start) {
			continue
		}
		found, ok = id, true
	}
	return found, ok, nil
}

// means says that a process means our directory by its path: in a container the same
// path is another one. Where we may not look, the path counts.
func means(pid int, dir string) bool {
	ours, err := os.Stat(dir)
	theirs, theirErr := os.Stat(fmt.Sprintf("/proc/%d/root%s", pid, dir))
	for _, err := range []error{err, theirErr} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return err != nil && theirErr != nil || os.SameFile(ours, theirs)
}

// servesArgs looks for our --data-dir, and for peers to listen for, which a
// tool at work on the same directory does not do.
func servesArgs(argv []string, etcdDir string) bool {
	first := slices.IndexFunc(argv, func(a string) bool { return strings.HasPrefix(a, "-") })
	if first < 0 {
		return false
	}
	settings, err := parseExtra(argv[first:])
	if err != nil {
		return false
	}
	listens := slices.ContainsFunc(settings, func(s Setting) bool { return s.Flag == "listen-peer-urls" })
	ours := slices.ContainsFunc(settings, func(s Setting) bool {
		return s.Flag == "data-dir" && filepath.Clean(s.Value) == filepath.Clean(etcdDir)
	})
	return listens && ours
}

// servesAnother reports that the process runs on a different directory, as when the pid file
// came with a copy of that directory.
func servesAnother(pid int, etcdDir string) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	argv, _ := p.CmdLine()
	for _, arg := range argv {
		if dir, found := strings.CutPrefix(arg, "--data-dir="); found && filepath.IsAbs(dir) {
			theirs, err := os.Stat(dir)
			ours, ourErr := os.Stat(etcdDir)
			return err == nil && ourErr == nil && !os.SameFile(ours, theirs)
		}
	}
	return false
}
