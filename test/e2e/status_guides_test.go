//go:build integration

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// TestStatusEndsAnOutage pastes the commands that status prints into a shell, under TLS.
func TestStatusEndsAnOutage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	ca, operator := filepath.Join(r.dir, "ca"), filepath.Join(r.dir, "ann's files")
	r.does("tls", "init", ca)
	r.does("tls", "issue", "--tls-dir", ca, "--role", "operator", "--out", operator, "ann")
	a, b, c := r.trio()
	for _, h := range []*host{a, b, c} {
		h.start("--tls-dir", ca)
	}
	reach := []string{a.agentFlag(), "--tls-dir", operator}
	var out string
	shows := func(pattern string) {
		t.Helper()
		r.eventually(2*time.Minute, pattern, func() error {
			var said string
			if out, said, _ = r.quorate(append([]string{"status"}, reach...)...); !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("%s%s", out, said)
			}
			return nil
		})
	}
	shows(`(?s)cluster test  healthy.*last backup`)
	if strings.Contains(out, "Next step") {
		t.Errorf("a healthy cluster has a next step:\n%s", out)
	}
	taken := parsed[cluster.Backup](t, r.does(append([]string{"backup", "create", "-o", "json"}, reach...)...))
	now, _, _ := r.quorate(append([]string{"status", "-o", "json"}, reach...)...)
	if s := parsed[control.Status](t, now); s.Backup.At.Before(taken.At) {
		t.Errorf("status shows the backup %s straight after %s was taken", s.Backup.Key, taken.Key)
	}

	// The CA's own directory stands for a temporary certificate, which the printed command must not name.
	reach[2] = ca
	b.crash()
	shows(`voters_unhealthy`)
	if checks, _, _ := r.quorate(append([]string{"doctor"}, reach...)...); !strings.Contains(checks, "store size") {
		t.Errorf("doctor --agent:\n%s", checks)
	}
	c.crash()
	shows(`(?s)enough members may return.*--tls-dir=` + regexp.QuoteMeta(ca))
	reach[2] = operator
	shows(`(?s)\nb +voter +unresponsive +- .*last heard \w+ ago, at Raft index \d+\nc .*\nno quorum since 20.*\[no_leader\].*never come back.*quorate recover --lost b,c`)
	paste := func(pattern string) string {
		t.Helper()
		line := regexp.MustCompile(pattern).FindString(out)
		shell := exec.Command("sh", "-c", line)
		shell.Env, shell.Stdin = append(os.Environ(), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH")), strings.NewReader("yes\n")
		said, err := shell.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, said)
		}
		return string(said)
	}
	if said := paste(`quorate manual .*`); !strings.Contains(said, "# No quorum") {
		t.Errorf("the runbook's section:\n%s", said)
	}
	if said := paste(`quorate recover --lost .*`); !strings.Contains(said, "The cluster has quorum in epoch 2") {
		t.Errorf("the recovery:\n%s", said)
	}
}
