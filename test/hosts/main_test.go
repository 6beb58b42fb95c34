//go:build integration

package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/debian"
)

const (
	version = "1.2.3"
	// distVariable names the output of `make dist VERSION=1.2.3`. If it is not set, the tests build one.
	distVariable = "QUORATE_TEST_DIST"
	// patience only detects a hang.
	patience = 4 * time.Minute
)

// base is the hosts' read-only root.
var base string

func TestMain(m *testing.M) {
	code, err := prepared(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func prepared(m *testing.M) (code int, err error) {
	if base, err = debian.Base(context.Background()); err != nil {
		return 0, err
	}
	if os.Getenv(distVariable) != "" {
		return m.Run(), nil
	}
	dist, err := os.MkdirTemp("", "quorate-dist")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dist)
	if _, err := run("make", "-C", "../..", "dist", "DIST="+dist, "VERSION="+version, "PLATFORMS=linux/"+runtime.GOARCH, "DIST_FLAGS=", "DIST_GZIP=0"); err != nil {
		return 0, err
	}
	if err := errors.Join(os.Chmod(dist, 0o755), os.Setenv(distVariable, dist)); err != nil {
		return 0, err
	}
	return m.Run(), nil
}

// artifact is the name of the release file with that suffix.
func artifact(suffix string) string {
	return "quorate_" + version + "_linux_" + runtime.GOARCH + suffix
}

var codeBlock = regexp.MustCompile("(?m)^```\\w*\\n((?:[^`\\n].*\\n|\\n)+)```$|^\\n((?:    .*\\n)+)")

// documented returns the first code block of a page in docs/ that contains the text. Each
// pair of replacements must apply, so that a test cannot drift from its page.
func documented(t *testing.T, page, text string, replacements ...string) string {
	t.Helper()
	raw, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	for _, m := range codeBlock.FindAllStringSubmatch(string(raw), -1) {
		block := m[1] + strings.ReplaceAll("\n"+m[2], "\n    ", "\n")
		if !strings.Contains(block, text) {
			continue
		}
		for i := 0; i < len(replacements); i += 2 {
			contains(t, block, replacements[i])
		}
		return strings.NewReplacer(append(replacements, "amd64", runtime.GOARCH)...).Replace(block)
	}
	t.Fatalf("no code block of %s contains %q", page, text)
	return ""
}

// run returns a command's output, which an error holds too.
func run(command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(300 * time.Millisecond) {
		if err := try(); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s: %v", what, err)
		}
	}
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Fatalf("want %q in:\n%s", want, text)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
