//go:build integration

package kubeadm

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// startBackedUp starts a cluster that encrypts its Secrets, and an agent with --backup-only.
// Leader election is off: on a busy machine it restarts the controller manager, which empties its caches.
func (n *node) startBackedUp() {
	n.sh("mkdir -p /etc/kubernetes/pki")
	n.write("/etc/kubernetes/pki/encryption.yaml", `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: first, secret: "`+n.sh("openssl rand -base64 32")+`"}]}}]}]`)
	n.configure(n.sh(`cat "$HERE/undelete/cluster.yaml"`) + "\netcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
	n.sh(`sed -i 's/^controllerManager: {extraArgs: \[/&{name: leader-elect, value: "false"}, /' kubeadm.yaml; kubeadm init --config kubeadm.yaml`)
	n.sh("quorate run --backup-only --store /var/lib/backups &>agent.log &")
	n.until("grep 'backup taken' agent.log")
}

// step runs a subtest, so that the later steps run after its failure.
func (n *node) step(name string, test func(*node)) {
	n.t.Run(name, func(t *testing.T) { test(&node{t: t, dir: n.dir}) })
}

// outputOf parses the JSON that a script prints.
func outputOf[T any](n *node, script string) (v T) {
	n.t.Helper()
	n.sh("{ " + script + "; } >output.json")
	must(n.t, json.Unmarshal([]byte(n.sh("cat output.json")), &v))
	return v
}

// refuses checks that a command exits with 1, and prints the text.
func (n *node) refuses(command, text string) {
	n.t.Helper()
	if out := n.sh(command + ` || echo "exit code $?"`); !strings.HasSuffix(out, "exit code 1") || !strings.Contains(out, text) {
		n.t.Errorf("%s: want exit code 1 and %q, got:\n%s", command, text, out)
	}
}

type previewed struct {
	Key, Kind, Namespace, Name, Action, Grants, Note string
}

// undelete returns the previewed objects by KIND/NAME.
func (n *node) undelete(args string) map[string]previewed {
	n.t.Helper()
	objects := map[string]previewed{}
	for _, o := range outputOf[struct{ Preview struct{ Objects []previewed } }](n, "quorate undelete -o json "+args).Preview.Objects {
		objects[o.Kind+"/"+o.Name] = o
	}
	return objects
}

func metadataOf(object map[string]any) map[string]any {
	meta, _ := object["metadata"].(map[string]any)
	return meta
}

// unversioned removes an object's resourceVersion, which is etcd's revision, and returns its JSON.
func (n *node) unversioned(object map[string]any) string {
	delete(metadataOf(object), "resourceVersion")
	text, err := json.Marshal(object)
	must(n.t, err)
	return string(text)
}

// objects returns the JSON of the objects that people have made, by "KIND NAMESPACE/NAME".
// It leaves out what changes when controllers report on an object.
func (n *node) objects() map[string]string {
	n.t.Helper()
	const kinds = "ns,pv,crd,clusterrolebindings,deploy,sts,pvc,svc,secrets,cm,sa,roles,rolebindings,databases,widgets"
	all := map[string]string{}
	for _, o := range outputOf[struct{ Items []map[string]any }](n, "kubectl get -A -o json "+kinds).Items {
		meta := metadataOf(o)
		namespace, _ := meta["namespace"].(string)
		if meta["name"] == "kube-root-ca.crt" || strings.HasPrefix(namespace, "kube-") {
			continue
		}
		if status, has := o["status"].(map[string]any); has {
			o["status"] = []any{status["phase"], status["replicas"], status["readyReplicas"]}
		}
		all[fmt.Sprintf("%s %s/%s", o["kind"], namespace, meta["name"])] = n.unversioned(o)
	}
	return all
}

// differences is empty if two results of objects are equal.
func differences(want, got map[string]string) (lines []string) {
	for name, text := range want {
		if got[name] == "" {
			lines = append(lines, name+" is missing")
		} else if got[name] != text {
			lines = append(lines, fmt.Sprintf("%s has changed:\n  was %s\n  is  %s", name, text, got[name]))
		}
	}
	for name := range got {
		if want[name] == "" {
			lines = append(lines, name+" should not exist")
		}
	}
	return lines
}
