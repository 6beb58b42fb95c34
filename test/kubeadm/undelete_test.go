//go:build integration

package kubeadm

import (
	"strings"
	"testing"
	"time"
)

// TestUndelete undoes deletions while the controllers run. A minute later, the cluster must be as it
// was, except for what was deleted on purpose. testdata/undelete/objects.sh creates the objects.
func TestUndelete(t *testing.T) {
	onNode(t, func(n *node) {
		n.startBackedUp()
		n.sh(`"$HERE/undelete/objects.sh"`)
		n.step("every kind", everyKind)
		n.until("for ns in shop apps; do kubectl -n $ns wait deploy,sts --all --for jsonpath={.status.readyReplicas}=1; done")
		n.until("kubectl -n apps get pvc data-db-0 -o jsonpath={.metadata.ownerReferences} | grep StatefulSet")
		n.step("volumes before", podsReadTheirData)
		n.sh("quorate data get /registry/secrets/apps/password | grep -a k8s:enc:aescbc")
		n.sh("kubectl -n shop delete rolebinding revoked; kubectl -n apps delete widget retired")
		n.awaitGone("configmap/retired")

		want := n.objects()
		for _, name := range []string{"ClusterRoleBinding /revoked", "Deployment apps/web-2", "Service shop/loses-port", "Service shop/loses-address"} {
			delete(want, name)
		}
		n.step("namespace", undeleteNamespace)
		n.step("deployments", undeleteDeployments)
		n.step("owner", undeleteOwner)
		n.step("definition", undeleteDefinition)

		time.Sleep(time.Minute) // for the controllers to do harm
		wrong := differences(want, n.objects())
		for deadline := time.Now().Add(time.Minute); wrong != nil && time.Now().Before(deadline); wrong = differences(want, n.objects()) {
			time.Sleep(2 * time.Second) // pods start slowly on a busy machine
		}
		if wrong != nil {
			t.Error(strings.Join(wrong, "\n"))
		}
		n.step("volumes after", podsReadTheirData)
		n.wantAllocated()
		n.sh("kubectl -n shop get endpointslices -l kubernetes.io/service-name=web | grep -Fw $(kubectl -n shop get pods -l app=web -o jsonpath={..status.podIP})")
		n.sh("kubectl -n shop --as clerk get secret till")
		n.refuses("kubectl -n shop --as former get secret till", "Forbidden")
		if got := n.sh("kubectl -n apps get pods -o jsonpath={..labels.app}"); got != "db foreground orphan web" {
			t.Errorf("there are pods of %s", got)
		}
	})
}

func podsReadTheirData(n *node) {
	for _, namespace := range []string{"shop", "apps"} {
		if got := n.sh("kubectl -n " + namespace + " exec db-0 -- /cat /data/name /secret/password"); got != namespace+"\nopen sesame" {
			n.t.Errorf("lost write: the pod in %s reads %q from its volume and its Secret", namespace, got)
		}
	}
}

// awaitGone waits until the namespace apps has none of these objects.
func (n *node) awaitGone(objects string) {
	n.t.Helper()
	n.until("left=$(kubectl -n apps get --ignore-not-found -o name " + objects + `); test -z "$left"`)
}

// wantAllocated checks that no other Service can get the port or the address of shop/web.
func (n *node) wantAllocated() {
	n.t.Helper()
	n.refuses("kubectl create service nodeport same-port --tcp 80 --node-port 30080", "already allocated")
	n.refuses("kubectl create service clusterip same-address --tcp 80 --clusterip $(kubectl -n shop get service web -o jsonpath={.spec.clusterIP})", "already allocated")
}

// wantListed checks that the listing has one line with the first text, and none with the others.
func (n *node) wantListed(root string, taken ...string) {
	n.t.Helper()
	listing := n.sh("quorate undelete")
	if strings.Count(listing, root) != 1 {
		n.t.Errorf("want one line with %q:\n%s", root, listing)
	}
	for _, text := range taken {
		if strings.Contains(listing, text) {
			n.t.Errorf("want no line with %q:\n%s", text, listing)
		}
	}
}

func undeleteNamespace(n *node) {
	n.sh("kubectl delete namespace shop --wait=false; kubectl delete clusterrolebinding revoked")
	const emptied = `left=$(kubectl -n shop get deploy,pods,pvc,svc,secrets -o name); test -z "$left"`
	n.until(emptied)
	if o := n.undelete("namespace/shop --dry-run")["ConfigMap/held"]; o.Action != "cancel" {
		n.t.Errorf("want the deletion cancelled, got %+v", o)
	}
	n.sh(emptied)
	n.sh(`kubectl -n shop patch configmap held -p '{"metadata": {"finalizers": null}}'; kubectl wait --for delete namespace/shop --timeout 5m`)
	n.until("kubectl get pv shop | grep Released")
	n.sh("kubectl -n kube-public create service nodeport takes-port --tcp 80 --node-port 30081")
	n.sh("kubectl -n kube-public create service clusterip takes-address --tcp 80 --clusterip 10.96.0.81")
	n.wantListed("namespace/shop", "/web", "/db", "/data-db-0", "/till", "/held", "/10.96.0.81")
	n.t.Log(n.sh("quorate undelete namespace/shop --dry-run"))

	objects := n.undelete("namespace/shop --yes && exit 3; test $? = 1") // two Services cannot come back
	n.wantAllocated()
	for name, taken := range map[string]string{"Service/loses-port": "30081", "Service/loses-address": "10.96.0.81"} {
		if o := objects[name]; o.Action != "blocked" || !strings.Contains(o.Note, taken) {
			n.t.Errorf("%s: want it blocked by %s, got %+v", name, taken, o)
		}
	}
	if !strings.Contains(objects["RoleBinding/reader"].Grants, "clerk") || objects["Deployment/web"].Grants != "" {
		n.t.Errorf("the wrong objects are marked as granting rights: %+v", objects)
	}
	n.refuses("kubectl create service nodeport other-port --tcp 80 --node-port 30081", "already allocated")
}

func undeleteDeployments(n *node) {
	const orphan = "kubectl -n apps get pods -l app=orphan -o jsonpath={..metadata.uid}"
	before := n.sh(orphan)
	n.sh("kubectl -n apps delete deployment web web-2; for how in foreground orphan; do kubectl -n apps delete deployment $how --cascade=$how; done")
	n.awaitGone("replicasets,pods -l 'app in (web, web-2, foreground)'")
	n.wantListed("deployment/foreground", "/foreground-", "/web-2-")
	n.t.Log(n.sh("quorate undelete deployment/web -n apps --yes; quorate undelete deploy/foreground deploy/orphan -n apps --yes"))
	n.until("kubectl -n apps get replicasets -l app=orphan -o jsonpath={..ownerReferences} | grep Deployment")
	if after := n.sh(orphan); after != before {
		n.t.Errorf("the orphaned pod %s was replaced by %s", before, after)
	}
}

// undeleteOwner deletes a custom resource. It owns an encrypted Secret, and a StatefulSet that owns its claim.
func undeleteOwner(n *node) {
	n.sh("kubectl -n apps delete database db")
	n.awaitGone("statefulset/db pod/db-0 pvc/data-db-0 secret/password")
	n.until("kubectl get pv apps | grep Released")
	if o := n.undelete("database/db -n apps --yes && exit 3; test $? = 1")["Secret/password"]; o.Action != "left_out" || !strings.Contains(o.Note, "name it") {
		n.t.Errorf("want advice for a Secret whose owner cannot be read, got %+v", o)
	}
	n.t.Log(n.sh("quorate undelete database/db secret/password -n apps --yes"))
}

func undeleteDefinition(n *node) {
	n.sh("kubectl delete crd widgets.example.org")
	n.awaitGone("configmap/left configmap/right")
	n.wantListed("/widgets.example.org", "/left", "/right")
	n.t.Log(n.sh("quorate undelete crd/widgets.example.org --yes"))
}
