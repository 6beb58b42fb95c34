//go:build integration && long

package kubeadm

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const (
	tutorialPage     = "start/beside-etcd.md"
	besidePage       = "deploy/backup-only.md"
	pageStore, store = "s3://my-bucket", "/var/lib/backups"
)

// TestBackupOnly runs the page's commands: first the one command on the host, and then the DaemonSet.
func TestBackupOnly(t *testing.T) {
	onNode(t, func(n *node) {
		n.configure("etcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
		n.sh(n.documented(page, "kubeadm init"))
		n.sh(strings.TrimSpace(n.documented(tutorialPage, "run --backup-only", "mkdir backups", "mkdir -p "+store, "./backups", store)) + " &>agent.log & echo $! >agent.pid")
		n.statusSays("backup only")
		n.sh(n.documented(tutorialPage, "quorate status") + "sudo quorate journal")
		n.until("grep 'restore test passed' agent.log")
		t.Log(n.sh("cat agent.log"))
		n.sh("! curl -sk https://10.0.0.1:2378/v1/status")
		n.until("kubectl create configmap web --from-literal colour=blue")
		n.sh("kubectl create deployment web --image localhost/pause:1")
		n.putsBack("sudo quorate")
		n.sh("kill $(cat agent.pid); while kill -0 $(cat agent.pid); do sleep 0.1; done; rm -r /var/lib/quorate/*")

		const inPod = "kubectl -n kube-system exec -i ds/quorate -- quorate"
		n.applyDaemonSet()
		n.until(inPod + " status")
		n.putsBack(inPod)
		n.until(inPod + " backup verify --deep --scratch /var/lib/quorate") // refused during the agent's own test

		n.sh("kubectl create configmap marker; sleep 2")
		n.sh(n.documented(besidePage, "mkdir /etc/kubernetes/stopped") + "pkill -9 -x etcd; pkill -9 -x quorate")
		n.until("! pidof etcd kube-apiserver")
		n.sh("rm -r /var/lib/etcd/member /var/lib/kubelet/pods/*/volumes/*empty-dir/state/*; pkill -9 -x quorate || true")
		n.sh(n.documented(besidePage, "backup export", pageStore, store))
		n.sh(`ln -s "$ETCDUTL" bin/etcdutl` + "\n" + n.documented(besidePage, "etcdutl snapshot restore", ",b=https://10.0.0.2:2380,c=https://10.0.0.3:2380", ""))
		n.serves()
		n.sh("test $(kubectl get configmap marker -o jsonpath='{.metadata.resourceVersion}') -gt 1000000000")
		n.until(inPod + " status >status.log; grep history=1/0 status.log")
		t.Log(n.sh("cat status.log"))
		n.sh("kubectl create configmap later")
		n.until("quorate data get --store " + store + " /registry/configmaps/default/later")
	})
}

// putsBack deletes the Deployment and the ConfigMap, and undoes both.
func (n *node) putsBack(quorate string) {
	n.t.Helper()
	const pods = "kubectl get pods -l app=web -o name | grep pod/"
	n.until(pods)
	n.sh("kubectl delete configmap web; kubectl delete deployment web")
	n.until("! " + pods)
	n.t.Log(n.sh(n.documented(besidePage, "quorate undelete", "sudo quorate undelete", quorate+" undelete --yes")))
	n.until("kubectl get configmap web -o yaml | grep blue")
	n.until(pods)
}

// applyDaemonSet changes only the image, and mounts the directory that stands in for a bucket.
func (n *node) applyDaemonSet() {
	n.t.Helper()
	const example = "examples/backup-only/daemonset.yaml"
	raw, err := os.ReadFile("../../" + example)
	must(n.t, err)
	n.write(n.dir+"/daemonset.yaml", strings.NewReplacer("registry.example.org/quorate:0.4.0", "localhost/quorate:test",
		"volumeMounts:\n", "volumeMounts:\n            - {name: store, mountPath: "+store+"}\n",
		"volumes:\n", "volumes:\n        - {name: store, hostPath: {path: "+store+"}}\n").Replace(string(raw)))
	n.sh(n.documented(besidePage, "create secret", pageStore, store, example, "daemonset.yaml"))
}
