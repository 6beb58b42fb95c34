//go:build integration

package hosts

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/testutil/stranger"
)

// keysSetting is the line of packaging/config.yaml that an operator uncomments.
const keysSetting = "keys: /etc/quorate/keys\n"

// asOwner runs a script on the operator's own machine, which has the release's binary.
func (s *site) asOwner(script string) {
	s.t.Helper()
	const install = `mkdir -p "$0/owner"; cd "$0/owner"; PATH=$PWD:$PATH; [ -e quorate ] || tar -xzf "$` + distVariable + `/$1" quorate` + "\n"
	s.run("sh", "-ec", install+script, s.dir, artifact(".tar.gz"))
}

// keys returns the operator's directory of keys. The first call makes it.
func (s *site) keys() string {
	s.asOwner("[ -e keys ] || {" + documented(s.t, "start/install.md", "quorate keygen") + "}")
	return s.dir + "/owner/keys"
}

// getKeys copies the operator's keys to a directory in op's home, as scp would.
func (h *host) getKeys(dir string) {
	h.run("cp", "-rT", h.keys(), h.root+"/home/op/"+dir)
	h.sh("sudo chown -R op: " + dir)
}

// clientTLS issues an application's certificate from a directory of keys.
func (s *site) clientTLS(keys string) *tls.Config {
	out := s.t.TempDir() + "/app"
	s.asOwner("quorate tls issue --keys " + keys + " --role client --out " + out + " app")
	pair, err := tls.LoadX509KeyPair(out+"/tls.crt", out+"/tls.key")
	must(s.t, err)
	ca, err := os.ReadFile(out + "/ca.crt")
	must(s.t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	return config
}

// secrets are an application's keys and values. The store gets the first in a snapshot, and the second only in the log.
var secrets = [2]struct{ key, value string }{{"vault/Kq7xSnapshot", "Zr4mFirstPassword"}, {"vault/Jw3vLog", "Yt8nSecondPassword"}}

// isProtected holds for a new cluster, however it was installed. Nobody without a certificate gets an
// answer, the bucket shows nothing, and the data outlives every machine. rebuild returns the new machines.
func (s *site) isProtected(all []*host, rebuild func() []*host) []*host {
	s.t.Helper()
	s.storeSecrets(all)
	if open := s.openPorts(all); open != nil {
		s.t.Errorf("a host without credentials gets answers:\n%s", strings.Join(open, "\n"))
	}
	if shown := s.shownInBucket(); shown != nil {
		s.t.Errorf("the bucket shows keys or values in %q", shown)
	}
	return s.outlivesMachines(all, rebuild)
}

func (s *site) storeSecrets(all []*host) {
	s.t.Helper()
	c := s.client(all...)
	for i, secret := range secrets {
		eventually(s.t, "a write succeeds", func() error {
			ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
			defer cancel()
			_, err := c.Put(ctx, secret.key, secret.value)
			return err
		})
		if i == 0 {
			all[0].until("sudo quorate backup create")
		}
		all[0].until("sudo quorate data get " + secret.key + " --raw | grep -x " + secret.value)
	}
}

// outlivesMachines cuts the power of all. Nothing but rebuild may be needed to get the secrets back.
func (s *site) outlivesMachines(all []*host, rebuild func() []*host) []*host {
	s.t.Helper()
	for _, h := range all {
		h.powerOff()
	}
	all = rebuild()
	for _, h := range all {
		h.until("sudo quorate ready || { sudo quorate status; false; }")
	}
	c := s.client(all...)
	for _, secret := range secrets {
		eventually(s.t, secret.key+" is back", func() error {
			ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
			defer cancel()
			got, err := c.Get(ctx, secret.key)
			if err == nil && (len(got.Kvs) != 1 || string(got.Kvs[0].Value) != secret.value) {
				s.t.Fatalf("%s is %v after the recovery", secret.key, got.Kvs)
			}
			return err
		})
	}
	return all
}

// openPorts lists what answers on the hosts' ports, except SSH's: in plain text, without a
// certificate, or to a certificate of another cluster.
func (s *site) openPorts(all []*host) (open []string) {
	s.asOwner("[ -e other ] || quorate keygen other")
	foreign := s.clientTLS("other").Certificates
	for _, h := range all {
		ports := strings.Fields(h.sh(`ss -Hltn | awk '$4 !~ /^(127\.|\[::1\])|:22$/ { sub(/.*:/, "", $4); print $4 }' | sort -u`))
		contains(s.t, strings.Join(ports, " "), "2378 2379 2380")
		for _, port := range ports {
			open = slices.Concat(open, stranger.Gets(h.addr+":"+port), stranger.Gets(h.addr+":"+port, foreign...))
		}
	}
	return open
}

// shownInBucket lists the objects in which a secret's key or value can be read.
func (s *site) shownInBucket() (shown []string) {
	words := []string{secrets[0].key, secrets[0].value, secrets[1].key, secrets[1].value}
	names := s.bucket.Keys("")
	contains(s.t, strings.Join(names, "\n"), "/backups/", "/log/")
	for _, name := range names {
		object, _ := s.bucket.Get(name)
		if stranger.Reads(append([]byte(name), object...), words...) {
			shown = append(shown, name)
		}
	}
	return shown
}
