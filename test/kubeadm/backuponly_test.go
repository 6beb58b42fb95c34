//go:build integration && long

package kubeadm

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

const (
	tutorialPage     = "start/beside-etcd.md"
	setupPage        = "backup/setup.md"
	restorePage      = "backup/restore-kubernetes.md"
	daemonSetPage    = "backup/setup.md"
	pageStore, store = "s3://my-bucket?region=eu-central-1", "/var/lib/backups"

	bucketAddress = "10.0.0.1:9000"
	s3Store       = pageStore + "&endpoint=http://" + bucketAddress
	accessKey     = "key-of-the-nodes"
)

// TestBackupOnly runs the page's commands: first the one command on the host, and then the DaemonSet.
func TestBackupOnly(t *testing.T) {
	onNode(t, func(n *node) {
		n.configure("etcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
		n.sh(n.documented(page, "kubeadm init"))
		n.sh(strings.TrimSpace(n.documented(tutorialPage, "run --backup-only", "mkdir backups", "mkdir -p "+store, "./backups", store)) + " &>agent.log & echo $! >agent.pid")
		n.statusSays("backup only")
		n.sh(n.documented(tutorialPage, "quorate status") + "sudo quorate journal")
		n.until("quorate status | grep 'are not saved (.* in /etc/kubernetes/pki.*), because the backups are not encrypted'; test ! -e " + store + "/quorate/files")
		n.until("grep 'restore test passed' agent.log")
		t.Log(n.sh("cat agent.log"))
		n.sh("! curl -sk https://10.0.0.1:2378/v1/status")
		n.until("kubectl create configmap web --from-literal colour=blue")
		n.sh("kubectl create deployment web --image localhost/pause:1")
		n.putsBack("sudo quorate")
		n.sh("kill $(cat agent.pid); while kill -0 $(cat agent.pid); do sleep 0.1; done; rm -r /var/lib/quorate/*")

		const inPod = "kubectl -n kube-system exec -i ds/quorate -- quorate"
		applyDaemonSet(n)
		n.until(inPod + " status")
		n.putsBack(inPod)
		n.putsBack("sudo quorate")                                          // on the node, through the pod's agent
		n.until(inPod + " backup verify --deep --scratch /var/lib/quorate") // refused during the agent's own test

		n.backsUp("marker")
		n.statusSays("^backups ok: can restore .*; would lose")
		n.sh("grep 'are not saved: the agent cannot see etcd' status.log")
		n.sh(n.documented(setupPage, "tls issue"))
		const scrape = "curl -fsS --cacert /etc/kubernetes/pki/etcd/ca.crt --cert prometheus/tls.crt --key prometheus/tls.key https://10.0.0.1:"
		n.sh(scrape + "2378/metrics | grep -x 'quorate_ready 1'")
		n.sh("! " + scrape + "2379/metrics")
		n.sh("curl -fsS http://127.0.0.1:2381/metrics | grep ^etcd_server_quota_backend_bytes")
		t.Log(n.sh("set -a; . /etc/quorate/environment; " + n.documented(setupPage, "verify --deep", pageStore, s3Store)))

		n.sh(n.documented(restorePage, "mkdir -p /etc/kubernetes/stopped"))
		n.crash("etcd")
		n.until("! pidof etcd kube-apiserver")
		n.sh("rm -r /var/lib/etcd/member")
		t.Log(n.sh("echo y | " + n.documented(restorePage, "--in-place --at 90210", " --at 90210", "")))
		n.sh(n.documented(restorePage, "stopped/*.yaml"))
		n.serves()
		n.sh("test $(kubectl get configmap marker -o jsonpath='{.metadata.resourceVersion}') -gt 1000000000")
		n.until(inPod + " status >status.log; grep history=1/0 status.log")
		t.Log(n.sh("cat status.log"))
		n.backsUp("later")
		t.Log(n.sh(n.documented(restorePage, "quorate acknowledge")))
	})
}

// putsBack deletes the Deployment and the ConfigMap, and undoes both.
func (n *node) putsBack(quorate string) {
	n.t.Helper()
	const pods = "kubectl get pods -l app=web -o name | grep pod/"
	n.until(pods)
	n.sh("kubectl delete configmap web; kubectl delete deployment web")
	n.until("! " + pods)
	n.t.Log(n.sh(quorate + " undelete --yes deployment/web configmap/web"))
	n.until("kubectl get configmap web -o yaml | grep blue")
	n.until(pods)
}

// applyDaemonSet prepares the nodes as the page says, and changes only the image. The bucket
// accepts only the credentials in /etc/quorate/environment.
func applyDaemonSet(nodes ...*node) {
	first := nodes[0]
	first.serveBucket()
	first.sh(first.documented(setupPage, "quorate keygen"))
	for _, n := range nodes {
		n.sh(`cp "$HERE/../../../packaging/config.yaml" /etc/quorate/; chmod 700 /var/lib/quorate; chown -R 2379:2379 /var/lib/quorate`) // as with the package
		n.sh("mkdir login; cd login; cp -r ~/keys .\n" + n.documented(daemonSetPage, "chown", "YOUR_KEY_ID", accessKey, "YOUR_SECRET", "secret AWS_EC2_METADATA_DISABLED=true"))
	}
	first.t.Log(first.sh(first.documented(daemonSetPage, "kubectl apply", pageStore, s3Store, "registry.example.org/quorate:TAG", "localhost/quorate:test", "/usr/share/doc/quorate", `"$HERE"/../../..`)))
}

func (n *node) serveBucket() {
	var bucket faultys3.Bucket
	ln, err := net.Listen("tcp", bucketAddress)
	must(n.t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+accessKey+"/") {
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
			return
		}
		bucket.ServeHTTP(w, r)
	})}
	go server.Serve(ln)
	n.t.Cleanup(func() { server.Close() })
}

// backsUp creates a ConfigMap, and waits until the store has it.
func (n *node) backsUp(name string) {
	n.t.Helper()
	n.until("kubectl create configmap " + name)
	n.until("sudo quorate data get /registry/configmaps/default/" + name)
}

// crash kills the node's containers of that name.
func (n *node) crash(container string) {
	n.t.Helper()
	n.sh(`for id in $(ctr -n k8s.io containers list -q 'labels."io.kubernetes.container.name"==` + container + `'); do
		ctr -n k8s.io tasks kill --signal KILL "$id" || true # it may have exited
	done`)
}

// stopAgent leaves the node as a reboot would while the API server is stopped: its kubelet knows no DaemonSet.
func (n *node) stopAgent() {
	n.t.Helper()
	n.sh("kill -9 $(cat kubelet.pid)")
	n.crash("quorate")
	n.until("! pidof quorate")
}
