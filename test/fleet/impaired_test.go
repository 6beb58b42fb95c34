//go:build integration

package fleet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

// TestImpaired hangs machines of a group that launches before it terminates. The group keeps
// an impaired machine until its replacement votes, and that needs a quorum.
func TestImpaired(t *testing.T) { inOwnProcess(t, testImpaired) }

func testImpaired(t *testing.T) {
	f := oneRegion(t)
	f.scenario(t, "the leader", 3, f.replacesImpaired)
	f.scenario(t, "a majority, which is rebooted", 3, f.rebootsImpaired)
	f.scenario(t, "a majority, which is declared lost", 3, f.givesUpMajority)
	f.scenario(t, "the only machine, which is declared lost", 1, f.givesUpOnlyMachine)
}

// A minority is replaced without an operator.
func (f *fleet) replacesImpaired() {
	m := f.leader()
	f.impair(m)
	f.gone(m)
	f.voters(time.Minute, 3)
	f.inService()
	f.epochsAre(1)
}

// The leader is among the impaired, so their disks may hold writes that no other has.
func (f *fleet) rebootsImpaired() {
	impaired := []*machine{f.leader(), f.follower()}
	f.blocked(impaired, f.impair(impaired...))
	for _, m := range impaired {
		m.reboot()
	}
	f.gone(impaired...) // the group keeps them marked unhealthy
	f.voters(time.Minute, 3)
	f.inService()
	f.epochsAre(1)
}

// The operator comes after a replacement's launching hook has timed out.
func (f *fleet) givesUpMajority() {
	survivor := f.leader()
	impaired := without(f.running(), survivor)
	replacements := f.impair(impaired...)
	f.blocked(impaired, append(replacements, survivor))
	eventually(f.t, 70*time.Second, "the alarm's metric", func() error {
		if !slices.ContainsFunc(f.proxy.Calls(), func(c awsproxy.Call) bool {
			return c.Action == "PutMetricData" && c.At.After(f.began) && bytes.Contains(c.Body, []byte(stack.MetricRecoveryBlocked))
		}) {
			return errors.New("not published")
		}
		return nil
	})
	f.proxy.Terminate(home, replacements[0].id, false)
	f.followAlarm(replacements[1], impaired)
	f.gone(append(impaired, replacements[0])...)
	f.voters(2*time.Minute, 3)
	f.inService()
	f.epochsAre(1, 2)
}

func (f *fleet) givesUpOnlyMachine() {
	f.proxy.Scale(home, f.group(), 1)
	f.voters(90*time.Second, 1)
	f.writer.flows(f.t)
	f.writer.end()
	f.quorate("backup", "create")
	impaired := f.running()
	replacements := f.impair(impaired...)
	f.blocked(impaired, replacements)
	f.quoratectl(replacements[0], "", "backup", "verify", "--all") // the runbook's commands find the store
	f.followAlarm(replacements[0], impaired)
	f.gone(impaired...)
	f.voters(time.Minute, 1)
	f.inService()
	f.epochsAre(1, 2, 3)
	// Its exit code also depends on this machine's disk and clock.
	if out, _ := f.tryQuoratectl(replacements[0], "", "doctor"); !regexp.MustCompile(`store rights +go`).MatchString(out) {
		f.t.Errorf("doctor does not reach the store:\n%s", out)
	}
}

// impair hangs the machines, and returns their replacements.
func (f *fleet) impair(impaired ...*machine) (replacements []*machine) {
	f.t.Helper()
	before := f.running()
	for _, m := range impaired {
		m.hang()
	}
	for _, m := range impaired {
		f.proxy.Impair(home, m.id)
	}
	eventually(f.t, 30*time.Second, "the replacements are launched", func() error {
		if replacements = without(f.running(), before...); len(replacements) != len(impaired) {
			return fmt.Errorf("%d of %d", len(replacements), len(impaired))
		}
		return nil
	})
	return replacements
}

// blocked waits until the agents ask for an operator. By then the group has terminated no
// impaired machine, and no replacement is in service.
func (f *fleet) blocked(impaired, agents []*machine) {
	f.t.Helper()
	for _, m := range agents {
		eventually(f.t, time.Minute, m.id+" asks for an operator", func() error {
			r, err := m.report()
			unnamed := slices.ContainsFunc(impaired, func(i *machine) bool { return !strings.Contains(r.Reason, i.id) })
			if err == nil && (plan.Code(r.Code) != plan.CodeMembersImpaired || unnamed) {
				err = errors.New(r.Reason)
			}
			return err
		})
	}
	for _, m := range impaired {
		if s := f.proxy.State(m.id); s != "" || !slices.Contains(f.running(), m) {
			f.t.Fatalf("the disk of %s is given up without an operator: its state is %q", m.id, s)
		}
	}
}

var alarmCommand = regexp.MustCompile("`sudo \\S+/quoratectl (recover [^`]*)IMPAIRED_ID,...`")

// followAlarm runs the command in the alarm's text on a working machine.
func (f *fleet) followAlarm(on *machine, impaired []*machine) {
	f.t.Helper()
	command := alarmCommand.FindStringSubmatch(f.stacks[home].blocked)
	if command == nil {
		f.t.Fatalf("the alarm gives no command: %s", f.stacks[home].blocked)
	}
	explained := f.quoratectl(on, "", "explain")
	var ids []string
	for _, m := range impaired {
		ids = append(ids, m.id)
		if !strings.Contains(explained, m.id) {
			f.t.Errorf("explain does not name %s:\n%s", m.id, explained)
		}
	}
	f.quoratectl(on, "yes\n", strings.Fields(command[1]+strings.Join(ids, ","))...)
}

func (f *fleet) quoratectl(on *machine, input string, args ...string) string {
	f.t.Helper()
	out, err := f.tryQuoratectl(on, input, args...)
	if err != nil {
		f.t.Fatalf("quoratectl %s on %s: %v: %s", strings.Join(args, " "), on.id, err, out)
	}
	return out
}

// tryQuoratectl runs the stack's script, with the machine's paths and address, and types the input.
func (f *fleet) tryQuoratectl(on *machine, input string, args ...string) (string, error) {
	f.t.Helper()
	made, config := f.stacks[on.region], filepath.Join(f.t.TempDir(), "config.yaml")
	here := strings.NewReplacer("/usr/local/bin/quorate", program, "/etc/quorate/config.yaml", config, "/etc/quorate", on.etc, "/var/lib/quorate", on.dir, "127.0.0.1", on.addr, "0.0.0.0", on.addr)
	must(f.t, os.WriteFile(config, []byte(here.Replace(made.config)), 0o600))
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", here.Replace(made.control), "quoratectl"}, args...)...)
	cmd.Env, cmd.Stdin = on.env, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func without(all []*machine, these ...*machine) []*machine {
	return slices.DeleteFunc(all, func(m *machine) bool { return slices.Contains(these, m) })
}
