//go:build integration

package e2e

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math/big"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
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

// TestClientCertificateMetric: the metric follows the applications' certificates, and ignores quorate's own.
func TestClientCertificateMetric(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	keys := filepath.Join(r.dir, "keys")
	r.does("keygen", keys)
	for _, h := range []*host{a, b, c} {
		h.start("--keys", keys)
	}
	viewer := r.issued(keys, "viewer", "prometheus")
	r.secureVoters(viewer, a, b, c)
	issue := func(name, valid string) string {
		out := filepath.Join(r.dir, name+valid)
		r.does("tls", "issue", "--keys", keys, "--role", "client", "--valid", valid, "--out", out, name)
		return out
	}
	connect := func(certs string) {
		files := pki.Issued(certs)
		files.ServerName = a.addr
		r.secure = files.Client()
		r.put(r.client("a"), "key", "value")
	}
	series := regexp.MustCompile(`(?m)^quorate_client_certificate_remaining_seconds\{address="127\.[\d.]+",client="(.*)"\} (\S+)$`)
	shows := func(want ...string) { // each client, and its whole days
		t.Helper()
		r.eventually(2*time.Minute, fmt.Sprint("the metric shows ", want), func() error {
			answer, err := pki.Issued(viewer).HTTPClient(10 * time.Second).Get("https://" + a.addr + ":2378/metrics")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			text, _ := io.ReadAll(answer.Body)
			var got []string
			for _, m := range series.FindAllStringSubmatch(string(text), -1) {
				seconds, _ := strconv.ParseFloat(m[2], 64)
				got = append(got, fmt.Sprint(m[1], " ", int(seconds/86400)))
			}
			if !slices.Equal(got, want) {
				return fmt.Errorf("it shows %q", got)
			}
			return nil
		})
	}
	briefly := func(keys string) { r.does("etcdctl", "--keys", keys, "--endpoints", a.addr+":2379", "get", "key") }

	briefly(keys) // with a temporary certificate, which like the members' ends in a week
	connect(issue("web", "100d"))
	shows("web 99")
	connect(issue("app", "10d"))
	briefly(issue("cron", "5d"))
	shows("app 9", "cron 4")
	connect(issue("app", "365d")) // beside the old connection
	shows("cron 4")
	shows("web 99")
}
