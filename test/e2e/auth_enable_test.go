//go:build integration

package e2e

import (
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// TestHealthyOnlyWithAuth: with --etcd-enable-auth, the first healthy status means that etcd wants a login.
// The flag does not change a cluster that was bootstrapped without it, and status says so.
func TestHealthyOnlyWithAuth(t *testing.T) {
	t.Parallel()
	r := withAuth(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	a.shows("")
	a.term()
	a.start("--etcd-enable-auth")
	a.shows("auth_off")
	r.put(r.client("a"), "without", "a login")
	a.term()

	r = withAuth(t, "--size", "1", "--etcd-enable-auth")
	a = r.machine("a", 11)
	r.list("a")
	a.start()
	a.shows("")
	if _, err := r.client("a").Put(t.Context(), "without", "a login"); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("a write without a login: %v", err)
	}
}
