package e2e

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const secret = "open sesame"

// cheapPasswords makes logins fast. At the default cost, one takes seconds under -race.
const cheapPasswords = "--etcd-flags=--bcrypt-cost=4"

// withAuth is a rig whose agents know etcd's root user, before etcd does.
func withAuth(t *testing.T, flags ...string) *rig {
	t.Helper()
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(secret+"\n"), 0o600))
	return newRig(t, append(flags, cheapPasswords, "--etcd-user", "root", "--etcd-password-file", file)...)
}

// asRoot is a client with the password.
func (r *rig) asRoot(names ...string) *clientv3.Client {
	r.t.Helper()
	var eps []string
	for _, n := range names {
		eps = append(eps, r.nodes[n].url(2379))
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: eps, TLS: r.secure, Username: "root", Password: secret, DialTimeout: patience * 5 * time.Second, Logger: zap.NewNop()})
	must(r.t, err)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// enableAuth makes root the only user.
func (r *rig) enableAuth(c *clientv3.Client) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := c.UserAdd(ctx, "root", secret)
	must(r.t, err)
	_, err = c.UserGrantRole(ctx, "root", "root")
	must(r.t, err)
	_, err = c.AuthEnable(ctx)
	must(r.t, err)
}
