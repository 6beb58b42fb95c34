//go:build integration && long

package hosts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const (
	kubeadmPage = "deploy/kubeadm.md"
	pageStore   = "s3://my-bucket?region=eu-central-1"
)

// startAgent follows a page from its configuration file to the start of the service.
func (h *host) startAgent(page, config string) {
	h.write("/etc/quorate/config.yaml", config)
	h.write("/home/op/credentials", credentials)
	h.sh("sudo install -m600 credentials /etc/quorate/environment\n" + documented(h.t, page, "quorate doctor"))
}

// bucketWithKeys installs the keys, and returns the settings for encrypted backups of a plain etcd.
func (h *host) bucketWithKeys() string {
	h.getKeys("keys")
	h.sh("sudo install -m644 -D -t /etc/quorate/keys keys/*") // the tests try several users
	return "store: " + s3Store + "\nbackup-key-dir: /etc/quorate/keys\n"
}

// adoptDebian follows the page up to the step that stops the old service.
func adoptDebian(all []*host, replacements ...string) {
	for _, h := range all {
		h.until("systemctl is-active etcd")
		h.getKeys("keys")
		h.sh("ln -s /dist/" + artifact(".deb") + " .\n" + documented(h.t, handRunPage, "adopt.conf"))
		h.startAgent(handRunPage, documented(h.t, handRunPage, "etcd-data-dir:", append(replacements, pageStore, s3Store)...))
	}
	healthy(all...)
	for _, h := range all {
		h.until("sudo quorate status | grep '" + h.name + ".*: a replacement machine needs etcd 3.4.*" + keptVersions + "'")
	}
}

// debianCluster boots three members of Debian's etcd package.
func (s *site) debianCluster() []*host {
	all := s.holdingHosts("a", "b", "c")
	for _, h := range all {
		h.debianEtcd(strings.ReplaceAll(`ETCD_LISTEN_CLIENT_URLS=http://HOST:2379,http://localhost:2379
ETCD_ADVERTISE_CLIENT_URLS=http://HOST:2379
ETCD_LISTEN_PEER_URLS=http://HOST:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://HOST:2380
ETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380
DAEMON_ARGS=--quota-backend-bytes=4294967296
`, "HOST", h.addr))
	}
	return all
}

// TestAdoptDebian: three members of Debian's package move to the deb and back under writes, from the page alone.
func TestAdoptDebian(t *testing.T) {
	scene(t, func(s *site) {
		all := s.debianCluster()
		s.underWrites(all, func() {
			adoptDebian(all)
			for _, h := range all {
				h.sh(documented(t, handRunPage, "systemctl mask"))
				h.runsKept("3.4")
				healthy(all...)
				contains(t, h.sh("ps -ww -o user=,args= -p "+etcdPID), "etcd ", "--quota-backend-bytes=4294967296")
			}
			goBack(all, etcdbin.Etcd(t, etcdbin.V34))
			contains(t, all[0].sh("curl -fs localhost:2379/metrics | grep quota"), "etcd_server_quota_backend_bytes 4.294967296e+09")
		})
	})
}

// TestReplaceAPackagedMachine: a member of an adopted cluster dies, and a machine that never had etcd takes its place.
func TestReplaceAPackagedMachine(t *testing.T) {
	const page, newPeers = "deploy/dead-machine.md", "a=10.0.0.1,b=10.0.0.2,d=10.0.0.4"
	scene(t, func(s *site) {
		all := s.debianCluster()
		adoptDebian(all, "etcd-data-dir:", "dead-after: 20s\netcd-data-dir:")
		for _, h := range all {
			h.sh(documented(t, handRunPage, "systemctl mask"))
			h.runsKept("3.4")
			healthy(all...)
		}
		all[2].powerOff()
		rest, d := all[:2:2], s.holdingHosts("d")[0]
		s.underWrites(rest, func() {
			rest[0].sh(documented(t, page, ">node.tar") + "mv node.tar /srv/backups")
			d.sh("ln -s /srv/backups/node.tar /dist/" + artifact(".deb") + " .\n" + documented(t, page, "apt install"))
			d.write("/home/op/settings", documented(t, page, "peers: "+newPeers))
			d.sh("sudo sed -i -e /^peers:/d -e /^etcd-data-dir:/d /etc/quorate/config.yaml; sudo tee -a /etc/quorate/config.yaml <settings")
			d.sh(documented(t, page, "quorate doctor"))
			healthy(append(rest, d)...)
			for _, h := range rest {
				h.sh("sudo sed -i s/" + peers + "/" + newPeers + "/ /etc/quorate/config.yaml\n" + documented(t, page, "systemctl restart"))
				healthy(append(rest, d)...)
			}
		})
	})
}

// TestDebianToBuiltIn: an etcd with Debian's defaults is adopted, and upgraded as the manual says.
func TestDebianToBuiltIn(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		a.debianEtcd("")
		a.until(`curl -fs localhost:2379/v3/kv/put -d '{"key": "b2xk", "value": "eWVz"}'`)
		adoptDebian([]*host{a}, peers, "a=localhost")
		a.sh(documented(t, handRunPage, "systemctl mask"))
		a.runsKept("3.4")
		a.want("ss -Hltn | grep -e :2378 -e :2379 -e :2380 | grep -vc ' 127.0.0.1:' || true", "0")
		a.sh("sudo quorate backup verify --deep --etcd " + keptVersions)

		for _, v := range []string{etcdbin.V35, etcdbin.V36} {
			s.run("install", "-D", etcdbin.Etcd(t, v), fmt.Sprintf("%s/share/%s/etcd", s.dir, v))
			a.sh(documented(t, handRunPage, "install -D", "etcd-v3.6.18-linux-amd64", "/srv/backups/"+v, "versions/3.6.18", "versions/"+v))
		}
		upgrade := strings.TrimSpace(documented(t, handRunPage, "sudo quorate upgrade"))
		a.until(upgrade + " --plan")
		a.sh(upgrade + " --yes")
		a.want("sudo readlink /proc/"+etcdPID+"/exe", "/usr/bin/quorate")
		a.until("s=$(sudo quorate status); ! echo \"$s\" | grep 'replacement machine'")
		contains(t, a.sh(`curl -fs localhost:2379/v3/kv/range -d '{"key": "b2xk"}'`), "eWVz")
	})
}

// TestAdoptAsRoot covers the service's settings on the kubeadm page. test/kubeadm has the rest, but no systemd.
// It ends with a unit that forbids pidfd_getfd, as the deb's once did.
func TestAdoptAsRoot(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		s.run("cp", etcdbin.Etcd(t, etcdbin.V36), a.root+"/opt/etcd")
		a.sh("sudo systemd-run --unit pod /opt/etcd --name a --data-dir /var/lib/etcd --listen-peer-urls http://localhost:2380")
		a.until("curl -fs localhost:2379/health")
		a.sh("sudo rm /opt/etcd; sudo apt install /dist/" + artifact(".deb") + "\n" + documented(t, kubeadmPage, "adopt.conf"))
		a.startAgent(kubeadmPage, "peers: a=localhost\nsize: 1\netcd-data-dir: /var/lib/etcd\n"+a.bucketWithKeys())
		a.until("sudo quorate status | grep 'a replacement machine needs etcd " + etcdbin.V36 + "'")
		a.sh("sudo systemctl stop pod")
		a.runsKept(etcdbin.V36)

		a.write("/etc/systemd/system/quorate.service.d/forbid.conf", "[Service]\nSystemCallFilter=~pidfd_getfd\n")
		a.sh("sudo systemctl daemon-reload; sudo systemctl restart quorate")
		a.until("sudo quorate status | grep 'requests to a may fail.*SystemCallFilter lacks pidfd_getfd'")
	})
}

// TestAdoptUnderCIS: the pod runs as root, and the user etcd owns its data. doctor refuses each
// drop-in with which the service could not use that data, and the page's works.
func TestAdoptUnderCIS(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		s.run("cp", etcdbin.Etcd(t, etcdbin.V36), a.root+"/opt/etcd")
		a.sh("sudo systemd-run --unit pod /opt/etcd --name a --data-dir /var/lib/etcd --listen-peer-urls http://localhost:2380")
		a.until(`curl -fs localhost:2379/v3/kv/put -d '{"key": "b2xk", "value": "eWVz"}'`)
		a.sh("sudo useradd --system etcd; sudo chown -R etcd: /var/lib/etcd; sudo chmod 700 /var/lib/etcd; sudo apt install /dist/" + artifact(".deb"))
		config := "peers: a=localhost\netcd-data-dir: /var/lib/etcd\n" + a.bucketWithKeys()
		a.write("/etc/quorate/config.yaml", config)
		a.write("/etc/quorate/environment", credentials)
		for _, c := range []struct{ old, new, flags, want string }{
			{" CAP_DAC_OVERRIDE", "", "", "add CAP_DAC_OVERRIDE"},
			{" CAP_DAC_OVERRIDE", "", "--user root", "add CAP_DAC_OVERRIDE"},
			{"User=root", "", "", "user quorate cannot use"},
			{"ReadWritePaths=/var/lib/etcd", "", "", "add ReadWritePaths=/var/lib/etcd"},
			{"ReadWritePaths=", "ReadWritePaths=/absent ", "", "/absent is in the service's ReadWritePaths"},
			{"ReadWritePaths=", "InaccessiblePaths=", "", "InaccessiblePaths hides"},
		} {
			a.sh(documented(t, kubeadmPage, "adopt.conf", c.old, c.new) + "sudo systemctl daemon-reload")
			out := a.sh("! sudo quorate doctor " + c.flags)
			t.Log(out)
			contains(t, out, c.want)
		}
		a.sh(documented(t, kubeadmPage, "adopt.conf"))
		a.startAgent(kubeadmPage, config)
		a.until("sudo quorate status | grep 'a replacement machine needs etcd'")
		a.sh("sudo systemctl stop pod")
		a.runsKept(etcdbin.V36)
		a.want("sudo quorate etcdctl get old --print-value-only; stat -c '%U %a' /var/lib/etcd", "yes\netcd 700")
		a.sh("sudo quorate doctor")
	})
}
