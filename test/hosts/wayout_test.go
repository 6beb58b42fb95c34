//go:build integration && long

package hosts

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const goingBackPage = "migrate/going-back.md"

// goBack follows that page to a plain etcd. more names further code blocks that prepare each member.
func goBack(all []*host, etcd string, more ...string) {
	t := all[0].t
	for _, h := range all {
		h.run("install", etcd, h.root+"/usr/local/bin/etcd")
		for _, block := range append([]string{"systemctl unmask"}, more...) {
			h.sh(documented(t, goingBackPage, block))
		}
	}
	all[0].sh(documented(t, goingBackPage, "leaving quorate"))
	for _, h := range all {
		h.sh(documented(t, goingBackPage, "enable --now etcd", "sleep 1", "sleep 1; [ $SECONDS -lt 200 ] || { sudo journalctl -u etcd -n 20; exit 1; }"))
		h.want("pidof quorate || systemctl is-active etcd", "active")
	}
}

// TestGoingBack: the cluster of docs/production.md becomes plain etcd under writes. It then does
// without quorate's files, and at last without its CAs.
func TestGoingBack(t *testing.T) {
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		w.sh(deployment(t, "--etcd-flags=--quota-backend-bytes=3000000000"))
		w.sh("quorate tls issue --keys keys --role client --out app app")
		healthy(all...)
		const ctl = "quorate etcdctl --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379 --cacert app/ca.crt --cert app/tls.crt --key app/tls.key "
		members := w.sh(ctl + "member list")
		w.sh("(for ((i = 0; ; i++)); do " + ctl + "put k$i x && echo k$i >>acked; [ -e stop ] && break; sleep 0.3; done; touch stopped) &>writes &")
		goBack(all, etcdbin.Etcd(t, etcdbin.V37), "peer-ca.key", "-days 365")
		w.until("touch stop; test -e stopped")
		t.Log(w.sh("cut -c-200 writes | sort | uniq -c"))

		for _, h := range all {
			h.sh("sudo rm -r /opt/quorate /var/lib/quorate/tls\n" + documented(t, goingBackPage, "-days 365"))
			h.sh("for f in node peer; do sudo openssl x509 -checkend $((360 * 86400)) -in /etc/etcd-plain/$f.pem; done")
			h.reboot()
			w.until(ctl + "endpoint health")
		}
		contains(t, w.sh("curl -fsS --cacert app/ca.crt --cert app/tls.crt --key app/tls.key https://10.0.0.1:2379/metrics | grep quota"), "etcd_server_quota_backend_bytes 3e+09")

		const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
		const issue = request + "-CA /srv/backups/own.crt -CAkey /srv/backups/own.key -addext basicConstraints=CA:FALSE -subj /CN=leaf "
		onEach := func(script string) {
			for _, h := range all {
				h.sh("sudo bash -ec 'cd /etc/etcd-plain; " + strings.ReplaceAll(script, "HOST", h.addr) + "'")
				w.until(ctl + "endpoint health")
			}
		}
		w.sh(request + "-subj /CN=own -out /srv/backups/own.crt -keyout /srv/backups/own.key; cat /srv/backups/own.crt >>app/ca.crt")
		onEach("tee -a ca.crt peer-ca.crt </srv/backups/own.crt; systemctl restart etcd")
		onEach(issue + "-addext subjectAltName=IP:HOST -out crt -keyout key; cat crt key | tee node.pem >peer.pem")
		w.sh(issue + "-out app/tls.crt -keyout app/tls.key; cp /srv/backups/own.crt app/ca.crt")
		onEach("tee ca.crt peer-ca.crt </srv/backups/own.crt; rm ca.key peer-ca.key; systemctl restart etcd")

		w.want(ctl+"member list", members)
		w.want("test -s acked; "+ctl+"get k --prefix --keys-only >found; grep -vxFf found acked || true", "")
	})
}
