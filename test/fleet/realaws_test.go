//go:build integration

package fleet

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/deploy/stack"
)

// These run `make test-aws` against the emulator.

func withAccount(t *testing.T, test func(*testing.T, *account)) {
	aloneInOwnProcess(t, func(t *testing.T) { test(t, newAccount(t)) })
}

func TestAccountPasses(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		t.Setenv("GOARCH", "riscv64") // left over from a build for other machines
		s := a.makeTestAWS(t, "y\n", a.optIn()...)
		s.awaitOutput("--binary")
		a.downUntil.Store(time.Now().Add(40 * time.Second).UnixNano()) // longer than deploy tries by itself
		s.ends(true)
		s.wantResults("passed, passed, passed, passed, passed, passed, passed")
		s.wantOutput("1 replaced; epoch 1 has all 30 keys", "3 replaced; epoch 2 has all 60 keys", "3 replaced; epoch 2 has all 90 keys", "8 alarms are OK", "Result: passed.")
		a.wantLeft()
		if len(a.everyone) != 3+1+3+3 {
			t.Errorf("%d machines have run, want 10", len(a.everyone))
		}
		a.wantDocumentedRights()
	})
}

var rightInPolicy = regexp.MustCompile(`"[a-z0-9]+:([A-Z][A-Za-z*]+)"`)

// wantDocumentedRights compares the actions' names with the manual's policies. It leaves out S3, whose
// requests do not name theirs.
func (a *account) wantDocumentedRights() {
	allowed := []string{"GetCallerIdentity", "GET", "HEAD", "PUT", "POST", "DELETE"}
	for _, page := range []string{"../../docs/deploy/aws-rights.md", "../realaws/README.md"} {
		text, err := os.ReadFile(page)
		must(a.t, err)
		for _, right := range rightInPolicy.FindAllStringSubmatch(string(text), -1) {
			allowed = append(allowed, right[1])
		}
	}
	for _, action := range slices.Compact(slices.Sorted(slices.Values(a.actions()))) {
		if !slices.ContainsFunc(allowed, func(pattern string) bool { matches, _ := path.Match(pattern, action); return matches }) {
			a.t.Errorf("the manual's policies do not allow %s", action)
		}
	}
}

func TestAccountNeedsConsent(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		t.Setenv("REAL_AWS", "yes") // counts only on the command line
		for says, variables := range map[string][]string{
			"Nothing was contacted":   nil,
			"REAL_AWS=yes":            {"REAL_AWS=no"},
			"DEPLOY_FLAGS takes only": {"REAL_AWS=yes", "DEPLOY_FLAGS=--bucket ours"},
			"want a time":             {"REAL_AWS=yes", "PATIENCE=45"},
		} {
			s := a.makeTestAWS(t, "y\n", variables...)
			s.ends(false)
			s.wantOutput(says)
		}
		if asked := a.actions(); len(asked) > 0 {
			t.Fatalf("it asked AWS for %q", asked)
		}
		for _, answer := range []string{"", "n\n"} {
			s := a.makeTestAWS(t, answer, "REAL_AWS=yes")
			s.ends(false)
			s.wantOutput("account  "+accountID, "region   "+home, "less than $1", "[y/N]", "nothing was created")
		}
		if asked := slices.DeleteFunc(a.actions(), regexp.MustCompile(`^(Get|Describe)[A-Z]`).MatchString); len(asked) > 0 {
			t.Errorf("before a yes, it asked AWS for %q", asked)
		}
	})
}

// TestAccountUnfit: what would fail the test later is refused before the question, until it is put right.
func TestAccountUnfit(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		says := func(answer string, texts ...string) {
			s := a.makeTestAWS(t, answer, a.optIn()...)
			s.ends(false)
			s.wantOutput(texts...)
			if strings.Contains(s.output(), "--size") {
				t.Error("it advises a flag that it does not take")
			}
			a.wantLeft()
		}
		a.commands.deny("GetCommandInvocation")
		says("y\n", "cannot run the test", "ssm:GetCommandInvocation", "lists the rights")
		a.commands.deny()
		a.quota.Store(6) // the update's fourth machine would not start
		says("y\n", "cannot run the test", "--desired-value 8")
		a.quota.Store(8)
		says("n\n", "[y/N]")
	})
}

// TestAccountLosesAKey also has machines that hold up the deletion until they are terminated.
func TestAccountLosesAKey(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		a.commands.edit = func(script string) string {
			return strings.Replace(script, "quorate etcdctl get", "quorate etcdctl del /test-aws/007 >/dev/null; quorate etcdctl get", 1)
		}
		a.formation.onDelete = func(ctx context.Context) {
			if until(ctx, func() bool { return slices.Contains(a.actions(), "TerminateInstances") }) {
				a.region(home).empty(a.formation.made.group)
			}
		}
		s := a.makeTestAWS(t, "y\n", append(a.optIn(), "PATIENCE=100s")...)
		s.ends(false)
		s.wantResults("passed, FAILED, not run, not run, not run, not run, FAILED")
		s.wantOutput("1 of 30 keys are missing or changed", "/test-aws/007", "the state of i-", "terminated by force", "everything that it made is deleted")
		a.wantLeft()
	})
}

// TestAccountCannotBoot has a bucket of binaries that another stack uses.
func TestAccountCannotBoot(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		a.s3(http.MethodPut, binaries, "")
		a.s3(http.MethodPut, binaries+"/quorate-other", "another stack's")
		a.formation.onCreate = func(context.Context) {
			a.s3(http.MethodPut, a.formation.made.bucket+"/"+a.formation.name+"/"+stack.FailedBoots+"/i-1.log", "setup: the volume is missing")
			a.formation.enter("ROLLBACK_COMPLETE")
		}
		s := a.makeTestAWS(t, "y\n", a.optIn()...)
		s.ends(false)
		s.wantResults("FAILED, not run, not run, not run, not run, not run, passed")
		s.wantOutput("ended in ROLLBACK_COMPLETE", "setup: the volume is missing")
		a.wantLeft("bucket " + binaries)
		if _, listing := a.s3(http.MethodGet, binaries, ""); strings.Count(listing, "<Key>") != 1 || !strings.Contains(listing, "<Key>quorate-other<") {
			t.Errorf("want only the other stack's binary: %s", listing)
		}
	})
}

// TestAccountNeverHealthy has a stack that completes without machines. Then the deletion is denied.
func TestAccountNeverHealthy(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		a.formation.onCreate = func(context.Context) {}
		a.commands.deny("DeleteStack")
		s := a.makeTestAWS(t, "y\n", append(a.optIn(), "PATIENCE=40s")...)
		s.ends(false)
		s.wantResults("FAILED, not run, not run, not run, not run, not run, FAILED")
		s.wantOutput("waited 40s for a healthy cluster", "cloudformation:DeleteStack")

		a.commands.deny()
		a.followsAdvice(s.output())
		a.wantLeft("bucket "+binaries, "8 parameters") // the advice has an AWS CLI command for each
	})
}

var deleteCommand = regexp.MustCompile(`(?m)^  \S*quorate (aws delete .*)$`)

// followsAdvice runs the command that the output ends with.
func (a *account) followsAdvice(output string) {
	_, advice, _ := strings.Cut(output, "NOT EVERYTHING IS DELETED")
	line := deleteCommand.FindStringSubmatch(advice)
	if line == nil {
		a.t.Fatal("the output does not say what is left, and how to delete it")
	}
	cmd := exec.Command(program, append(strings.Fields(line[1]), "--yes")...)
	cmd.Env = a.environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		a.t.Fatalf("%s: %v: %s", line[1], err, out)
	}
}

func waitsForEver(ctx context.Context) { <-ctx.Done() }

// TestAccountInterrupted: Ctrl-C, again and again, while CloudFormation cannot delete the stack yet.
func TestAccountInterrupted(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		s := a.interruptsAnUpdate(t)
		s.signal(syscall.SIGINT)
		a.formation.enter("UPDATE_COMPLETE")
		s.ends(false)
		s.wantResults("interrupted, not run, not run, not run, not run, not run, passed")
		a.wantLeft()
	})
}

// TestAccountGivenUp: the update never ends, and the person presses Ctrl-\.
func TestAccountGivenUp(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		s := a.interruptsAnUpdate(t)
		s.signal(syscall.SIGQUIT)
		s.ends(false)
		s.wantResults("interrupted, not run, not run, not run, not run, not run, interrupted")
		a.formation.enter("UPDATE_COMPLETE")
		a.followsAdvice(s.output())
		a.wantLeft("bucket "+binaries, "8 parameters")
	})
}

// interruptsAnUpdate returns once the deletion waits. To save the steps before, the creation turns into an update.
func (a *account) interruptsAnUpdate(t *testing.T) *session {
	a.formation.onCreate = waitsForEver
	s := a.makeTestAWS(t, "y\n", a.optIn()...)
	s.awaitOutput("CREATE_IN_PROGRESS")
	a.formation.enter("UPDATE_IN_PROGRESS")
	s.signal(syscall.SIGINT)
	s.awaitOutput("UPDATE_IN_PROGRESS, which must end first")
	return s
}

// TestAccountTerminalClosed: nobody reads the output any more, while the stack is being created.
func TestAccountTerminalClosed(t *testing.T) {
	withAccount(t, func(t *testing.T, a *account) {
		a.formation.onCreate = waitsForEver
		s := a.makeTestAWS(t, "y\n", a.optIn()...)
		s.awaitOutput("CREATE_IN_PROGRESS")
		must(t, s.pipe.Close())
		s.signal(syscall.SIGHUP)
		s.ends(false)
		eventually(t, time.Minute, "everything is deleted", func() error {
			if left := a.leftovers(); len(left) > 0 {
				return fmt.Errorf("the account has %q", left)
			}
			return nil
		})
	})
}
