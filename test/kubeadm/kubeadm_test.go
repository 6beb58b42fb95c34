//go:build integration && long

package kubeadm

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const (
	page     = "deploy/kubeadm.md"
	peers    = "a=10.0.0.1,b=10.0.0.2,c=10.0.0.3"
	expiring = "renew the certificate of a connected client.*kube-apiserver"
)

// serves waits until the API server reads what was written at the beginning, and takes a write.
func (n *node) serves() {
	n.t.Helper()
	n.until("kubectl --request-timeout 5s label --overwrite configmap marker at=$RANDOM")
}

// reconnects runs the page's rolling restart. The API server must then use its renewed certificate.
func (n *node) reconnects(curlFlags string, hosts ...string) {
	n.t.Helper()
	const apiServer = "pidof kube-apiserver"
	before := n.sh(apiServer)
	n.sh(n.documented(page, "quorate roll", "roll", "roll --yes"))
	n.serves()
	for _, host := range hosts {
		if got := n.sh("curl -fsS " + curlFlags + " https://" + host + ":2379/quorate/expiring-clients"); got != "[]" {
			n.t.Errorf("%s still has an expiring client: %s", host, got)
		}
	}
	n.until("quorate status >status.log; ! grep '" + expiring + "' status.log")
	if after := n.sh(apiServer); after != before {
		n.t.Errorf("the API server has restarted: process %s, then %s", before, after)
	}
}

// makeExternal tells kubeadm that etcd is external.
func (n *node) makeExternal() {
	// The editor replaces the section, which is indented by four spaces in the ConfigMap.
	n.write(n.dir+"/external.yaml", n.documented(page, "apiserver-etcd-client.crt"))
	n.write(n.dir+"/edit.sed", "/^      local:$/,/^        imageTag:/d\n/^    etcd:$/{r indented.yaml\nd}\n")
	n.sh("sed 's/^/    /' external.yaml >indented.yaml; export KUBE_EDITOR='sed -i -f edit.sed'\n" + n.documented(page, "edit configmap"))
}

// TestNewCluster: kubeadm takes three quorate nodes as its external etcd. The API server's first certificate lasts ten days.
func TestNewCluster(t *testing.T) {
	onNode(t, func(n *node) {
		n.sh("quorate keygen keys; cp -r keys /etc/quorate/")
		for i, name := range []string{"a", "b", "c"} {
			n.write("/etc/quorate/"+name+".yaml", fmt.Sprintf("name: %s\nlisten-host: 10.0.0.%d\ndata-dir: /var/lib/%[1]s\npeers: %[3]s\nkeys: /etc/quorate/keys\nstore: /var/lib/backups\n", name, i+1, peers))
			n.sh(fmt.Sprintf("quorate run --config /etc/quorate/%s.yaml &>agent-%[1]s.log &", name))
		}
		n.sh("ln -s a.yaml /etc/quorate/config.yaml")
		n.statusSays("voters 3/3 healthy")

		const move = "mkdir -p /etc/kubernetes/pki/etcd-client; mv etcd-client/* /etc/kubernetes/pki/etcd-client"
		n.sh(n.documented(page, "tls issue", "--role", "--valid 240h --role") + move)
		n.configure(n.documented(page, "pki/etcd-client/ca.crt"))
		n.sh(n.documented(page, "kubeadm init"))
		n.until("kubectl create configmap marker")
		n.statusSays(expiring)

		n.sh(n.documented(page, "tls issue") + move)
		const dir = "/etc/kubernetes/pki/etcd-client/"
		n.reconnects("--cacert "+dir+"ca.crt --cert "+dir+"tls.crt --key "+dir+"tls.key", "10.0.0.1", "10.0.0.2", "10.0.0.3")
	})
}

// TestAdoption: the etcd of a static pod moves to quorate on a host without an etcd binary, and then
// to the built-in etcd. kubeadm's first certificates last ten days.
func TestAdoption(t *testing.T) {
	onNode(t, func(n *node) {
		n.configure("certificateValidityPeriod: 240h\netcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
		n.sh(n.documented(page, "kubeadm init"))
		n.until("kubectl create configmap marker")

		n.sh(n.documented(page, "adopt.conf") + "quorate keygen /etc/quorate/keys")
		n.write("/etc/quorate/config.yaml", n.documented(page, "etcd-data-dir:", peers, "a=10.0.0.1", "s3://my-bucket?region=eu-central-1", "/var/lib/backups"))
		t.Log(n.sh(n.documented(page, "quorate doctor")))
		n.statusSays("a replacement machine needs etcd " + etcdbin.V36)
		n.sh("! grep 'do not stop' status.log")

		n.sh(n.documented(page, "etcd.yaml.adopted"))
		n.until("quorate status >status.log; ! grep 'not started by quorate' status.log")
		n.statusSays("^a .* " + etcdbin.V36)
		n.serves()
		n.sh("! grep 'etcd exited' status.log")
		n.sh("pidof /var/lib/quorate/etcd-versions/" + etcdbin.V36 + "/etcd")

		n.makeExternal()
		n.sh("kubeadm certs check-expiration >expiry.log; grep apiserver-kubelet-client expiry.log; ! grep etcd-server expiry.log")

		n.sh(n.documented("migrate/hand-run-etcd.md", "sudo quorate upgrade", "upgrade", "upgrade --yes"))
		n.serves()
		n.statusSays(expiring + "-etcd-client")
		n.sh("! grep 'replacement machine' status.log")

		n.sh(n.documented(page, "certs renew"))
		for _, name := range []string{"etcd/server", "etcd/peer", "etcd/healthcheck-client", "apiserver-etcd-client"} {
			n.sh("openssl x509 -noout -checkend $((360 * 86400)) -in /etc/kubernetes/pki/" + name + ".crt")
		}
		n.sh("openssl s_client -connect 10.0.0.1:2379 </dev/null | openssl x509 -noout -checkend $((360 * 86400))")
		const dir = "/etc/kubernetes/pki/etcd/"
		n.reconnects("--cacert "+dir+"ca.crt --cert "+dir+"healthcheck-client.crt --key "+dir+"healthcheck-client.key", "10.0.0.1")
	})
}
