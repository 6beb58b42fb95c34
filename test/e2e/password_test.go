//go:build integration

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// TestPasswordChanges: the password of etcd's user is changed in etcd, and later in
// the agent's file. In between the member stays ready, and nobody may call the quorum lost;
// after it all is well without a restart.
func TestPasswordChanges(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret), 0o600))
	r := newRig(t, "--size", "1", "--etcd-user", "root", "--etcd-password-file", file)
	a := r.machine("a", 69)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	r.enableAuth(r.client("a"))
	r.eventually(20*time.Second, "a is ready with users", a.ready)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := r.asRoot("a").UserChangePassword(ctx, "root", "another")
	must(t, err)
	a.says(20*time.Second, "etcd_auth_denied")
	if s, err := a.status(); err != nil || s.State != control.Degraded || s.Nodes[0].Health != "denied" {
		t.Errorf("status: %+v, %v", s, err)
	}
	r.does("ready", a.agentFlag())
	if out, said, code := r.quorate("recover", a.agentFlag(), "--empty", "--yes", "--reason", "to try"); code == 0 || !hasQuorum.MatchString(said) {
		t.Errorf("a word is taken while a quorum lives: %d %s %s", code, out, said)
	}

	must(t, os.WriteFile(file, []byte("another"), 0o600))
	r.eventually(20*time.Second, "a is ready with the new password", a.ready)
}
