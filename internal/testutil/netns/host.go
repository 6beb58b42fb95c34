//go:build integration

package netns

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// Host is a network namespace and the processes in it.
type Host struct {
	IP string

	net       *Network
	mac       string
	port      string // its interface on the bridge
	namespace string // the file that keeps the namespace alive
}

// Command returns a command that runs on the host. The program keeps the command's PID.
func (h *Host) Command(program string, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=" + h.namespace, program}, args...)...)
}

// Unplug permanently disconnects the host, also from the gateway.
func (h *Host) Unplug() { h.net.ip(exec.Command, "link set "+h.port+" nomaster") }

func (h *Host) neighbor(ip, mac string) {
	h.net.ip(h.Command, "neigh replace "+ip+" lladdr "+mac+" dev eth0 nud permanent")
}

// PIDs returns the host's live processes.
func (h *Host) PIDs() (pids []int) {
	ours, err := os.Stat(h.namespace)
	if err != nil {
		h.net.t.Fatal(err)
	}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		links, _ := filepath.Glob(dir + "/task/*/ns/net") // the first thread may exit before the others
		for _, link := range links {
			if theirs, err := os.Stat(link); err == nil {
				if pid, _ := strconv.Atoi(filepath.Base(dir)); os.SameFile(ours, theirs) {
					pids = append(pids, pid)
				}
				break
			}
		}
	}
	return pids
}

// Freeze stops the host's processes, and returns when no thread runs.
// The kernel still accepts connections for them.
func (h *Host) Freeze() { h.signalUntil(syscall.SIGSTOP, stopped) }

// Thaw continues the host's processes.
func (h *Host) Thaw() { h.signalUntil(syscall.SIGCONT, func(int) bool { return true }) }

// Kill kills the host's processes, and returns when they have exited.
func (h *Host) Kill() { h.signalUntil(syscall.SIGKILL, func(int) bool { return false }) }

// signalUntil repeats the signal, because a process may fork before it arrives.
func (h *Host) signalUntil(signal syscall.Signal, done func(pid int) bool) {
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(2 * time.Millisecond) {
		all := true
		for _, pid := range h.PIDs() {
			all = done(pid) && all
			_ = syscall.Kill(pid, signal) // it may have exited
		}
		if all {
			return
		}
	}
	h.net.t.Fatalf("processes %v on %s ignore the signal %q", h.PIDs(), h.IP, signal)
}

// stopped reports whether no thread of the process can run. A thread in vfork stays in
// state D for as long as its child is stopped.
func stopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, path := range threads {
		stat, _ := os.ReadFile(path)
		if i := bytes.LastIndex(stat, []byte(") ")); i >= 0 && (stat[i+2] == 'R' || stat[i+2] == 'S') {
			return false
		}
	}
	return true
}
