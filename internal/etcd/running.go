package etcd

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"github.com/quorate/quorate/internal/cluster"
)

// Running is the configuration of an etcd that quorate did not start.
type Running struct {
	Settings []Setting // each once, from whichever source etcd took it
	Runtime  []string  // NAME=value of the variables that tune Go's runtime
	Doubts   []string  // why Settings may be incomplete

	id identity
}

// PID is the process's.
func (r Running) PID() int { return r.id.PID }

// Alive reports that the process has not exited.
func (r Running) Alive() bool {
	now, err := identify(r.id.PID)
	return err == nil && now == r.id
}

func settingOf(all []Setting, flag string) string {
	found, _ := cluster.First(all, func(s Setting) bool { return s.Flag == flag })
	return found.Value
}

// Listener finds the process that listens at c's client address. Only the process's own user and
// root can see that.
func Listener(c Config) (pid int, err error) {
	machine, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	//lint:ignore SA1019 netlink is faster, which does not matter once for each adoption
	v4, _ := machine.NetTCP() // either family may be off
	//lint:ignore SA1019 as above
	v6, _ := machine.NetTCP6()
	own, _ := net.LookupIP(c.AdvertiseHost)
	own = append(own, net.ParseIP(c.ListenHost))
	const listening = 0x0A
	var sockets []string
	for _, s := range append(v4, v6...) {
		if s.St == listening && s.LocalPort == uint64(c.ClientPort) && (s.LocalAddr.IsUnspecified() || slices.ContainsFunc(own, s.LocalAddr.Equal)) {
			sockets = append(sockets, fmt.Sprintf("socket:[%d]", s.Inode))
		}
	}
	all, err := machine.AllProcs()
	if err != nil {
		return 0, err
	}
	for _, p := range all {
		files, _ := p.FileDescriptorTargets()
		if slices.ContainsFunc(files, func(f string) bool { return slices.Contains(sockets, f) }) {
			return p.PID, nil
		}
	}
	return 0, fmt.Errorf("no process that this user may inspect listens on port %d", c.ClientPort)
}

// ReadRunning reads a process's flags, ETCD_ variables and configuration file, with etcd's precedence.
func ReadRunning(pid int) (r Running, err error) {
	if r.id, err = identify(pid); err != nil {
		return r, err
	}
	p, err := procfs.NewProc(pid)
	if err != nil {
		return r, err
	}
	argv, err := p.CmdLine()
	if err != nil {
		return r, err
	}
	environ, err := p.Environ()
	if err != nil {
		r.Doubts = append(r.Doubts, fmt.Sprintf("its ETCD_ variables, which could not be read (%v)", err))
	}
	r.Settings, r.Runtime = settingsOf(argv, environ), runtimeOf(environ)
	if file := r.Flag("config-file"); file != "" { // etcd then ignores everything else
		if err := r.readFile(file); err != nil {
			return r, fmt.Errorf("reading its configuration file %s: %w", file, err)
		}
	}
	if !slices.ContainsFunc(r.Settings, func(s Setting) bool { return instead(s.Flag) != "" }) {
		return r, fmt.Errorf("process %d %w; it may be a proxy", pid, ErrOnlyDefaults)
	}
	return r, nil
}

// ErrOnlyDefaults comes with a valid result, for an etcd that runs on its defaults.
var ErrOnlyDefaults = errors.New("has no name, data directory or URL of etcd's")

// Flag returns the value of a flag, or "".
func (r Running) Flag(name string) string { return settingOf(r.Settings, name) }

// Reach returns a path by which this process reaches one of etcd's. It leads through /proc if
// that file is only in etcd's container.
func (r Running) Reach(path string) string {
	if path == "" {
		return ""
	}
	ours := path
	if !filepath.IsAbs(path) {
		cwd, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", r.id.PID))
		if ours = filepath.Join(cwd, path); cwd == "" {
			return r.inProcess(path)
		}
	}
	theirs, unseen := os.Stat(r.inProcess(path))
	if here, _ := os.Stat(ours); unseen != nil || os.SameFile(here, theirs) {
		return filepath.Clean(ours)
	}
	return r.inProcess(ours)
}

// inProcess is a path as the process sees it, which may be in a container.
func (r Running) inProcess(path string) string {
	from := "/cwd/"
	if filepath.IsAbs(path) {
		from = "/root"
	}
	return "/proc/" + strconv.Itoa(r.id.PID) + from + path
}

// sameFile reports that the process's path names our file. Where we may not look, the paths count.
func (r Running) sameFile(theirs, ours string) bool {
	a, err := os.Stat(r.inProcess(theirs))
	b, ourErr := os.Stat(ours)
	if errors.Join(err, ourErr) != nil {
		return filepath.Clean(theirs) == filepath.Clean(ours)
	}
	return os.SameFile(a, b)
}

// settingsOf leaves out the variables that are no flag: images keep passwords in some.
func settingsOf(argv, environ []string) []Setting {
	var all []Setting
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		name, found := strings.CutPrefix(name, "ETCD_")
		if flag := strings.ToLower(strings.ReplaceAll(name, "_", "-")); found && value != "" && isFlag(flag) {
			all = append(all, Setting{flag, value})
		}
	}
	if first := slices.IndexFunc(argv, func(a string) bool { return strings.HasPrefix(a, "-") }); first >= 0 {
		flags, _ := parseExtra(argv[first:]) // etcd has accepted them
		all = append(all, flags...)
	}
	return lastOfEach(all)
}

// lastOfEach keeps the last value of each flag, and sorts by flag.
func lastOfEach(all []Setting) []Setting {
	slices.Reverse(all)
	slices.SortStableFunc(all, func(a, b Setting) int { return strings.Compare(a.Flag, b.Flag) })
	return slices.CompactFunc(all, func(a, b Setting) bool { return a.Flag == b.Flag })
}

func runtimeOf(environ []string) []string {
	tuning := []string{"GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GODEBUG"}
	return without(environ, func(name string) bool { return !slices.Contains(tuning, name) })
}

// formerFlags are flags of etcd 3.4 to 3.6 that newestFlags may lack.
var formerFlags = []string{"debug", "enable-v2", "log-package-levels", "max-snapshots", "v2-deprecation"}

// isFlag reports that some supported etcd has the flag.
func isFlag(name string) bool {
	return name != "version" && // images set ETCD_VERSION
		(newestFlags().Lookup(name) != nil || instead(name) != "" || strings.HasPrefix(name, experimental) || slices.Contains(formerFlags, name))
}
