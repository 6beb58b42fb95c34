//go:build integration

package e2e

import (
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"
)

// TestWrongName: a newcomer whose own agent would refuse its etcd, or be refused, does not start. One that
// the others refuse says so, and so do they, once: before, all that anybody read was that not
// enough peers answer. A new file mends it, without a restart.
func TestWrongName(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	r := newRig(t, "--founding-wait", "10m")
	a, b, c := r.trio()
	ca.issue("node", 10, a.addr, b.addr, "127.0.0.1")
	ca.issue("other", 20, "10.9.9.9")
	shows := func(prefix, name string) []string {
		return []string{"--" + prefix + "cert-file", ca.file(name), "--" + prefix + "key-file", ca.file(name + "-key"), "--" + prefix + "trusted-ca-file", ca.file("ca")}
	}
	peer := func(name string) []string { return append(shows("peer-", name), "--peer-client-cert-auth") }
	wrong := ca.file("other") + " is not valid for this node's advertised host " + c.addr + "; x509: certificate is valid for 10.9.9.9, not " + c.addr

	if _, errOut, code := r.quorate(append([]string{"run"}, c.args(shows("", "other")...)...)...); code != 2 || !strings.Contains(errOut, "cert-file: "+wrong) {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	if fit, checks, _ := c.examine(peer("other")...); fit || checks["certificate's use"].Say != "peer-cert-file: "+wrong {
		t.Errorf("doctor: fit %v, %+v", fit, checks["certificate's use"])
	}

	ca.sign(&x509.Certificate{SerialNumber: big.NewInt(30), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.ParseIP(c.addr)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, "server")
	noClient := "cert-file: " + ca.file("server") + " is not valid as a client certificate, "
	if _, errOut, code := r.quorate(append([]string{"run", "--client-cert-auth"}, c.args(shows("", "server")...)...)...); code != 2 || !strings.Contains(errOut, noClient) {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	if _, checks, _ := c.examine(shows("peer-", "server")...); !strings.HasPrefix(checks["certificate's use"].Say, "peer-"+noClient) {
		t.Errorf("doctor: %+v", checks["certificate's use"])
	}
	apart := "--etcd-flags=--peer-client-cert-file=" + ca.file("node") + " --peer-client-key-file=" + ca.file("node-key")
	if _, checks, _ := c.examine(append(shows("peer-", "server"), apart)...); checks["certificate's use"].Say != "" {
		t.Errorf("doctor, with another certificate for that: %+v", checks["certificate's use"])
	}

	a.start(peer("node")...)
	c.start(peer("other")...)
	told := "TLS prevents this agent from reaching c: x509: certificate is valid for 10.9.9.9, not " + c.addr
	r.eventually(20*time.Second, "a tells of c", func() error {
		if out, errOut, _ := r.quorate(append([]string{"explain"}, a.args(peer("node")...)...)...); !strings.Contains(out, "waiting for b c") || !strings.Contains(out, told) {
			return errors.New(out + errOut)
		}
		return nil
	})
	status := func() (string, int) {
		out, errOut, code := r.quorate(append([]string{"status", a.agentFlag()}, shows("", "node")...)...)
		return out + errOut, code
	}
	if out, _ := status(); !strings.Contains(out, told) {
		t.Errorf("status does not tell of c:\n%s", out)
	}
	if n := strings.Count(a.log(), "the TLS connection to another agent failed"); n != 1 {
		t.Errorf("a has logged it %d times", n)
	}
	if !strings.Contains(c.log(), "peer-cert-file: "+wrong) {
		t.Error("c has not warned of its certificate")
	}

	ca.issue("other", 21, c.addr, "127.0.0.1")
	b.start(peer("node")...)
	r.eventually(60*time.Second, "three voters", func() error {
		if out, code := status(); code != 0 || !strings.Contains(out, "voters 3/3 healthy") || strings.Contains(out, "TLS prevents") {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
}
