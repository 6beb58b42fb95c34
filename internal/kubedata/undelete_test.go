package kubedata

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	web, replicas = "deployments/shop/web", "replicasets/shop/web-1"
	db, dbClaim   = "statefulsets/shop/db", "persistentvolumeclaims/shop/data-db-0"
	widget        = "example.org/widgets/shop/widget"
	settings      = "configmaps/shop/settings"
	withTemplate  = `"spec":{"volumeClaimTemplates":[{"metadata":{"name":"data"}}]}`
	newUID        = `meta "uid":"new"`
)

// play runs each scene on a cluster with the namespace shop.
func play(t *testing.T, scenes map[string]func(*rig)) {
	for name, scene := range scenes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.putAll("namespaces/default", "namespaces/shop", widgetCRD)
				scene(r)
			})
		})
	}
}

func (r *rig) deployment() {
	r.put(web)
	r.put(replicas, "owner "+web)
	r.put("pods/shop/web-1-a", "owner "+replicas)
}

func TestWhatComesBack(t *testing.T) {
	play(t, map[string]func(*rig){
		"a namespace, and nothing else": func(r *rig) {
			r.putAll("serviceaccounts/shop/default", "rolebindings/shop/revoked", "events/shop/e", "configmaps/shop/kube-root-ca.crt", "configmaps/shop-2/other", "secrets/shop/stuck")
			r.put("rolebindings/shop/admins", `"roleRef":{"kind":"ClusterRole","name":"admin"},"subjects":[{"kind":"Group","name":"ops"}]`)
			r.deployment()
			r.del("rolebindings/shop/revoked")
			r.mark("secrets/shop/stuck")
			before := r.value("namespaces/shop") + r.value(web)
			r.mark("namespaces/shop")
			r.put(web, `"spec":{"replicas":0}`)
			r.del("configmaps/shop-2/other")
			r.hours(30)
			r.deleteShop()
			r.undelete("ns/shop", "shop default | admins | web web-1", "create admins: ClusterRole admin to Group ops", "left_out web-1-a", "not bring back 1 object", "Created:5")
			if after := r.value("namespaces/shop") + r.value(web); after != before {
				r.t.Errorf("got %s, want %s", after, before)
			}
		},
		"a second run keeps a later revocation": func(r *rig) {
			r.put("rolebindings/shop/admins")
			r.deleteShop()
			r.undelete("ns/shop", "shop | admins")
			r.del("rolebindings/shop/admins")
			r.undelete("ns/shop", "", "deleted again")
			r.undelete("rolebinding/admins", "admins")
		},
		"an exact name, after its cascade": func(r *rig) {
			r.deployment()
			r.put(web + "-2")
			r.del(web, web+"-2")
			r.del(replicas)
			r.undelete("rs/web-1", "", "its owner deployment/web is gone")
			r.undelete("deploy/wbe", "", "no deletion of deployment/wbe -n shop", "\n  deployment/web -n shop")
			r.undelete("deplyment/web", "", "did you mean deployment?")
			r.undelete("deplyment.apps/web", "", "of that kind", "\n  deployment/web -n shop")
			r.undelete("deploy/web", "web web-1")
		},
		"no orphan that was deleted later": func(r *rig) {
			r.deployment()
			r.mark(web, "orphan")
			r.put(replicas)
			r.del(web, replicas)
			r.undelete("deploy/web", "web")
		},
		"no dependent of a replaced owner": func(r *rig) {
			r.deployment()
			r.put(settings)
			r.deleteShop()
			r.undelete("cm/settings", "", "namespace/shop does not exist")
			r.put("namespaces/shop", newUID)
			r.put(web, newUID)
			r.undelete("ns/shop", "settings", "exists web: it was created again", "blocked web-1")
		},
		"a CRD": func(r *rig) {
			r.put(widget)
			r.put(settings, "owner "+widget)
			r.mark(widgetCRD)
			r.del(widget, widgetCRD, settings)
			r.undelete("wd/widget", "", "customresourcedefinition/widgets.example.org does not exist")
			r.undelete("crd/widgets.example.org", "widgets.example.org | pause | widget settings")
		},
		"only endpoints that a person wrote": func(r *rig) {
			r.put("services/specs/shop/a", `"spec":{"selector":{"app":"a"}}`)
			r.putAll("services/endpoints/shop/a", "services/specs/shop/b", "services/endpoints/shop/b")
			r.del("services/specs/shop/a", "services/endpoints/shop/a", "services/specs/shop/b", "services/endpoints/shop/b")
			r.undelete("svc/a svc/b", "b a b", "left_out a")
		},
		"an encrypted dependent, if it is named": func(r *rig) {
			r.put(widget)
			r.encrypt("secrets/shop/password")
			before := r.value("secrets/shop/password")
			r.del(widget, "secrets/shop/password")
			r.undelete("wd/widget secret/password", "widget password")
			r.holds("secrets/shop/password", before)
			r.del(widget, "secrets/shop/password")
			r.undelete("wd/widget", "", "left_out password: it was deleted right after", "cannot come back: its operator might replace secret/password")
		},
		"an encrypted namespace, with --at": func(r *rig) {
			r.encrypt("namespaces/shop")
			r.put(settings)
			at, before := r.now(), r.value("namespaces/shop")
			r.encrypt("namespaces/shop")
			r.del(settings, "namespaces/shop")
			r.undelete("ns/shop", "", "give --at")
			r.undeleteAt(at, "ns/shop", "shop | settings")
			r.holds("namespaces/shop", before)
		},
		"another prefix": func(r *rig) {
			r.del("namespaces/default", "namespaces/shop")
			r.prefix = "/kubernetes.io/a/"
			r.putAll("namespaces/shop", settings)
			r.del(settings)
			r.undelete("cm/settings", "settings")
			r.write("/b/namespaces/default", []byte("{}"))
			r.undelete("cm/settings", "", "give the API server's --etcd-prefix")
		},
	})
}

func TestSearch(t *testing.T) {
	play(t, map[string]func(*rig){
		"a month of log": func(r *rig) {
			r.hours(700)
			r.putAll(settings, web)
			at := r.now()
			r.del(settings)
			r.hours(30)
			r.del(web)
			r.hours(1)
			for _, c := range []struct {
				at              cluster.Point
				object, written string
				periods         int
			}{{object: "cm/never", periods: 25}, {object: "deplyoment/other"}, {object: "deploy/wbe", periods: 3}, {object: "deploy/web", written: "web", periods: 2}, {at, "cm/settings", "settings", 1}} {
				if r.undeleteAt(c.at, c.object, c.written, ""); r.read != c.periods {
					r.t.Errorf("%s: read %d periods, want %d", c.object, r.read, c.periods)
				}
			}
		},
		"--at chooses the deletion and the state": func(r *rig) {
			r.put(settings, `"data":{"v":"first"}`)
			r.put("roles/shop/revoked")
			early := r.now()
			r.put(settings, `"data":{"v":"second"}`)
			r.del("roles/shop/revoked")
			r.deleteShop()
			terminating := r.point(len(r.log) - 1)
			r.put("namespaces/shop", newUID)
			r.put(settings, newUID)
			r.deleteShop()
			r.undeleteAt(terminating, "ns/shop", "shop | settings")
			r.holds(settings, "second")
			r.deleteShop()
			r.undeleteAt(early, "ns/shop", "shop | settings", "without later changes")
			r.holds(settings, "first")
		},
		"a second run with --at keeps later revocations": func(r *rig) {
			r.put("rolebindings/shop/admins")
			r.encrypt("secrets/shop/token")
			at := r.now()
			r.put(settings)
			r.deleteShop()
			r.hours(2)
			r.undeleteAt(at, "ns/shop", "shop | admins | token", "left_out settings: it was created after --at")
			r.encrypt("secrets/shop/token")
			r.del("rolebindings/shop/admins", "secrets/shop/token")
			r.undeleteAt(at, "ns/shop", "", "deleted again")
		},
		"another kind of that name does not end the search": func(r *rig) {
			r.putAll(web, "configmaps/ci/web")
			r.del(web)
			r.hours(5)
			r.del("configmaps/ci/web")
			r.undeleteAt(r.now(), "deploy/web", "", "no deletion of deployment/web -n shop after --at", "use --at history=1/0@6")
			r.undelete("deploy/web", "web")
		},
		"a wrong prefix": func(r *rig) {
			r.query.Prefix = "/registy"
			r.undelete("", "", "no key below /registy/")
		},
		"a store that is behind": func(r *rig) {
			r.put(settings)
			r.del(settings)
			r.put(settings, newUID)
			r.stored = len(r.log)
			r.del(settings)
			r.undelete("cm/settings", "", "the latest deletions are unknown")
		},
		"a beginning that is not stored": func(r *rig) {
			r.mark("namespaces/shop")
			r.starts = []int{len(r.log)}
			r.del("namespaces/shop")
			r.undelete("ns/shop", "", "does not show when the deletion of namespace/shop began")
		},
		"a cascade is one line": func(r *rig) {
			r.deployment()
			r.putAll(settings, widget, db)
			r.del(web, replicas, "pods/shop/web-1-a")
			r.deleteShop()
			r.undelete("ns/shop", "any")
			r.del(settings)
			r.mark(widget)
			p, err := r.plan(cluster.Point{})
			r.must(err)
			var got []string
			for _, d := range p.Deletions {
				got = append(got, fmt.Sprint(d.Short(), " ", d.Took, d.Exists, d.UnderWay))
			}
			if !slices.Equal(got, []string{"deployment/web 1 false false", "namespace/shop 3 true false", "configmap/settings 0 false false", "widget.example.org/widget 0 true true"}) {
				r.t.Errorf("got %q", got)
			}
		},
	})
}

func TestVolumes(t *testing.T) {
	bound := func(r *rig, policy, uid string) {
		r.put(disk, fmt.Sprintf(`"spec":{"persistentVolumeReclaimPolicy":%q,"claimRef":{"namespace":"shop","name":"data-db-0","uid":%q}}`, policy, uid))
	}
	deleted := func(r *rig, policy string) {
		bound(r, policy, dbClaim)
		r.put(dbClaim, `"spec":{"volumeName":"disk"}`)
		r.put(db, withTemplate)
		r.del(db, dbClaim)
	}
	play(t, map[string]func(*rig){
		"retained": func(r *rig) {
			deleted(r, "Retain")
			r.undelete("sts/db", "", "would start on a new, empty volume; name persistentvolumeclaim/data-db-0")
			r.undelete("sts/db pvc/data-db-0", "data-db-0 | db", "create data-db-0: \n")
		},
		"deleted": func(r *rig) {
			deleted(r, "Delete")
			r.del(disk)
			r.undelete("pv/disk", "", "would delete it, with any data")
			r.undelete("pvc/data-db-0", "data-db-0", "its data cannot come back")
		},
		"created again": func(r *rig) {
			r.putAll(dbClaim, widget)
			r.put(db, withTemplate, "owner "+widget)
			r.deleteShop()
			r.put("namespaces/shop", newUID)
			r.put(dbClaim, newUID)
			r.undelete("ns/shop", "", "blocked widget: statefulset/db would start on another volume")
			r.del(dbClaim)
			r.undelete("ns/shop", "data-db-0 | widget db")
		},
		"deleted long after --at": func(r *rig) {
			r.put(dbClaim)
			r.put(db, withTemplate)
			at := r.now()
			r.del(db)
			r.hours(2)
			r.del(dbClaim)
			r.undeleteAt(at, "sts/db", "", "would start on a new, empty volume")
		},
		"being deleted": func(r *rig) {
			deleted(r, "Delete")
			r.undelete("pvc/data-db-0", "data-db-0", "has begun to delete its data")
		},
		"taken": func(r *rig) {
			deleted(r, "Retain")
			bound(r, "Retain", "other")
			r.undelete("pvc/data-db-0", "data-db-0", "belongs to another claim")
		},
	})
}

func TestOrder(t *testing.T) {
	play(t, map[string]func(*rig){
		"a chain of owners": func(r *rig) {
			r.put(widget)
			r.put(db, withTemplate, "owner "+widget)
			r.put(dbClaim, "owner "+db)
			r.put(settings, "owner "+db)
			r.put("controllerrevisions/shop/db-1", "owner "+db)
			r.deleteShop()
			r.once(2, func() { r.isOwnedBy(dbClaim) })
			r.undelete("ns/shop", "shop | data-db-0 | widget db | pause | settings | pause | data-db-0", "left_out db-1", "Created:5", allBack)
			r.isOwnedBy(dbClaim, db)
		},
		"a namespace with an owner": func(r *rig) {
			const tenant = "example.org/widgets/tenant"
			r.write(r.prefix+widgetCRD, []byte(strings.Replace(r.value(widgetCRD), "Namespaced", "Cluster", 1)))
			r.put(tenant)
			r.put("namespaces/shop", "owner "+tenant)
			r.putAll("serviceaccounts/shop/default", settings)
			r.del(tenant)
			r.deleteShop()
			r.undelete("widget/tenant", "default | settings | tenant shop")
		},
		"a cycle of owners": func(r *rig) {
			r.put(widget, "owner "+settings)
			r.put(settings, "owner "+widget)
			r.deleteShop()
			r.undelete("ns/shop", "any", "Created:3")
		},
		"more than one transaction": func(r *rig) {
			r.put(db)
			r.put(widget)
			r.encrypt("secrets/shop/password")
			for i := range 150 {
				r.put(fmt.Sprint(web, i))
				r.put(fmt.Sprint("replicasets/shop/new", i), fmt.Sprint("owner ", web, i))
				r.put(fmt.Sprint("replicasets/shop/old", i), fmt.Sprint("owner ", web, i))
				r.put(fmt.Sprint(claims, "/shop/claim", i), "owner "+db)
			}
			r.deleteShop()
			r.undelete("ns/shop", "any", "Created:604")
			place := func(name ...any) int {
				return slices.IndexFunc(r.transactions, func(txn string) bool { return slices.Contains(strings.Fields(txn), fmt.Sprint(name...)) })
			}
			for i := range 150 {
				r.isOwnedBy(fmt.Sprint(claims, "/shop/claim", i), db)
				isAdoptedLast := slices.Contains(r.transactions, fmt.Sprint("claim", i))
				if place("web", i) != place("new", i) || place("web", i) != place("old", i) || place("claim", i) > place("db") ||
					isAdoptedLast == (place("claim", i) == place("db")) || place("widget") != place("password") {
					r.t.Fatalf("%d is misplaced in %q", i, r.transactions)
				}
			}
		},
	})
}

func (r *rig) putRange(name, allocated, data string) {
	r.put("ranges/"+name, fmt.Sprintf(`"kind":"RangeAllocation","range":%q,"data":%q`, allocated, data))
}

func TestAddresses(t *testing.T) {
	const spec = `"spec":{"clusterIPs":["10.0.0.3","fd00::2"],"ports":[{"nodePort":30008}]}`
	deleted := func(r *rig) {
		r.putRange("servicenodeports", "30000-32767", "")
		r.putRange("serviceips", "10.0.0.0/24", "AQ==")
		r.putRange("secondaryserviceips", "fd00::/112", "")
		r.put("services/specs/shop/web", spec)
		r.deleteShop()
	}
	play(t, map[string]func(*rig){
		"are reserved beside another allocation": func(r *rig) {
			deleted(r)
			r.once(0, func() { r.putRange("servicenodeports", "30000-32767", "AQ==") })
			r.undelete("ns/shop", "secondaryserviceips serviceips servicenodeports | shop | web", "node port 30008", "Created:2")
			r.holds("ranges/servicenodeports", `"AQE="`)    // bits 0 and 8
			r.holds("ranges/serviceips", `"BQ=="`)          // 0 and 2
			r.holds("ranges/secondaryserviceips", `"Ag=="`) // 1
		},
		"a port is taken": func(r *rig) {
			deleted(r)
			r.put("services/specs/blog/new", `"spec":{"healthCheckNodePort":30008}`)
			r.undelete("ns/shop", "shop", "blocked web: node port 30008 now belongs to service/new -n blog")
		},
		"an address is taken": func(r *rig) {
			deleted(r)
			r.put("services/specs/blog/new", `"spec":{"clusterIP":"10.0.0.3"}`)
			r.undelete("ns/shop", "shop", "blocked web: cluster IP 10.0.0.3")
		},
	})
}

// once runs do when that many transactions have been written.
func (r *rig) once(after int, do func()) {
	r.beforeTxn = func() error {
		if len(r.transactions) == after {
			r.beforeTxn = nil
			do()
		}
		return nil
	}
}

func TestApplyBesideOthers(t *testing.T) {
	deleted := func(r *rig) {
		r.putAll(settings, web, db)
		r.put(dbClaim, "owner "+db)
		r.deleteShop()
	}
	play(t, map[string]func(*rig){
		"an owner is created meanwhile": func(r *rig) {
			deleted(r)
			r.once(2, func() { r.put(db, newUID) })
			r.undelete("ns/shop", "shop | settings | web", "Created:3", "Conflicts:[persistentvolumeclaim/data-db-0 -n shop statefulset/db -n shop]")
			r.holds(db, "new")
		},
		"an object is collected": func(r *rig) {
			deleted(r)
			r.once(2, func() { r.del(settings) })
			r.undelete("ns/shop", "any", "Created:4", "Vanished:[configmap/settings -n shop]")
		},
		"an interrupted run": func(r *rig) {
			deleted(r)
			r.once(1, func() { r.beforeTxn = func() error { return errors.New("interrupted") } })
			r.undelete("ns/shop", "shop | settings", "Created:2", "interrupted")
			r.beforeTxn = nil
			r.undelete("ns/shop", "db data-db-0 web", "Created:3")
			r.undelete("ns/shop", "")
		},
	})
}

// The cluster is rewound to revision 20, where the namespace is terminating, and deletes it again.
func TestRewindIntoADeletion(t *testing.T) {
	at := func(epoch cluster.Epoch, revision int64) cluster.Point {
		return cluster.Point{Epoch: epoch, Revision: revision}
	}
	shop, taken, old := Name{namespaces, "", "shop"}, Name{"configmaps", "shop", "taken"}, Name{"configmaps", "shop", "old"}
	f := &finder{deletions: deletions{Catalog: newCatalog(defaultPrefix), of: map[Name][]*deletion{}}}
	for _, d := range []*deletion{
		{Name: taken, created: 3, began: at(2, 100), ended: at(2, 100)}, {Name: shop, created: 2, ended: at(2, 101)},
		{Name: old, created: 4, began: at(1, 10), ended: at(1, 10)}, {Name: shop, created: 2, began: at(1, 20)},
		{Name: taken, created: 3, began: at(1, 21), ended: at(1, 21)}, {Name: shop, created: 2, ended: at(1, 22)},
	} {
		f.insert(d)
	}
	got := ""
	for _, d := range f.listing() {
		got += fmt.Sprint(d.Name.Name, " ", d.before().At(), " ", d.took, "; ")
	}
	if got != "old history=1/0@9 0; shop history=1/0@19 1; shop history=2/0@100 1; " {
		t.Errorf("the listing is %s", got)
	}
	if c := (&cascade{collector: f.newCollector(nil), root: root{deletion: f.of[shop][0], state: at(1, 19)}}); c.wasDeletedAgain(taken) {
		t.Error("the second cascade counts as a later deletion")
	}
}

func TestResolve(t *testing.T) {
	c := newCatalog(defaultPrefix)
	c.add("serving.knative.dev/services", Kind{Kind: "Service", Group: "serving.knative.dev"})
	c.add("a.org/clusters", Kind{Kind: "Cluster", Group: "a.org"})
	c.add("b.org/clusters", Kind{Kind: "Cluster", Group: "b.org"})
	for want, typed := range map[string]string{
		"deployments":                   "deploy Deployment deployments deployment.apps deployments.v1.apps",
		services:                        "svc service Services services.v1.",
		"serving.knative.dev/services":  "service.serving services.v1beta1.serving.knative.dev",
		"a.org/clusters b.org/clusters": "cluster",
		"minions":                       "no node nodes",
		"":                              "deployments.batch .apps widget",
	} {
		for _, kind := range strings.Fields(typed) {
			if got := strings.Join(c.resolve(kind), " "); got != want {
				t.Errorf("%s is %q, want %q", kind, got, want)
			}
		}
	}
}

// The field numbers are those of Kubernetes' own types.
func TestProtobufFields(t *testing.T) {
	encode := func(m interface{ Marshal() ([]byte, error) }) []byte {
		raw, _ := m.Marshal()
		envelope, _ := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{Kind: "FromTheFuture"}, Raw: raw}).Marshal()
		return append([]byte(protobufMagic), envelope...)
	}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{UID: "u", Finalizers: []string{"f"}}}
	free := encode(claim)
	claim.OwnerReferences = []metav1.OwnerReference{{Name: "a"}, {Name: "b"}}
	owned := encode(claim)
	claim.DeletionTimestamp = &metav1.Time{Time: time.Unix(1e9, 0)}
	if h := headerOf(owned); h.UID != "u" || len(h.Owners) != 2 || isTerminating(owned) || !isTerminating(encode(claim)) {
		t.Errorf("the header is %+v", h)
	}
	if got, _ := edited(owned, nil, nil, objectMetadata, metaOwnerReferences); !bytes.Equal(got, free) {
		t.Errorf("without owners: %q", got)
	}
	got, _ := edited(encode(&corev1.RangeAllocation{Range: "1-9"}), nil, []byte{5}, allocationData)
	if !bytes.Equal(got, encode(&corev1.RangeAllocation{Range: "1-9", Data: []byte{5}})) {
		t.Errorf("with new data: %q", got)
	}
}
