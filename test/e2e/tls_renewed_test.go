//go:build integration

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/control"
)

// TestCARenewed replaces the CA and the certificates in one step, as cert-manager does, on one node after another.
func TestCARenewed(t *testing.T) {
	t.Parallel()
	before, after := newAuthority(t), newAuthority(t)
	r := newRig(t)
	a, b, c := r.trio()
	hosts, files := []*host{a, b, c}, map[*host]live{}
	renew := func(ca *authority, h *host) {
		files[h].leaves(ca, 10, h.addr)
		files[h].put("ca", ca.file("ca"))
	}
	for _, h := range hosts {
		l := live{t, t.TempDir()}
		files[h] = l
		renew(before, h)
		h.start("--cert-file", l.file("server"), "--key-file", l.file("server-key"), "--trusted-ca-file", l.file("ca"), "--client-cert-auth",
			"--peer-cert-file", l.file("peer"), "--peer-key-file", l.file("peer-key"), "--peer-trusted-ca-file", l.file("ca"), "--peer-client-cert-auth")
	}
	well := func(what string) {
		t.Helper()
		l := files[a]
		r.eventually(2*time.Minute, what, func() error {
			out, errOut, code := r.quorate("status", a.agentFlag(), "-o", "json", "--cert-file", l.file("admin"), "--key-file", l.file("admin-key"), "--trusted-ca-file", l.file("ca"))
			if code != 0 || parsed[control.Status](t, out).Healthy != 3 {
				return errors.New(out + errOut)
			}
			return nil
		})
	}
	connect := func(ca *authority, h *host) *clientv3.Client {
		etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + h.addr + ":2379"}, TLS: ca.client("admin"), DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
		must(t, err)
		t.Cleanup(func() { etcd.Close() })
		return etcd
	}
	well("three voters")
	pids := watchPIDs(t, a, b, c)

	for _, h := range []*host{a, b} {
		renew(after, h)
		r.eventually(time.Minute, h.name+" waits for c", func() error {
			if !strings.Contains(h.log(), "restart_ca_awaited") {
				return errors.New("not in its log")
			}
			return nil
		})
	}
	r.put(connect(before, c), "k", "old")
	if got := pids.generations(); got != "a1 b1 c1" {
		t.Errorf("etcds while c has the old files: %s", got)
	}

	renew(after, c)
	r.eventually(2*time.Minute, "each etcd restarts once", func() error {
		if got := pids.generations(); got != "a2 b2 c2" {
			return errors.New(got)
		}
		return nil
	})
	well("three voters with the new CA")
	if pids.together != "" {
		t.Errorf("%s were down at once", pids.together)
	}
	old := before.client("admin")
	old.RootCAs.AddCert(after.cert)
	for _, h := range hosts {
		if got, err := connect(after, h).Get(t.Context(), "k"); err != nil || got.Count != 1 {
			t.Errorf("reading from %s: %v, %v", h.name, got, err)
		}
		h.refusesCA(old)
	}
}
