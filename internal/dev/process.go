package dev

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
)

// agent is the process of the node's agent, if it runs.
func (n Node) agent(dir string) (pid int, runs bool) {
	raw, _ := os.ReadFile(n.pidFile(dir))
	pid, err := strconv.Atoi(strings.TrimSpace(string(raw)))
	return pid, err == nil && keeps(pid, n.dataDir(dir))
}

// etcd is the node's etcd process, if it runs.
func (n Node) etcd(dir string) (pid int, runs bool) {
	var id struct {
		PID int `json:"pid"`
	}
	raw, err := os.ReadFile(filepath.Join(n.dataDir(dir), "etcd.pid.json"))
	if err == nil {
		err = json.Unmarshal(raw, &id)
	}
	etcdDir := filepath.Join(n.dataDir(dir), "etcd")
	if err == nil && keeps(id.PID, etcdDir) {
		return id.PID, true
	}
	return etcd.ServerPID(etcdDir)
}

// keeps says that a process was started on this data directory, whichever copy of
// quorate it is: a pid file may be old.
func keeps(pid int, dataDir string) bool {
	if pid <= 1 {
		return false
	}
	args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // empty once it has ended
	ours, _ := os.Stat(dataDir)
	for _, a := range strings.Split(string(args), "\x00") {
		a = strings.TrimPrefix(a, "--data-dir=")
		if a == dataDir {
			return true
		}
		if theirs, err := os.Stat(a); err == nil && filepath.IsAbs(a) && os.SameFile(ours, theirs) {
			return true
		}
	}
	return false
}

// killAll ends the agent first, so that it starts no etcd again. Without an error
// nothing is left that uses the node's data.
func (n Node) killAll(dir string) error {
	for _, find := range []func(string) (int, bool){n.agent, n.etcd} {
		deadline := time.Now().Add(10 * time.Second) // the disk may hold a killed process up
		for pid, runs := find(dir); runs; pid, runs = find(dir) {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && err != syscall.ESRCH {
				return fmt.Errorf("ending process %d of %s: %w", pid, n.Name, err)
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("process %d of %s did not exit", pid, n.Name)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// endOrphans ends the agents that a `quorate dev` has left which was itself
// killed: they hold the ports of those that are to start. Their etcds stop in
// good order, as with Ctrl-C. Called by whoever supervises the directory.
func (s State) endOrphans(ctx context.Context) { s.end(ctx, Node.agent, 40*time.Second) }

// endEtcds ends those that have no agent any more, which would have done so.
func (s State) endEtcds() { s.end(context.Background(), Node.etcd, 20*time.Second) }

// end asks one process of each node to stop, and kills it after the grace period. ctx ends the waiting.
func (s State) end(ctx context.Context, find func(Node, string) (pid int, runs bool), grace time.Duration) {
	for _, n := range s.Nodes {
		if pid, runs := find(n, s.Dir); runs {
			_ = syscall.Kill(pid, syscall.SIGTERM)
		}
	}
	deadline := time.Now().Add(grace)
	for _, n := range s.Nodes {
		for pid, runs := find(n, s.Dir); runs; pid, runs = find(n, s.Dir) {
			if time.Now().After(deadline) {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
			if clock.Sleep(ctx, 20*time.Millisecond) != nil {
				return
			}
		}
	}
}
