//go:build integration && long

package hosts

import (
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestSetupPage follows the whole page beside Debian's etcd, with the bare binary and a monitor.
func TestSetupPage(t *testing.T) {
	scene(t, func(s *site) {
		var beats atomic.Int64
		s.serve(8000, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { beats.Add(1) }), nil)
		a, w := s.debianHost("a"), s.workstation()
		a.sh(unpack() + "sudo install bin/quorate /usr/local/bin/")
		followSetup(w, a, func() {
			a.encrypts("etcd", "from the page")
			a.sh("sudo quorate backup setup --yes --listen-host 0.0.0.0")
			a.reboot()
			w.until("curl -fsS http://10.0.0.1:2378/metrics | grep -x 'quorate_ready 1'")
			before := beats.Load()
			a.backsUp("after a reboot")
			eventually(t, "the service sends a heartbeat", func() error { return errorUnless(beats.Load() > before) })
			a.sh("sudo quorate report report.tgz; ! { sudo zcat ./*gz; sudo journalctl; sudo quorate status -o json; } | grep -a -e " + accessKey + " -e " + monitorToken)
			a.want("echo "+monitorToken+" | sudo grep -rlf - /etc/quorate /etc/systemd /var/lib/quorate", "/etc/quorate/environment")
		})
		a.want("pidof quorate || systemctl is-active etcd", "active")
		a.want("sudo quorate data get marker --raw 2>/dev/null", "after a reboot")
	})
}

const monitorToken = "5e3cre7-of-the-check"

func errorUnless(ok bool) error {
	if ok {
		return nil
	}
	return os.ErrNotExist
}

// TestSetupOnK3s follows the pages up to k3s's own restore, on a new machine. An etcd stands in for k3s,
// with its name, its files and its two CAs.
func TestSetupOnK3s(t *testing.T) {
	scene(t, func(s *site) {
		const dir = "/var/lib/rancher/k3s/server"
		s.serve(8000, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), nil)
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
		a.sh("echo K10abc::server:first | sudo install -m600 /dev/stdin " + dir + "/token; sudo dpkg -i /dist/" + artifact(".deb"))
		followSetup(w, a, func() {
			a.encrypts("root", "from the page")
			w.sh("ssh 10.0.0.1 sudo cat " + dir + "/tls/etcd/server-ca.crt >etcd-ca.crt")
			const curl = "curl -sS --cacert etcd-ca.crt --cert prometheus/tls.crt --key prometheus/tls.key https://10.0.0.1:"
			w.sh(curl + "2378/metrics | grep -x 'quorate_ready 1'")
			w.want(curl+"2378/v1/backup -X POST -o /dev/null -w '%{http_code}'", "403")
			w.want(curl+"2379/metrics -o /dev/null -w '%{http_code}' 2>/dev/null || true", "000")
			a.follow(k3sPage, "backup export", `"10m ago"`, "latest")
		})
		a.powerOff()

		w.follow(setupPage, "YOUR_KEY_ID", "YOUR_KEY_ID", accessKey)
		restore := "echo y | " + strings.TrimSpace(documented(t, k3sPage, dir+"/db/etcd", setupStore, s3Store)) + " 2>&1 || echo exit code $?"
		contains(t, w.sh(restore), "-rw------- "+dir+"/token", "restore-kubernetes#k3s-and-rke2", "exit code 1")
		w.want("sudo cat "+dir+"/token; sudo stat -c %a "+dir+"/token "+dir, "K10abc::server:first\n600\n700")
		w.sh("echo K10def::server:fresh | sudo tee " + dir + "/token")
		contains(t, w.sh(restore), "is another token", "exit code 2")
	})
}

// followSetup runs every block of the page: on the workstation w, or on the member a. It calls use before the service is removed.
func followSetup(w, a *host, use func()) {
	raw, err := os.ReadFile("../../docs/" + setupPage)
	must(a.t, err)
	fill := strings.NewReplacer(setupStore, s3Store, "YOUR_KEY_ID", accessKey, "YOUR_SECRET", "secret", "https://hc-ping.com/YOUR-CHECK", "http://"+gateway+":8000/"+monitorToken)
	w.sh("printf 'User op\\nStrictHostKeyChecking no\\n' >.ssh/config")
	service, _, _ := strings.Cut(string(raw), "\n## The DaemonSet\n") // test/kubeadm runs the rest
	for _, step := range tutorialStep.FindAllStringSubmatch(service, -1) {
		on, script, shown := a, fill.Replace(step[1]), step[2]
		switch has := func(text string) bool { return strings.Contains(script, text) }; {
		case has("keygen"), has("scp"), has("tls issue"):
			on = w
		case has("--store") && has("backup setup"):
			shown = strings.Replace(shown, "a, version 3.4.23, in /var/lib/etcd/default", "…", 1)
		case has("verify --deep"):
			a.sh("rm -r keys")
			a.backsUp("before the restore test")
			on, script = w, exportCredentials+script
		case has("--remove"):
			use()
			fallthrough
		default:
			script = "exec <<<y\n" + script
		}
		on.runStep(script, shown)
	}
}

// TestSetupBesideAContainer: etcd has its own root directory and user, and volumes at other paths. Every message
// has the machine's paths, and a new machine gets the certificates back there.
func TestSetupBesideAContainer(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		s.run("install", "-D", etcdbin.Etcd(t, etcdbin.V36), a.root+"/opt/image/etcd")
		const start = `sudo systemd-run --unit container -p RootDirectory=/opt/image -p MountAPIVFS=yes -p User=1 -p BindPaths='/srv/data:/data /srv/wal:/wal' -p BindReadOnlyPaths='/root/tls:/tls /etc/hosts -/lib -/lib64' \
			/etcd --name a --data-dir /data --listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 \
			--client-cert-auth --cert-file /tls/a.crt --key-file /tls/a.key --trusted-ca-file /tls/ca.crt`
		a.sh(`sudo sh -ec 'mkdir /root/tls /srv/data /srv/wal; cd /root/tls
			request() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key "$@"; }
			request ca; request a -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,DNS:localhost
			chown 1 a.key /srv/data /srv/wal'`)
		a.sh(start + " --wal-dir /wal/a")
		a.installPackage()
		a.getKeys("keys")
		a.until("sudo journalctl -u container | tail -n 5; ss -Hltn | grep 127.0.0.1:2379")
		refusal := a.sh(setupCommand(t, "--keys keys --yes") + " 2>&1 || true")
		if contains(t, refusal, "link /srv/data/member/wal", "/srv/wal/a", "nothing was changed"); strings.Contains(refusal, "/proc/") {
			t.Errorf("a path is not the machine's:\n%s", refusal)
		}
		a.sh("sudo ln -s /srv/wal/a /srv/data/member/wal")
		a.startBackupOnly()
		a.encrypts("root", "in a container")

		const describe = "sudo sh -c 'cd /root/tls; stat -c \"%n %a %u\" . *; cat *'"
		had := a.sh(describe)
		a.sh("sudo systemctl stop container; sudo rm -r /root/tls /srv/data/member /srv/wal/a")
		t.Log(a.sh("sudo quorate restore --in-place --yes"))
		a.want(describe, had)
		a.sh(start + " --wal-dir /wal/a")
		a.until("sudo quorate etcdctl get marker | grep 'in a container'")
		a.backsUp("restored")
	})
}

// TestSetupThreeMembers: the printed command sets up the others, and is refused with another store. The CA's
// key is root's, so only a service that runs as root can save it.
func TestSetupThreeMembers(t *testing.T) {
	scene(t, func(s *site) {
		all := s.holdingHosts("a", "b", "c")
		a, b, c := all[0], all[1], all[2]
		s.run("cp", etcdbin.Etcd(t, etcdbin.V36), s.dir+"/share/etcd")
		a.sh(`cd /srv/backups; request() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key "$@"; }
			request ca; request root -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3`)
		for _, h := range all {
			h.sh(strings.ReplaceAll(`sudo useradd -r etcd; sudo cp /srv/backups/etcd /opt; sudo install -Do etcd -m600 -t /etc/etcd /srv/backups/{ca.crt,root.*}
				sudo systemd-run --unit etcd -p User=etcd -p StateDirectory=etcd /opt/etcd --name `+h.name+` --data-dir /var/lib/etcd --client-cert-auth \
				--cert-file /etc/etcd/root.crt --key-file /etc/etcd/root.key --trusted-ca-file /etc/etcd/ca.crt \
				--listen-client-urls https://HOST:2379 --advertise-client-urls https://HOST:2379 --listen-peer-urls http://HOST:2380 --initial-advertise-peer-urls http://HOST:2380 \
				--initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380`, "HOST", h.addr))
			h.installPackage()
			h.getKeys("keys")
		}
		a.until("sudo curl -fs --cacert /etc/etcd/ca.crt --cert /etc/etcd/root.crt --key /etc/etcd/root.key https://10.0.0.1:2379/health")
		a.sh("sudo install -m600 /srv/backups/ca.key /etc/etcd")
		printed := a.sh(setupCommand(t, "--keys keys --yes"))
		contains(t, printed, "4 in /etc/etcd", "User=root", "Also set up")
		command := commandsAfter(t, printed, "and run:") + " --yes"
		contains(t, b.sh(strings.Replace(command, "prefix=etcd", "prefix=typo", 1)+" 2>&1 || true"), "the agent on a backs up to", "nothing was changed")
		contains(t, b.sh(command), "User=etcd", "Also set up c,")
		if printed = c.sh(command); strings.Contains(printed, "Also set up") {
			t.Errorf("every member has an agent, and the last prints:\n%s", printed)
		}
		a.powerOff()
		b.until("sudo quorate etcdctl put marker 'without a'")
		c.until("sudo quorate data get marker --raw | grep 'without a'")
	})
}

// TestSetupOnRKE2: an etcd with a configuration file stands in for RKE2's pod. Only the token is saved,
// because RKE2 refuses certificates on its disk that are newer than those in etcd.
func TestSetupOnRKE2(t *testing.T) {
	scene(t, func(s *site) {
		const dir = "/var/lib/rancher/rke2/server"
		a := s.holdingHosts("a")[0]
		s.run("cp", etcdbin.Etcd(t, etcdbin.V36), a.root+"/opt/etcd")
		a.write(dir+"/db/etcd/config", strings.ReplaceAll(`name: a-1f2e3d4c
data-dir: DIR/db/etcd
listen-client-urls: https://127.0.0.1:2379
advertise-client-urls: https://127.0.0.1:2379
client-transport-security:
  cert-file: DIR/tls/etcd/server-client.crt
  key-file: DIR/tls/etcd/server-client.key
  trusted-ca-file: DIR/tls/etcd/server-ca.crt
  client-cert-auth: true
`, "DIR", dir))
		a.sh(`sudo sh -ec 'umask 077; mkdir -p ` + dir + `/tls/etcd; cd ` + dir + `/tls/etcd; echo K10abc::server:first >../../token
			request() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key "$@"; }
			request server-ca; request server-client -CA server-ca.crt -CAkey server-ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,DNS:localhost
			systemd-run --unit pod /opt/etcd --config-file=` + dir + `/db/etcd/config'`)
		a.installPackage()
		a.getKeys("keys")
		a.until("ss -Hltn | grep 127.0.0.1:2379")
		contains(t, a.sh(setupCommand(t, "--keys keys --yes")), "also saved  "+dir+"/token\n")
		a.encrypts("root", "beside RKE2")
	})
}
