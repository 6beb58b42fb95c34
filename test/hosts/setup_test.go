//go:build integration && long

package hosts

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestOnSystemd follows the whole page beside Debian's etcd, with a Prometheus on another machine.
func TestOnSystemd(t *testing.T) {
	scene(t, func(s *site) {
		a, w := s.debianHost("a"), s.workstation()
		followSetup(systemdPage, w, a)
		a.encrypts("etcd", "from the page")
		a.sh("echo 'listen-host: 0.0.0.0' | sudo tee -a /etc/quorate/config.yaml; sudo systemctl restart quorate")
		w.until("curl -fsS http://10.0.0.1:2378/metrics | grep -x 'quorate_ready 1'")
		a.backsUp("on every address")
	})
}

// TestOnK3s follows the page up to k3s's own restore. An etcd stands in for k3s, with its name,
// its files and its two CAs.
func TestOnK3s(t *testing.T) {
	scene(t, func(s *site) {
		const dir = "/var/lib/rancher/k3s/server"
		a, w := s.holdingHosts("a")[0], s.workstation()
		s.run("cp", etcdbin.Etcd(t, etcdbin.V36), a.root+"/opt/k3s")
		a.sh(`sudo sh -ec 'umask 077; mkdir -p ` + dir + `/tls/etcd; cd ` + dir + `/tls/etcd
			request() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key "$@"; }
			issue() { request $2 -CA $1.crt -CAkey $1.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.0.0.1,IP:127.0.0.1; }
			request server-ca; issue server-ca server-client; request peer-ca; issue peer-ca peer-server-client
			systemd-run --unit k3s --same-dir /opt/k3s --name a-1f2e3d4c --data-dir ` + dir + `/db/etcd \
				--listen-client-urls https://127.0.0.1:2379,https://10.0.0.1:2379 --advertise-client-urls https://10.0.0.1:2379 \
				--listen-peer-urls https://127.0.0.1:2380,https://10.0.0.1:2380 --initial-advertise-peer-urls https://10.0.0.1:2380 \
				--client-cert-auth --cert-file server-client.crt --key-file server-client.key --trusted-ca-file server-ca.crt \
				--peer-client-cert-auth --peer-cert-file peer-server-client.crt --peer-key-file peer-server-client.key --peer-trusted-ca-file peer-ca.crt'`)
		followSetup(k3sPage, w, a)
		a.encrypts("root", "from the page")
		w.sh("ssh 10.0.0.1 sudo cat " + dir + "/tls/etcd/server-ca.crt >etcd-ca.crt")
		const curl = "curl -sS --cacert etcd-ca.crt --cert prometheus/tls.crt --key prometheus/tls.key https://10.0.0.1:"
		w.sh(curl + "2378/metrics | grep -x 'quorate_ready 1'")
		w.want(curl+"2378/v1/backup -X POST -o /dev/null -w '%{http_code}'", "403")
		w.want(curl+"2379/metrics -o /dev/null -w '%{http_code}' 2>/dev/null || true", "000")
	})
}

// followSetup runs every block of a page: on the workstation w, or on the member a. It ends where k3s's own commands begin.
func followSetup(page string, w, a *host) {
	raw, err := os.ReadFile("../../docs/" + page)
	must(a.t, err)
	fill := strings.NewReplacer(setupStore, s3Store, "YOUR_KEY_ID", accessKey, "YOUR_SECRET", "secret", "_*_linux_amd64.deb", strings.TrimPrefix(artifact(".deb"), "quorate"))
	for _, step := range tutorialStep.FindAllStringSubmatch(string(raw), -1) {
		on, script := a, fill.Replace(step[1])
		switch has := func(text string) bool { return strings.Contains(script, text) }; {
		case has("make build"):
			on, script = w, "ln -s /dist dist; printf 'User op\\nStrictHostKeyChecking no\\n' >.ssh/config"
		case has("keygen"), has("scp"), has("tls issue"):
			on = w
		case has("quorate status"):
			a.until("sudo quorate status | tee status; grep '^backups ok.*nothing now' status")
		case has("verify --deep"):
			a.backsUp("before the restore test")
			on, script = w, "export "+strings.ReplaceAll(credentials, "\n", " ")+"\n"+script
		case has("backup export"):
			script = strings.Replace(script, `"10m ago"`, "now", 1)
		case has("stop k3s"):
			return
		}
		on.runStep(script, step[2])
	}
}
