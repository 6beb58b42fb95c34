// Package dev runs a whole cluster on one machine, with one agent process for each node.
package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/input"
)

// Display shows the cluster, and the last output of agents that refuse to start.
type Display func(ctx context.Context, out io.Writer, s State, refusals []string)

// Up starts or resumes the cluster in dir and supervises it until ctx ends. A size or port of 0 is not given.
func Up(ctx context.Context, dir string, size, basePort int, tls bool, out io.Writer, show Display) error {
	s, err := openDev(dir, size, basePort, tls)
	if err != nil {
		return err
	}
	release, err := flock.Lock(filepath.Join(dir, "dev.lock"), flock.Create)
	if err != nil {
		return input.Bad(fmt.Errorf("dir: another `quorate dev` runs in %s", dir))
	}
	defer release()
	_ = os.Remove(stopFile(dir)) // left by an interrupted Down
	if basePort != 0 && basePort != s.BasePort {
		return input.Bad(fmt.Errorf("base-port: the cluster in %s keeps its ports, from %d on; use another --dir for a new cluster", dir, s.BasePort))
	}
	if tls && !s.TLS {
		return input.Bad(fmt.Errorf("tls: the cluster in %s was created without TLS; use another --dir for a new cluster", dir))
	}
	if err := s.certify(); err != nil {
		return err
	}
	if size != 0 && size != s.Size {
		if err := changeDev(dir, func(s *State) error { s.Size = size; return s.save(dir) }); err != nil {
			return err
		}
	}
	s.endOrphans(ctx)
	if ctx.Err() != nil { // they may still hold their ports
		return nil
	}
	if err := s.portsFree(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding our own program: %w", err)
	}
	d := &devSupervisor{dir: dir, self: self, agents: map[string]*devAgent{}, out: out, show: show}
	return d.run(ctx)
}

// devSupervisor starts an agent for each node that should run one, again
// whenever it has ended.
type devSupervisor struct {
	dir    string
	self   string
	agents map[string]*devAgent
	out    io.Writer
	show   Display
}

// refusedPause is until an agent that has refused its settings is started again: a port
// may have become free.
const refusedPause = 5 * time.Second

type devAgent struct {
	cmd   *exec.Cmd
	done  chan struct{}
	began time.Time
}

func (d *devSupervisor) run(ctx context.Context) error {
	defer d.stopAll()
	for {
		s, err := Read(d.dir)
		if err != nil {
			return err
		}
		for _, n := range s.Living() {
			if err := d.tend(s, n); err != nil {
				return err
			}
		}
		refusals := d.refusals(s)
		if len(refusals) > 0 && len(refusals) == len(s.Living()) {
			return errors.New(refusals[0])
		}
		d.show(ctx, d.out, s, refusals)
		_ = clock.Sleep(ctx, 400*time.Millisecond)
		if _, err := os.Stat(stopFile(d.dir)); err == nil || ctx.Err() != nil {
			fmt.Fprintln(d.out, "\nstopping every node; the data stays in", d.dir)
			return nil
		}
	}
}

func (d *devSupervisor) tend(s State, n Node) error {
	if a := d.agents[n.Name]; a != nil && (!a.ended() || a.refused() && time.Since(a.began) < refusedPause) {
		return nil
	}
	a, err := d.start(s, n)
	d.agents[n.Name] = a
	return err
}

func (a *devAgent) ended() bool { return async.Closed(a.done) }

// refused says that the agent has ended because it does not take its settings.
func (a *devAgent) refused() bool { return a.ended() && a.cmd.ProcessState.ExitCode() == 2 }

// refusals are the last words of the agents that do not start. Only if none does is
// that the end of the cluster.
func (d *devSupervisor) refusals(s State) (all []string) {
	for _, n := range s.Living() {
		if a := d.agents[n.Name]; a != nil && a.refused() {
			log, _ := os.ReadFile(d.logFile(n))
			all = append(all, fmt.Sprintf("the agent of %s does not start:\n%s", n.Name, log[max(0, len(log)-800):]))
		}
	}
	return all
}

func (d *devSupervisor) logFile(n Node) string {
	return filepath.Join(d.dir, "nodes", n.Name+".log")
}

func (d *devSupervisor) start(s State, n Node) (*devAgent, error) {
	if err := durable.MkdirAll(filepath.Join(d.dir, "nodes"), 0o700); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(d.logFile(n), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(d.self, "run", "--cluster", Cluster, "--name", n.Name, "--host", "127.0.0.1",
		"--data-dir", n.dataDir(d.dir), "--peers", s.PeersURL(), "--store", s.StoreURL()+"?create_dir=true",
		"--size", strconv.Itoa(s.Size), "--client-port", strconv.Itoa(n.Client), "--peer-port", strconv.Itoa(n.Client+1),
		"--agent-port", strconv.Itoa(n.Client-1), "--founding-wait", "5s", "--dead-after", "15s", "--backup-interval", "1m",
		"--insecure") // the private directory may be on a share, as in a virtual machine
	if s.TLS {
		cmd.Args = append(cmd.Args, "--tls-dir", s.CADir())
	}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "QUORATE_") || strings.HasPrefix(e, "ETCD_") })
	// Ctrl-C on the terminal is ours to pass on, in our order.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting the agent of %s: %w", n.Name, err)
	}
	a := &devAgent{cmd: cmd, done: make(chan struct{}), began: time.Now()}
	go func() {
		_ = cmd.Wait()
		close(a.done)
	}()
	return a, durable.WriteFile(n.pidFile(d.dir), []byte(strconv.Itoa(cmd.Process.Pid)), 0o600)
}

// fileURL is a path that may hold any character.
func fileURL(path string) string { return (&url.URL{Scheme: "file", Path: path}).String() }

// stopAll ends every agent, which ends its etcd; all at once.
func (d *devSupervisor) stopAll() {
	for _, a := range d.agents {
		_ = a.cmd.Process.Signal(syscall.SIGTERM)
	}
	for _, a := range d.agents {
		if !async.Within(a.done, 40*time.Second) {
			_ = a.cmd.Process.Kill()
			<-a.done
		}
	}
	if s, err := Read(d.dir); err == nil {
		s.endEtcds()
	}
}
