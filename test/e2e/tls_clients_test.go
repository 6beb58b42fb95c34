//go:build integration

package e2e

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"
)

// TestClientCertificateExpires: status names a connected client two weeks ahead, until it has gone.
func TestClientCertificateExpires(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, ca := r.machine("a", 11), newAuthority(t)
	r.list("a")
	ca.issue("node", 10, a.addr)
	files := []string{"--cert-file", ca.file("node"), "--key-file", ca.file("node-key"), "--trusted-ca-file", ca.file("ca")}
	a.start(append(files, "--client-cert-auth")...)

	cert, _ := ca.sign(&x509.Certificate{SerialNumber: big.NewInt(11), Subject: pkix.Name{CommonName: "apiserver"}, NotBefore: time.Now().AddDate(-1, 0, 0),
		NotAfter: time.Now().AddDate(0, 0, 13), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, "apiserver")
	r.secure = ca.client("apiserver")
	client := r.client("a")
	r.put(client, "key", "value")
	warns := func(want bool) {
		t.Helper()
		r.eventually(30*time.Second, fmt.Sprint("the warning is shown: ", want), func() error {
			out, _, _ := r.quorate(append([]string{"status", "--agent", a.addr + ":2378"}, files...)...)
			shown := strings.Contains(out, `"apiserver" from 127.`) && strings.Contains(out, "expires "+cert.NotAfter.UTC().Format(time.RFC3339))
			if shown != want || !strings.Contains(out, "voters 1/1 healthy") {
				return fmt.Errorf("status says:\n%s", out)
			}
			return nil
		})
	}
	warns(true)
	must(t, client.Close())
	warns(false)
}
