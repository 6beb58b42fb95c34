//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestBackupOnlyUnderCIS: another user owns etcd's directory, and the agent is root with few capabilities.
func TestBackupOnlyUnderCIS(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	r.own(etcdbin.V37, []*host{a})
	c := r.client("a")
	r.put(c, "k", "first")
	must(t, os.Chown(a.ownersDir(), 65534, 65534))
	a.way = []string{"setpriv", "--bounding-set", "-all"}
	a.backUp()
	a.showsStatus("not_backed_up", "capability DAC_OVERRIDE")
	a.term()

	example, err := os.ReadFile("../../examples/backup-only/daemonset.yaml")
	must(t, err)
	added := regexp.MustCompile(`add: \[(\w+)\]`).FindSubmatch(example)
	if added == nil {
		t.Fatal("the DaemonSet adds no capability")
	}
	a.way[2] += ",+" + strings.ToLower(string(added[1]))
	a.backUp()
	a.showsStatus("")
	r.putStored(c, "k", "shipped")
	a.passesRestoreTest()
}

// TestBackupOnlyClientCertificateForLoopback: as with k0s, only the peer certificate names a member's address.
func TestBackupOnlyClientCertificateForLoopback(t *testing.T) {
	t.Parallel()
	r, ca := newRig(t), newAuthority(t)
	a, b, local := r.machine("a", 11), r.machine("b", 12), r.machine("local", 13)
	ca.issue("server", 10, local.addr)
	ca.issue("peer", 11, a.addr, b.addr)
	o := r.own(etcdbin.V37, nil)
	o.members = []*host{a, b}
	for i, h := range o.members {
		url := fmt.Sprintf("https://%s:%d", local.addr, 2479+i)
		o.more = []string{"--listen-client-urls", url, "--advertise-client-urls", url, "--trusted-ca-file", ca.file("ca"),
			"--cert-file", ca.file("server"), "--key-file", ca.file("server-key"), "--peer-cert-file", ca.file("peer"), "--peer-key-file", ca.file("peer-key")}
		o.startEtcd(h)
		h.backUp()
	}
	a.showsStatus("", b.addr+":2378")
	if strings.Contains(a.log(), "is not valid") {
		t.Errorf("the agent warns of a certificate:\n%s", a.log())
	}
}

func TestBackupOnlyNonASCIIName(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("zürich", 11)
	o, c := r.own(etcdbin.V37, []*host{a}), r.client(a.name)
	a.backUp()
	a.showsStatus("", `"leader": "zürich"`)
	r.putStored(c, "k", "backed up")
	a.passesRestoreTest()

	a.term()
	a.run(a.ownFlags())
	defer a.term() // the rig ends only an etcd in the usual directory
	a.showsStatus("", "steady_state")
	o.stopEtcd(a)
	r.putStored(c, "k", "adopted")
}

// TestAuthEnabledAfterConnecting: a client logs in when a maintenance call is the first to need that.
func TestAuthEnabledAfterConnecting(t *testing.T) {
	t.Parallel()
	for _, version := range []string{etcdbin.V34, etcdbin.OldV35, etcdbin.V37} {
		t.Run(version, func(t *testing.T) {
			r := newRig(t)
			a := r.machine("a", 11)
			r.own(version, []*host{a}, "--bcrypt-cost", "4")
			ctx, cancel := context.WithTimeout(t.Context(), 2*ownedPatience)
			defer cancel()
			root := etcd.Dial(a.url(2379), etcd.TLSFiles{}, etcd.Credentials{User: "root", Password: func() (string, error) { return secret, nil }})
			defer root.Close()
			r.eventually(ownedPatience, "etcd serves", func() error { return root.Healthy(ctx) })
			r.enableAuth(r.client("a"))
			must(t, root.CheckRoot(ctx))

			_, err := r.asRoot("a").UserChangePassword(ctx, "root", secret) // revokes the token
			must(t, err)
			_, err = root.HashKV(ctx, 0)
			must(t, err)

			anonymous := root.WithoutLogin()
			defer anonymous.Close()
			if err := anonymous.CheckRoot(ctx); !errors.Is(err, etcd.ErrNotRoot) || !strings.Contains(err.Error(), "requires a login") {
				t.Errorf("without a login: %v", err)
			}
		})
	}
}
