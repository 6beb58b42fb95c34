//go:build integration

package kubeadm

import (
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// A mistake is made and undone in a namespace of its own, on the application of testdata/undelete/chart.
// It returns a script that must succeed a minute later.
type mistake func(n *node, ns string) (later string)

// TestUndeleteMistakes follows the sections of docs/backup/undelete.md.
func TestUndeleteMistakes(t *testing.T) {
	onNode(t, func(n *node) {
		n.startBackedUp()
		n.sh("kubectl taint node a node-role.kubernetes.io/control-plane-")
		n.step("watchers", watchersSeeEverything)
		mistakes := map[string]mistake{
			"claim": claimInUse, "stuck": stuckNamespace, "emptied": namespaceBeingEmptied, "definition": stuckDefinition, "foreground": foregroundDeletion,
			"manifest": deletedManifest, "pasted": pastedLines, "again": createdAgain, "job": expiredJob, "stopping": stoppingPod, "rewound": rewoundOwner,
			"backlog":        collectorBacklog,
			"helm-encrypted": helmUninstall("secret", ""), "helm-encrypted-kept": helmUninstall("secret", "--keep-history"),
			"helm-readable": helmUninstall("configmap", ""), "helm-readable-kept": helmUninstall("configmap", "--keep-history"),
		}
		later := map[string]string{}
		// These leave workloads without Pods. They come first, so that the others run during the controllers' wait.
		idle := []string{"stopping", "emptied"}
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(mistakes)), func(ns string) bool { return slices.Contains(idle, ns) })
		for _, ns := range slices.Concat(idle, others) {
			n.step(ns, func(n *node) {
				n.sh("kubectl create namespace " + ns)
				n.use(ns)
				later[ns] = mistakes[ns](n, ns)
			})
		}
		for _, ns := range idle {
			n.step(ns+" again", func(n *node) { n.until("quorate undelete --yes namespace/" + ns) })
		}
		time.Sleep(time.Minute) // for the controllers to do harm
		for ns, script := range later {
			n.step(ns+" later", func(n *node) {
				n.use(ns)
				n.sh(`test -z "$(kubectl get all,pvc,cm -o jsonpath={..deletionTimestamp})"`)
				n.sh(isServing)
				n.sh(script)
			})
		}
	})
}

const (
	chart    = `"$HERE/undelete/chart"`
	manifest = "helm template --no-hooks " + chart
	hold     = ` --type merge -p '{"metadata": {"finalizers": ["example.org/hold"]}}'`
	// volumeIsKept fails once the volume has been released for its provisioner to delete.
	volumeIsKept = `kubectl wait pod/db --for condition=Ready; kubectl get pvc data | grep Bound
		kubectl get pv $(kubectl get pvc data -o jsonpath={.spec.volumeName}) | grep Bound`
)

func (n *node) use(namespace string) {
	n.sh("kubectl config set-context --current --namespace " + namespace + "; kubectl wait --for create serviceaccount/default")
}

func (n *node) install() {
	n.sh(manifest + " | kubectl apply -f -")
	n.until(isServing)
}

// isServing checks that the application's pod runs, and its Service has an address that leads there.
const isServing = `kubectl wait deployment/web --for jsonpath={.status.readyReplicas}=1
		kubectl get ipaddress "$(kubectl get service web -o jsonpath={.spec.clusterIP})"
		ip=$(kubectl get pods -l app=web -o jsonpath={..status.podIP}); test -n "$ip"
		kubectl get endpointslices -l kubernetes.io/service-name=web | grep -Fw "$ip"`

func (n *node) installWithVolume(ns string) {
	n.sh(`sed s/NAME/` + ns + `/g "$HERE/undelete/volume.yaml" | kubectl create -f -`)
	n.install()
	n.until(volumeIsKept)
}

// undo runs the command, and checks that it prints each text.
func (n *node) undo(args string, texts ...string) {
	n.t.Helper()
	out := n.sh("quorate undelete --yes " + args)
	n.t.Log(out)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			n.t.Errorf("the output lacks %q", text)
		}
	}
}

// undoIdle is undo where the controllers may start no Pods yet. No other failure is allowed.
func (n *node) undoIdle(args, text string) {
	n.t.Helper()
	n.undo(args+` 2>errors.log || { grep -q "may start none for five minutes" errors.log && ! grep "^    " errors.log | grep -v "five minutes"; }`, text)
}

func claimInUse(n *node, ns string) string {
	n.installWithVolume(ns)
	n.sh("kubectl delete pvc data --wait=false")
	n.undo("pvc/data -n "+ns, "Cancelled the deletion of 1 object")
	n.sh(`kubectl delete pod db --now; sed s/NAME/` + ns + `/g "$HERE/undelete/volume.yaml" | kubectl apply -f -`)
	return volumeIsKept
}

func stuckNamespace(n *node, ns string) string {
	n.installWithVolume(ns)
	n.sh("kubectl create configmap holder; kubectl patch configmap holder" + hold + "; kubectl patch pvc data" + hold)
	n.sh("kubectl delete namespace --wait=false " + ns)
	n.until("kubectl get pvc data | grep Terminating; ! kubectl get deployment web")
	n.refuses("quorate undelete --yes pvc/data -n "+ns, "Retain")
	n.undo("namespace/"+ns, "configmap/holder", "example.org/hold", "cannot reverse cleanup")
	return volumeIsKept + "; kubectl create configmap new; kubectl get configmap holder"
}

// stoppingPod cancels a namespace's deletion while only a stopping Pod keeps its volume.
// The other workloads still exist, but have lost their Pods.
func stoppingPod(n *node, ns string) string {
	n.installWithVolume(ns)
	const othersRun = "test $(kubectl get pods -l other --no-headers | grep -c Running) = 3"
	n.sh(`kubectl create -f "$HERE/undelete/workloads.yaml"`)
	n.until(othersRun)
	n.sh("kubectl delete namespace --wait=false " + ns)
	n.until("kubectl get pod db | grep Terminating")
	n.undoIdle("namespace/"+ns, "once it has stopped")
	return volumeIsKept + "; " + othersRun
}

// namespaceBeingEmptied has a webhook that never answers, so one pass of the namespace controller takes 24 s.
func namespaceBeingEmptied(n *node, ns string) string {
	webhook, err := net.Listen("tcp", "127.0.0.1:0")
	must(n.t, err)
	defer webhook.Close()
	n.install()
	n.sh(`for i in $(seq 8); do kubectl create role slow-$i --verb get --resource pods; done; kubectl create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow}
webhooks:
  - {name: slow.example.org, clientConfig: {url: "https://` + webhook.Addr().String() + `"}, timeoutSeconds: 3, failurePolicy: Ignore, sideEffects: None,
     admissionReviewVersions: [v1], rules: [{apiGroups: ["*"], apiVersions: [v1], operations: [DELETE], resources: [roles]}]}
END`)
	const identities = "kubectl get roles,deployments,services,secrets -o jsonpath={.items[*].metadata.uid}"
	before := n.sh(identities)
	n.sh("kubectl delete namespace --wait=false " + ns + "; kubectl wait --for delete role/slow-1 --timeout 5m")
	n.undoIdle("namespace/"+ns, "Left alone, because they exist")
	return `test "$(` + identities + `)" = "` + before + `"; kubectl get namespace ` + ns + " -o jsonpath={.spec.finalizers} | grep kubernetes"
}

func stuckDefinition(n *node, _ string) string {
	const create = `echo "{\"apiVersion\": \"example.org/v1\", \"kind\": \"Pool\", \"metadata\": {\"name\": \"$name\"}}" | kubectl create -f -`
	n.sh(`kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pools.example.org}
spec: {group: example.org, scope: Namespaced, names: {kind: Pool, plural: pools}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}
END`)
	n.install()
	n.sh("for name in held free; do " + create + "; done; kubectl patch pool held" + hold)
	n.sh("kubectl delete crd pools.example.org --wait=false; kubectl wait --for delete pool/free")
	n.undo("crd/pools.example.org", "Cancelled the deletion of 2 objects")
	// The API server removes the CRD's APIService by itself, and makes it again.
	at := n.sh(`kubectl patch pool held --type merge -p '{"metadata": {"finalizers": null}}' -o jsonpath={.metadata.resourceVersion}`)
	n.sh("kubectl delete crd pools.example.org; kubectl wait --for delete apiservice/v1.example.org")
	n.undo("--all --at "+at, "Brought back 3 objects")
	return `kubectl get pool held free; test -z "$(kubectl get pools -o jsonpath={..deletionTimestamp})"; name=new; ` + create
}

func foregroundDeletion(n *node, ns string) string {
	n.install()
	pod := n.sh("kubectl get pods -o name")
	n.sh("kubectl patch " + pod + hold + "; kubectl delete deployment web --cascade=foreground --wait=false")
	n.until("kubectl get " + pod + " -o yaml | grep deletionTimestamp")
	n.undo("deployment/web -n "+ns, "Cancelled the deletion of 2 objects")
	n.sh("kubectl patch " + pod + ` -p '{"metadata": {"finalizers": null}}'`)
	return "kubectl rollout restart deployment/web; kubectl rollout status deployment/web"
}

// collectorBacklog deletes a StatefulSet while the garbage collector, which sends 20 requests a
// second, has hundreds of other objects to delete first.
func collectorBacklog(n *node, ns string) string {
	const setRuns = "kubectl wait pod/set-0 --for condition=Ready; kubectl get pv set | grep Bound"
	n.install()
	n.sh(`kubectl create -f "$HERE/undelete/set.yaml"; uid=$(kubectl create configmap owner -o jsonpath={.metadata.uid})
		owner='[{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "'$uid'"}]'
		seq -f '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c%g", "ownerReferences": '"$owner"'}}' 600 | kubectl create --validate=false -f -`)
	n.until(setRuns + "; kubectl get pvc data-set-0 -o jsonpath={.metadata.ownerReferences} | grep StatefulSet")
	n.sh("kubectl delete configmap owner --wait=false; kubectl delete statefulset set --wait=false")
	n.undo("statefulset/set -n "+ns, "as a second owner")
	return setRuns
}

func deletedManifest(n *node, ns string) string {
	n.install()
	n.sh(manifest + " | kubectl delete -f -")
	times := strings.Fields(n.sh("quorate undelete -n " + ns + " 2>/dev/null | awk '/history=/ {print $1}'"))
	n.undo("--all -n " + ns + " --at " + times[0] + " --until " + times[len(times)-1])
	return "kubectl get secret web"
}

func pastedLines(n *node, ns string) string {
	n.install()
	n.sh("kubectl -n default create configmap pasted; kubectl -n default delete configmap pasted; kubectl delete deployment,service --all")
	n.undo("$(quorate undelete | grep " + ns + ")")
	return "kubectl -n default get configmap pasted"
}

func createdAgain(n *node, ns string) string {
	n.install()
	n.sh(manifest + " | kubectl delete -f -; " + manifest + ` | sed 's/"1"/"2"/; s/pause:1/missing:1/; s/port: 80/port: 81/' | kubectl apply -f -`)
	names := "secret/web deployment/web service/web -n " + ns
	n.refuses("quorate undelete --yes "+names, "--replace")
	n.undo("--replace "+names, "old content into 3 objects")
	return "kubectl get service web | grep 80/TCP; kubectl get secret web -o jsonpath={.data.password} | base64 -d | grep -x 1; " + manifest + " | kubectl apply -f -"
}

func expiredJob(n *node, ns string) string {
	n.install()
	n.sh(`kubectl create job migrate --image localhost/quorate:test -- quorate version; kubectl wait job/migrate --for condition=Complete --timeout 5m
		kubectl patch job migrate -p '{"spec": {"ttlSecondsAfterFinished": 5}}'; kubectl delete namespace ` + ns)
	n.undo("namespace/"+ns, "past its time to live")
	return "! kubectl get job migrate"
}

// rewoundOwner returns a claim and its owner to the owner's old UID. Many changed objects lie
// between their keys, so the garbage collector has time to see one without the other.
func rewoundOwner(n *node, ns string) string {
	n.installWithVolume(ns)
	const createOwner = `uid=$(kubectl create serviceaccount owner -o jsonpath={.metadata.uid})
		kubectl patch pvc data -p '{"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "ServiceAccount", "name": "owner", "uid": "'$uid'"}]}}'`
	n.sh(`seq -f '{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": "r%g"}}' 60 | kubectl create -f -; ` + createOwner)
	at := n.sh("kubectl create configmap mark -o jsonpath={.metadata.resourceVersion}")
	n.sh("kubectl delete serviceaccount owner --cascade=orphan; kubectl label roles --all changed=yes; " + createOwner)
	// Leases are renewed all the time, so the command may name one as changed by a client.
	n.t.Log(n.sh("quorate rewind --yes --keep-new --prefix /registry/ --at " + at + " || test $? = 1"))
	return volumeIsKept + `; test -z "$(kubectl get roles -l changed -o name)"`
}

// helmUninstall keeps the release's records in Secrets, which this cluster encrypts, or in ConfigMaps.
func helmUninstall(driver, flags string) mistake {
	helm := "HELM_DRIVER=" + driver + " helm "
	upgrade := helm + "upgrade --install --wait --history-max 2 blog " + chart
	return func(n *node, ns string) string {
		n.sh("for i in 1 2 3; do " + upgrade + "; done")
		history := n.sh(helm + "history blog")
		n.sh(helm + "uninstall blog " + flags)
		listing := n.sh("quorate undelete -n " + ns)
		if strings.Count(listing, "history=") != 1 || !strings.Contains(listing, "helm/blog") || !strings.Contains(listing, "routine") {
			n.t.Errorf("want one line, and a count of the rest:\n%s", listing)
		}
		n.undo("helm/blog -n " + ns)
		if got := n.sh(helm + "history blog"); got != history {
			n.t.Errorf("the history is\n%s\nwant\n%s", got, history)
		}
		return upgrade + "; " + helm + "rollback --wait blog"
	}
}
