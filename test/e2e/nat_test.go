//go:build integration

package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestBehindNAT runs a node with TLS in a network that has no route to its --host.
func TestBehindNAT(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	r := newRig(t, "--size", "1", "--listen-host", "0.0.0.0")
	a := r.machine("a", 11)
	a.addr = "192.0.2.11"
	r.list("a")
	ca := filepath.Join(r.dir, "ca")
	r.does("tls", "init", ca)
	a.start("--tls-dir", ca, "--backup-interval", "1h")
	r.eventually(20*time.Second, "a healthy cluster with a snapshot", func() error {
		out, _ := a.command("status")
		return containsAll(out, []string{"cluster test  healthy", "(revision 1,"})
	})
	if out, _ := a.command(append([]string{"doctor"}, a.ran...)...); strings.Count(out, "held by this node") != 3 {
		t.Errorf("doctor does not find the agent and its etcd:\n%s", out)
	}
}
