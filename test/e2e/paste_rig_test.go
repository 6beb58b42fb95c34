//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// pasting is an operator's machine. It has no configuration file, and none of the agents' variables.
type pasting struct {
	r      *rig
	agent  string // the flag
	status string // the last output
}

// printedCommand matches a command on a line of its own.
var printedCommand = regexp.MustCompile(`(?m)^(?: {6}|Runbook: )(quorate .*)$`)

// shell runs a line, and answers its question with yes.
func (p *pasting) shell(line string) (output string, err error) {
	ctx, cancel := context.WithTimeout(p.r.t.Context(), 5*time.Minute)
	defer cancel()
	sh := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	sh.Dir, sh.Env, sh.Stdin = p.r.dir, append(os.Environ(), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH")), strings.NewReader("yes\n")
	out, err := sh.CombinedOutput()
	return string(out), err
}

// sees waits until status has the code, or with "" is healthy, and matches the pattern.
func (p *pasting) sees(code status.Code, pattern string) {
	p.r.t.Helper()
	head := `healthy\n`
	if code != "" {
		head = `[a-z ]+ \[` + string(code) + `\]`
	}
	want := regexp.MustCompile(`(?s)^cluster test  ` + head + `.*` + pattern)
	client := control.NewClient("http://"+strings.TrimPrefix(p.agent, "--agent="), http.DefaultClient)
	p.r.eventually(time.Minute, want.String(), func() error {
		if s, err := client.Status(p.r.t.Context()); err != nil || s.Code != code { // cheaper than the command
			return fmt.Errorf("%s: %s (%v)", s.Code, s.Reason, err)
		}
		if p.status, _ = p.shell("quorate status " + p.agent); !want.MatchString(p.status) {
			return errors.New(p.status)
		}
		return nil
	})
}

// command returns the printed command that begins with those words.
func (p *pasting) command(words string) string {
	p.r.t.Helper()
	all := regexp.MustCompile("quorate "+words+"[^`\n]*").FindAllString(p.status, -1)
	if all == nil {
		p.r.t.Fatalf("status has no %q:\n%s", words, p.status)
	}
	return all[len(all)-1]
}

// pastes runs that command, whose output must match the pattern.
func (p *pasting) pastes(words, pattern string) {
	p.r.t.Helper()
	if out, err := p.shell(p.command(words)); !regexp.MustCompile(pattern).MatchString(out) {
		p.r.t.Fatalf("%s: %v, want %s in:\n%s", p.command(words), err, pattern, out)
	}
}
