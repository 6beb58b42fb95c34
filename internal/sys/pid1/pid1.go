// Package pid1 is a minimal init for containers, where quorate is the first process.
//
// The kernel makes PID 1 the parent of every orphan, and an orphan that nobody waits
// for stays a zombie. The agent cannot wait for any child, because that would take exit
// statuses from os/exec. So PID 1 runs the command in a child and only reaps.
package pid1

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// grace is how long processes that outlive the command get to exit. It exceeds the
// time that etcd takes to drain requests at its default election timeout.
const grace = 15 * time.Second

// Run starts this program again with args, forwards signals to it and reaps orphans.
// It returns the child's exit code, or 128 plus the signal that killed it.
func Run(args []string, errOut io.Writer) int {
	if os.Getpid() != 1 {
		panic("pid1.Run outside PID 1 would signal unrelated processes")
	}
	// SIGCHLD has its own channel, so that a burst of other signals cannot displace it.
	exited, forward := make(chan os.Signal, 1), make(chan os.Signal, 16)
	signal.Notify(exited, syscall.SIGCHLD)
	signal.Notify(forward, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM)
	child, err := start(args)
	if err != nil {
		fmt.Fprintln(errOut, "quorate: starting the command under PID 1:", err)
		return 1
	}
	for {
		select {
		case s := <-forward:
			_ = syscall.Kill(child, s.(syscall.Signal)) // not yet reaped, so the PID is still the child's
		case <-exited:
			statuses, _ := reap()
			if status, ok := statuses[child]; ok {
				stopRest(exited)
				return exitCode(status)
			}
		}
	}
}

// InPod reports that this process is the command of a container in a Kubernetes pod.
func InPod() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" && os.Getppid() <= 1 }

func start(args []string) (pid int, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("is /proc mounted? %w", err)
	}
	return syscall.ForkExec(self, args, &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}})
}

// reap collects the children that have exited, and reports whether others still run.
func reap() (statuses map[int]syscall.WaitStatus, running bool) {
	statuses = map[int]syscall.WaitStatus{}
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil); {
		case errors.Is(err, syscall.EINTR):
		case pid > 0:
			statuses[pid] = status
		default:
			return statuses, err == nil
		}
	}
}

// stopRest lets remaining processes, such as the etcd of a crashed agent, shut down
// in order. The kernel kills them as soon as PID 1 exits.
func stopRest(exited <-chan os.Signal) {
	_ = syscall.Kill(-1, syscall.SIGTERM) // every other process of this PID namespace, if any
	for limit := time.After(grace); ; {
		if _, running := reap(); !running {
			return
		}
		select {
		case <-exited:
		case <-limit:
			return
		}
	}
}

func exitCode(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
