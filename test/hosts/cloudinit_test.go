//go:build integration && long

package hosts

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
)

// serveFiles serves a directory by HTTPS, and returns its URL and its certificate.
func (s *site) serveFiles(dir string) (url, certificate string) {
	crt, key := s.dir+"/web.crt", s.dir+"/web.key"
	s.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=files",
		"-addext", "subjectAltName=IP:"+gateway, "-out", crt, "-keyout", key)
	pair, err := tls.LoadX509KeyPair(crt, key)
	must(s.t, err)
	s.serve(443, http.FileServer(http.Dir(dir)), func(ln net.Listener) net.Listener {
		return tls.NewListener(ln, &tls.Config{Certificates: []tls.Certificate{pair}})
	})
	return "https://" + gateway, s.run("cat", crt) + "\n"
}

// seed has cloud-init run this user data at the host's first boot.
func (h *host) seed(userData string) {
	must(h.t, os.Remove(h.root+"/etc/cloud/cloud-init.disabled"))
	h.write("/var/lib/cloud/seed/nocloud/meta-data", "instance-id: "+h.name+"\n")
	h.write("/var/lib/cloud/seed/nocloud/user-data", userData)
}

// TestCloudInit: three machines boot from the same user data, and one gets its keys late. Their
// leader reboots. Then all are lost, and new ones boot.
func TestCloudInit(t *testing.T) {
	scene(t, func(s *site) {
		w := s.workstation()
		url, certificate := s.serveFiles(w.root + "/home/op/bin")
		w.sh(documented(t, "deploy/cloud-init.md", "quorate cloud-init",
			"https://example.org", url, "dns+srv://example.org", peers, "s3://my-bucket", "'"+s3Store+"'"))
		userData, keys := w.sh("cat user-data"), w.root+"/home/op/keys"
		all := []*host{s.newHost("a"), s.newHost("b"), s.newHost("c")}
		start := func(withKeys ...*host) {
			for _, h := range all {
				h.seed(userData + "\n")
				h.write("/etc/ssl/certs/ca-certificates.crt", certificate)
				h.write("/etc/quorate/environment", credentials)
			}
			for _, h := range withKeys {
				s.run("cp", "-r", keys, h.root+"/etc/quorate/keys")
			}
			boot(all...)
		}
		start(all[:2]...)
		for _, h := range all {
			contains(t, h.sh("sudo cloud-init status --wait"), "status: done")
			h.want("id -u quorate; id -g quorate; stat -c %U /var/lib/quorate", "2379\n2379\nquorate")
		}
		all[2].getsKeysLate(keys)
		healthy(all...)
		s.tls = s.clientTLS(keys)
		all[0].commandsWork("sudo quorate")
		s.underWrites(all, func() { s.rebootLeader(all) })

		// These machines are not ssh deploy's to remove.
		contains(t, w.sh("quorate ssh destroy --yes --data --accept-new --hosts "+peers), "nothing to do: quorate is not installed on any")
		healthy(all...)

		s.isProtected(all, func() []*host {
			for _, h := range all {
				h.renew()
			}
			start(all...)
			return all
		})

		// A member with data does not wait for ever.
		all[0].sh("sudo rm /etc/quorate/keys/sign.pem; sudo systemctl restart quorate")
		all[0].until("sudo quorate ready")
	})
}

// getsKeysLate copies the keys as root in two steps. The service must wait for both, and say for what.
func (h *host) getsKeysLate(keys string) {
	waiting, _, _ := strings.Cut(strings.TrimSpace(documented(h.t, "deploy/cloud-init.md", "waiting for the keys")), "…")
	const status = "(sudo systemctl status --full quorate || true) | grep "
	h.until(status + "'" + waiting + "ca.crt '")
	contains(h.t, h.sh("sudo timeout 20 quorate run --config /etc/quorate/config.yaml || echo exit code $?"), "keys: ", "exit code 2")

	h.run("sh", "-ec", `mkdir -m 700 "$1"; cp "$0"/* "$1"; : >"$1/sign.pem"`, keys, h.root+"/etc/quorate/keys")
	h.until(status + "'" + waiting + "sign.pem;'")
	h.until("test $(systemctl show -p NRestarts --value quorate) -ge 1")
	h.want("echo "+agentPID, "0")
	h.run("cp", keys+"/sign.pem", h.root+"/etc/quorate/keys/")
}
