//go:build integration

package e2e

import (
	"crypto/ecdsa"
	"crypto/tls"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// This file sets up the two sides of a comparison. quorate has its defaults for a new cluster: mutual
// TLS, and encrypted, signed backups. Plain etcd has mutual TLS for its clients and peers.

func newOurs(t testing.TB, flags ...string) *rig { return newProtectedRig(t, flags...) }

// formOurs returns three healthy voters.
func formOurs(t testing.TB, flags ...string) *rig {
	r := newOurs(t, flags...)
	r.trio()
	r.forms()
	return r
}

func formTheirs(t testing.TB, way plainWay) *plain {
	way.ca, way.peerTLS = newAuthority(t), true
	return newPlain(t, way)
}

// formTheirsOn starts etcd's own binary on hosts of a rig from newOurs, and returns the process IDs once
// all members are healthy. The rig's clients can use them.
func (r *rig) formTheirsOn(hosts ...*host) (pids []int) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(r.keysDir, "ca.crt"), filepath.Join(r.keysDir, "ca.key"))
	must(r.t, err)
	ca := &authority{t: r.t, dir: r.t.TempDir(), cert: pair.Leaf, key: pair.PrivateKey.(*ecdsa.PrivateKey)}
	ca.write("ca", "CERTIFICATE", pair.Leaf.Raw)
	var initial []string
	for _, h := range hosts {
		initial = append(initial, h.name+"="+h.url(2380))
		ca.issue(h.name, 10, h.addr, "127.0.0.1", "localhost") // peers on loopback connect from there
	}
	binary := etcdbin.Etcd(r.t, etcdbin.V37)
	for _, h := range hosts {
		args := slices.Concat(h.way, []string{binary, "--name", h.name, "--data-dir", r.t.TempDir(), "--initial-cluster", strings.Join(initial, ","),
			"--listen-client-urls", h.url(2379), "--advertise-client-urls", h.url(2379),
			"--listen-peer-urls", h.url(2380), "--initial-advertise-peer-urls", h.url(2380)})
		for _, port := range []string{"--", "--peer-"} {
			args = append(args, port+"cert-file", ca.file(h.name), port+"key-file", ca.file(h.name+"-key"), port+"trusted-ca-file", ca.file("ca"), port+"client-cert-auth")
		}
		cmd := exec.Command(args[0], args[1:]...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL} // an agent's etcd has its own session too
		must(r.t, cmd.Start())
		r.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		pids = append(pids, cmd.Process.Pid)
	}
	awaitServing(r.t, r.web, clientURLsOf(hosts))
	return pids
}

func clientURLsOf(hosts []*host) (urls []string) {
	for _, h := range hosts {
		urls = append(urls, h.url(2379))
	}
	return urls
}

// clientTLS is nil for a cluster without TLS.
func (p *plain) clientTLS() *tls.Config {
	if p.way.ca == nil {
		return nil
	}
	return p.way.ca.client("client")
}

func dialAll(b *testing.B, secure *tls.Config, endpoints []string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, TLS: secure, Logger: zap.NewNop()})
	must(b, err)
	return c
}

// operatorDir has the certificate of the rig's clients, in the form of --tls-dir.
func (r *rig) operatorDir() string { return filepath.Join(r.dir, "operator") }
