//go:build integration

package chaos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
)

func (m *machine) status() (control.Status, error) {
	return control.NewClient(m.r.scheme+"://"+m.IP+":2378", m.r.web).Status(context.Background())
}

// decided returns nil if the status of one of the machines shows one of these decision codes for it.
func decided(machines []*machine, codes ...string) error {
	var seen []string
	for _, m := range machines {
		s, _ := m.status() // no nodes after an error
		for _, n := range s.Nodes {
			if n.Name != m.name {
				continue
			}
			if slices.Contains(codes, string(n.Code)) {
				return nil
			}
			seen = append(seen, fmt.Sprintf("%s: %s", m, n.Code))
		}
	}
	return fmt.Errorf("want one of the decisions %q, got %q", codes, seen)
}

// healthy returns nil if the agent reports a complete, healthy cluster with a backup of the
// newest epoch and no open roll, and its etcd answers a linearizable read.
func (m *machine) healthy() error {
	s, err := m.status()
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", m, err)
	case s.State != control.Healthy:
		return fmt.Errorf("%s: %s [%s]: %s", m, s.State, s.Code, s.Reason)
	case s.Voters != m.size || s.Healthy != m.size || int(s.Epoch) != m.r.epoch():
		return fmt.Errorf("%s: %d of %d voters are healthy in epoch %d", m, s.Healthy, s.Voters, s.Epoch)
	case s.Backup == nil || s.Backup.Epoch != s.Epoch:
		return fmt.Errorf("%s: epoch %d has no backup", m, s.Epoch)
	case s.Roll != nil:
		return fmt.Errorf("%s: the roll is %s", m, s.Roll.State)
	}
	return m.client.read()
}

// command starts a quorate command against the machine's agent. wait returns its output.
func (m *machine) command(args ...string) (wait func() (string, error)) {
	_, wait = m.launch(args...)
	return wait
}

// launch is command, with a context that ends when the command has exited.
func (m *machine) launch(args ...string) (running context.Context, wait func() (string, error)) {
	m.r.note("quorate %s on %s", strings.Join(args, " "), m)
	ctx, cancel := context.WithTimeout(m.r.t.Context(), patience)
	cmd := exec.CommandContext(ctx, os.Getenv(programVariable), slices.Concat(args, m.r.commandFlags, []string{"--agent", m.IP + ":2378"})...)
	var out strings.Builder
	cmd.Env, cmd.Stdout, cmd.Stderr = m.r.environment(), &out, &out
	must(m.r.t, cmd.Start())
	exited := make(chan error, 1)
	go func() {
		defer cancel()
		exited <- cmd.Wait()
	}()
	return ctx, func() (string, error) {
		err := <-exited
		m.r.note("quorate %s ended (error: %v): %s", args[0], err, strings.ReplaceAll(strings.TrimSpace(out.String()), "\n", " | "))
		return out.String(), err
	}
}

// authorizeRecovery declares members lost, and repeats that until the agent accepts it.
func (m *machine) authorizeRecovery(lost []*machine) {
	var names []string
	for _, l := range lost {
		names = append(names, l.name)
	}
	m.r.await("quorate recover to succeed", func() error {
		if out, err := m.command("recover", "--yes", "--lost", strings.Join(names, ","))(); err != nil {
			time.Sleep(time.Second)
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}
