//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestRollRests pauses a roll before it begins, lets it begin, and cancels it
// after the first has restarted.
func TestRollRests(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t)
	names := []string{"a", "b", "c"}
	pids := watchPIDs(t, a, b, c)
	r.does("pause", "--for", "1h", "--reason", "to look at it", a.agentFlag())
	order := a.roll("roll")
	for _, h := range []*host{a, b, c} {
		r.eventually(time.Minute, "for long enough "+h.name+" rests", func() error {
			x, err := h.report()
			switch {
			case err != nil:
				return err
			case x.Code != "restart_paused" && x.Code != "maintenance_paused":
				return errors.New(x.Reason)
			case x.Stale.Why == "" || x.At.Sub(x.Stale.Since) < 12*time.Second:
				return fmt.Errorf("it has been stale since %s", x.Stale.Since)
			}
			return nil
		})
	}
	if got := pids.generations(); got != "a1 b1 c1" {
		t.Errorf("etcds so far: %s, though the house is paused", got)
	}
	if _, errOut, code := r.quorate("roll", "--yes", b.agentFlag()); code != 1 || !strings.Contains(errOut, "roll 1 (restart) is in progress, ordered by") {
		t.Errorf("a second roll: exit code %d, %s", code, errOut)
	}
	r.does("resume", a.agentFlag())
	order.until(t, "restarts")
	r.eventually(time.Minute, "one etcd has restarted", func() error {
		if got := pids.generations(); !strings.Contains(got, "2") {
			return errors.New(got)
		}
		return nil
	})
	if out := r.does("roll", "--cancel", "--reason", "enough", c.agentFlag()); !strings.HasPrefix(out, "roll 1 is cancelled") {
		t.Errorf("the cancellation says %q", out)
	}
	if out, code := order.end(); code != 1 || !strings.Contains(out, "roll 1 has been cancelled: cancelled by") || !strings.Contains(out, ": enough") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	r.rollIs(20*time.Second, cluster.RollCancelled, names...)
	r.voters(40*time.Second, names...)
	if got := pids.generations(); strings.Count(got, "2") == 3 || strings.Count(got, "2") == 0 {
		t.Errorf("etcds so far: %s, want that some have restarted and not all", got)
	}
}

// broken puts into the host's directory of versions one that says its version and
// does nothing else.
func (h *host) broken(version string) {
	h.r.t.Helper()
	dir := filepath.Join(h.dataDir()+"-versions", version)
	must(h.r.t, os.MkdirAll(dir, 0o700))
	script := fmt.Sprintf("#!/bin/sh\ncase \" $* \" in *\" --version \"*) echo etcd Version: %s; exit 0;; esac\necho it is broken >&2\nexit 1\n", version)
	must(h.r.t, os.WriteFile(filepath.Join(dir, "etcd"), []byte(script), 0o700))
}

// TestRolledBack upgrades three members, of which one does not come up as the new
// version: it goes back, and the roll says why it has failed.
func TestRolledBack(t *testing.T) {
	t.Parallel()
	r, a, b, c := formedAs(t, etcdbin.V36)
	names := []string{"a", "b", "c"}
	client := r.client(names...)
	writes := r.load(client, "w", 500*time.Millisecond)
	_, others := r.led(names...)
	bad := others[0]
	for _, args := range [][]string{{"--plan"}, {"--to", etcdbin.V36, "--yes"}} { // there is nothing to upgrade to yet
		out, _, code := r.quorate(append([]string{"upgrade", a.agentFlag()}, args...)...)
		if code != 0 || !strings.Contains(out, "nothing to do: every member runs etcd "+etcdbin.V36+" already") {
			t.Errorf("exit code %d:\n%s", code, out)
		}
	}
	for _, h := range []*host{a, b, c} {
		if h == bad {
			h.broken(etcdbin.V37)
		} else {
			h.versions(etcdbin.V37)
		}
	}
	r.eventually(time.Minute, "all offer the new version", func() error {
		for _, n := range names {
			if x, err := r.nodes[n].report(); err != nil || len(x.Offers) != 2 {
				return fmt.Errorf("%s offers %v, %w", n, x.Offers, err)
			}
		}
		return nil
	})
	var out string
	var code int
	r.eventually(20*time.Second, "the keeper has heard it", func() (err error) {
		if out, _, code = r.quorate("upgrade", "--plan", a.agentFlag()); code != 0 || strings.Contains(out, "nothing to do") {
			err = errors.New(out)
		}
		return err
	})
	if want := "upgrade etcd from 3.6.18 to 3.7.5"; code != 0 || !strings.Contains(out, want) || strings.Count(out, "restart ") != 3 || strings.Count(out, "backup") != 1 {
		t.Errorf("exit code %d, want %q, a backup and three restarts:\n%s", code, want, out)
	}
	out, code = a.roll("upgrade", "--to", etcdbin.V37).end()
	if code != 1 || !strings.Contains(out, "roll 1 has failed: "+bad.name+": etcd 3.7.5: ") || !strings.Contains(out, "ordered as roll 1;") {
		t.Errorf("exit code %d, want that %s has failed in roll 1:\n%s", code, bad.name, out)
	}
	t.Log(out)
	r.voters(40*time.Second, names...)
	r.runs(10*time.Second, etcdbin.V36, bad.name)
	roll := r.rollIs(10*time.Second, cluster.RollFailed, names...)
	if roll.Backup == "" || roll.Hop.String() != etcdbin.V37 {
		t.Errorf("the failed entry is %+v, want one of a hop with a backup", roll)
	}
	writes.end()
	r.wantAcked(client, writes, "w")
	r.eventually(20*time.Second, "a healthy cluster, whose status shows the failed roll", func() error {
		s, err := a.status()
		if err == nil && (s.Roll == nil || s.State != control.Healthy) {
			err = fmt.Errorf("%s: %s, roll %+v", s.State, s.Reason, s.Roll)
		}
		return err
	})
	if table, _, _ := r.quorate("status", a.agentFlag()); !strings.Contains(table, "roll 1 (upgrade to 3.7.5) failed") {
		t.Errorf("status does not tell of roll 1:\n%s", table)
	}
}

// TestRollOfAFlag: etcd's own flags change in the file, and a roll has every member run
// with them; one that no etcd knows changes nothing.
func TestRollOfAFlag(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	r.list("a", "b", "c")
	file := filepath.Join(r.dir, "quorate.yaml")
	flags := func(flag string) {
		t.Helper()
		must(t, os.WriteFile(file+".new", []byte("etcd-flags: ["+flag+"]\n"), 0o600))
		must(t, os.Rename(file+".new", file))
	}
	say := func(what string) {
		t.Helper()
		for _, h := range []*host{a, b, c} {
			r.eventually(30*time.Second, h.name+" says: "+what, func() error {
				if !strings.Contains(h.log(), what) {
					return errors.New("not yet")
				}
				return nil
			})
		}
	}
	run := func(flag string) {
		t.Helper()
		for _, h := range []*host{a, b, c} {
			if line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", h.etcdPID())); err != nil || !strings.Contains(string(line), flag) {
				t.Errorf("%s runs %q, %v", h.name, line, err)
			}
		}
	}
	flags("--snapshot-count=4321")
	for _, h := range []*host{a, b, c} {
		h.start("--config", file)
	}
	r.voters(time.Minute, "a", "b", "c")
	run("--snapshot-count=4321")

	flags("--snapshot-count=1234")
	say("etcd's flags have changed")
	if out, code := a.roll("roll").end(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	run("--snapshot-count=1234")

	flags("--no-such-flag=1")
	say("etcd's flags are unchanged")
	refused := func() {
		t.Helper()
		r.eventually(20*time.Second, "a roll is refused, which would change nothing", func() error {
			out, _, code := r.quorate("roll", "--plan", b.agentFlag())
			if code != 3 || !strings.Contains(out, "refused: a: etcd's flags are unchanged") || !strings.Contains(out, "unknown flag --no-such-flag") {
				return fmt.Errorf("exit code %d:\n%s", code, out)
			}
			return nil
		})
	}
	refused()
	old := a.etcdPID()
	a.killEtcd()
	a.restarted(old)
	run("--snapshot-count=1234")
	a.crash() // the machine reboots, and the line is in the file still
	a.start("--config", file)
	r.voters(time.Minute, "a", "b", "c")
	run("--snapshot-count=1234")
	refused()

	// etcd knows this one, and ends on such a value: it shows with the start.
	flags("--heartbeat-interval=500")
	for _, h := range []*host{a, b, c} {
		r.eventually(30*time.Second, h.name+" takes the flag", func() error {
			if strings.Count(h.log(), "etcd's flags have changed") < 2 {
				return errors.New("not yet")
			}
			return nil
		})
	}
	r.eventually(10*time.Second, "the keeper has heard it", func() error {
		if out, _, code := r.quorate("roll", "--plan", a.agentFlag()); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	rolled := a.roll("roll")
	r.eventually(time.Minute, "one has gone", func() error {
		for _, h := range []*host{a, b, c} {
			if h.hasDecided("restart_now") && h.ready() != nil {
				return nil
			}
		}
		return errors.New("not yet")
	})
	for _, h := range []*host{a, b, c} { // and another one crashes meanwhile
		if h.ready() == nil {
			h.killEtcd()
			break
		}
	}
	if out, code := rolled.end(); code == 0 {
		t.Errorf("a roll that no member came up in is done:\n%s", out)
	}
	r.voters(time.Minute, "a", "b", "c")
	run("--snapshot-count=1234")
}
