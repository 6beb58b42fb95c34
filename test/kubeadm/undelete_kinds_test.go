//go:build integration

package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// resource is a line of `kubectl api-resources`.
type resource struct {
	Name, SingularName, Group, Kind string
	ShortNames                      []string
}

// spellings are the names that kubectl takes for it.
func (r resource) spellings() []string {
	return append([]string{r.Name, r.Kind, cmp.Or(r.SingularName, strings.ToLower(r.Kind)), strings.TrimSuffix(r.Name+"."+r.Group, ".")}, r.ShortNames...)
}

// madeAgain are the kinds that undelete may leave to their controllers.
var madeAgain = []string{"CSIStorageCapacity", "IPAddress", "Lease", "ResourceSlice", "VolumeAttachment"}

// everyKind deletes one object of each stored kind. undelete must find it by each of kubectl's
// names, and --decode must show what kubectl showed.
func everyKind(n *node) {
	resources := outputOf[struct{ Resources []resource }](n, "kubectl api-resources --verbs watch -o json").Resources
	n.sh(`request=$(openssl req -new -key /etc/kubernetes/pki/sa.key -subj /CN=sample | base64 -w0)
		sed "s|REQUEST|$request|" "$HERE/undelete/kinds.yaml" >kinds.yaml; kubectl -n kinds create -f kinds.yaml`)
	names, shown := map[string]string{}, map[string]map[string]any{}
	for _, o := range outputOf[struct{ Items []map[string]any }](n, "kubectl -n kinds get -f kinds.yaml -o json").Items {
		kind := o["kind"].(string)
		names[kind], shown[kind] = metadataOf(o)["name"].(string), o
	}
	n.sh("kubectl -n kinds delete -f kinds.yaml")

	rounds := map[int]map[string]string{} // each has the kinds by KIND/NAME, in one spelling
	for _, r := range resources {
		if names[r.Kind] == "" {
			n.t.Fatalf("kinds.yaml has no %s", r.Kind)
		} else if r.Kind == "Event" { // never comes back
			continue
		}
		for i, spelling := range r.spellings() {
			if rounds[i] == nil {
				rounds[i] = map[string]string{}
			}
			rounds[i][spelling+"/"+names[r.Kind]] = r.Kind
		}
	}
	keys := map[string]string{"Event": "/registry/events/kinds/sample"}
	for _, round := range rounds {
		objects := n.undelete("--dry-run -n kinds " + strings.Join(slices.Sorted(maps.Keys(round)), " "))
		for target, kind := range round {
			o := objects[kind+"/"+names[kind]]
			if keys[kind] = o.Key; o.Action != "create" && (o.Action != "left_out" || !slices.Contains(madeAgain, kind)) {
				n.t.Errorf("%s: the preview has %+v", target, o)
			}
		}
	}
	for kind, want := range shown {
		n.wantDecoded(keys[kind], want)
	}
}

// servedOtherwise names the field of a kind in which kubectl and --decode may differ.
var servedOtherwise = map[string]string{
	"CustomResourceDefinition": "spec",   // the stored version has other fields
	"PersistentVolumeClaim":    "status", // the API server adds the phase Pending when it reads
	"CSINode":                  "status", // empty, and only in newer versions of Kubernetes
}

// wantDecoded compares a key with kubectl's object, at that object's revision.
func (n *node) wantDecoded(key string, want map[string]any) {
	text, err := n.try(fmt.Sprint("quorate data get --decode ", key, " --at ", metadataOf(want)["resourceVersion"], " 2>decode.log"))
	if want["kind"] == "Secret" {
		if !strings.Contains(text, "encrypted") {
			n.t.Errorf("an encrypted Secret is shown as:\n%s", text)
		}
		return
	}
	var got map[string]any
	if err = cmp.Or(err, yaml.Unmarshal([]byte(text), &got)); err != nil || got == nil {
		n.t.Errorf("%s is not decoded: %v\n%s", key, err, text)
		return
	}
	for _, o := range []map[string]any{got, want} {
		o["apiVersion"], _, _ = strings.Cut(fmt.Sprint(o["apiVersion"]), "beta") // some kinds are stored in their beta version
		delete(o, servedOtherwise[want["kind"].(string)])
	}
	if got, want := n.unversioned(got), n.unversioned(want); got != want {
		n.t.Errorf("%s:\n  kubectl %s\n  quorate %s", key, want, got)
	}
}
