package kubedata

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	disk    = "persistentvolumes/disk"
	allBack = "Conflicts:[] Vanished:[] Missing:[]"
)

// boundClaim stores a claim whose volume is deleted with it.
func (r *rig) boundClaim(options ...string) {
	r.put(disk, `"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"namespace":"shop","name":"data-db-0","uid":"`+dbClaim+`"}}`)
	r.put(dbClaim, append(options, `"spec":{"volumeName":"disk"}`)...)
}

// whole checks that objects exist, and are not terminating.
func (r *rig) whole(keys ...string) {
	r.t.Helper()
	for _, key := range keys {
		if value := r.value(key); value == "" || isTerminating([]byte(value)) {
			r.t.Errorf("%s is %q", key, value)
		}
	}
}

// every takes one step after each interval, as a controller that runs beside the command.
func (r *rig) every(interval time.Duration, steps ...func()) {
	last := time.Now()
	r.beforeRange = func() {
		if len(steps) > 0 && time.Since(last) >= interval {
			steps[0]()
			steps, last = steps[1:], time.Now()
		}
	}
}

func (r *rig) edit(key, old, new string) {
	r.write(r.prefix+key, []byte(strings.Replace(r.value(key), old, new, 1)))
}

func TestCancel(t *testing.T) {
	play(t, map[string]func(*rig){
		"a claim keeps later changes": func(r *rig) {
			r.boundClaim()
			r.mark(dbClaim, "kubernetes.io/pvc-protection")
			r.edit(dbClaim, `"spec":{`, `"spec":{"size":"larger",`)
			r.undelete("pvc/data-db-0", "data-db-0", "cancel data-db-0: \n", "Cancelled:1", allBack)
			r.whole(dbClaim)
			r.holds(dbClaim, "larger")
			r.holds(dbClaim, "pvc-protection")
			r.undelete("pvc/data-db-0", "", allBack)
			r.mark(dbClaim)
			r.undelete("pvc/data-db-0", "data-db-0", allBack)
		},
		"a claim that has been terminating for a week": func(r *rig) {
			r.boundClaim()
			r.mark(dbClaim)
			r.hours(170)
			for _, written := range []string{"data-db-0", ""} {
				if r.undelete("pvc/data-db-0", written, allBack); r.read != 1 {
					r.t.Errorf("read %d periods", r.read)
				}
			}
			r.whole(dbClaim)
		},
		"a namespace whose deletion is older than the log": func(r *rig) {
			r.putAll(widget, settings)
			r.mark("namespaces/shop")
			r.mark(widget)
			r.del(settings)
			r.hours(3)
			r.starts = r.starts[:2]
			r.undelete("ns/shop", "shop | pause | widget", "Missing:[namespace/shop]", "began before the stored log")
			r.whole("namespaces/shop", widget)
		},
		"a claim while the store is behind": func(r *rig) {
			r.boundClaim()
			r.put(settings)
			at := r.now()
			r.stored = len(r.log)
			r.mark(dbClaim)
			r.del(settings)
			r.undelete("pvc/data-db-0 cm/settings", "", "do not stop its pods", "kubectl patch pv disk", "--at "+at.At())
			r.undelete("pvc/data-db-0", "data-db-0", "the latest deletions are unknown", allBack)
			r.whole(dbClaim)
		},
		"a claim in a terminating namespace": func(r *rig) {
			r.boundClaim()
			r.mark("namespaces/shop")
			r.mark(dbClaim)
			r.undelete("pvc/data-db-0", "", "namespace/shop is being deleted", "kubectl patch pv disk", "Retain")
		},
		"a claim whose owner has gone": func(r *rig) {
			r.put(db, withTemplate)
			r.boundClaim("owner " + db)
			r.del(db)
			r.mark(dbClaim)
			r.undelete("pvc/data-db-0", "", "its owner statefulset/db is gone", "Retain")
			r.once(1, func() { r.isOwnedBy(dbClaim) }) // or the collector could take it again
			r.undelete("sts/db", "data-db-0 | db | pause | data-db-0", allBack)
			r.isOwnedBy(dbClaim, db)
			r.whole(dbClaim)
		},
		"a name that cannot come back does not cost the claim": func(r *rig) {
			r.boundClaim()
			r.deployment()
			r.del(web, replicas)
			r.mark(dbClaim)
			r.undelete("rs/web-1", "", "persistentvolumeclaim/data-db-0 -n shop is being deleted too")
			r.undelete("rs/web-1 pvc/data-db-0", "data-db-0", "Missing:[replicaset/web-1")
		},
		"a stuck namespace": func(r *rig) {
			r.putAll(web, settings, "serviceaccounts/shop/default", "rolebindings/shop/spared")
			r.put(widget, `meta "finalizers":["done","stuck"],"generation":1`, `"status":{"phase":"Ready"}`)
			r.mark("namespaces/shop")
			r.del(web, settings, "serviceaccounts/shop/default")
			r.put(widget, `meta "generation":2`, `"status":{"phase":"Deleting"}`)
			r.mark(widget, "stuck")
			r.hours(30)
			r.undelete("ns/shop", "shop default | pause | settings | web widget", "any cleanup by stuck is not reversed", allBack)
			r.whole("namespaces/shop", widget)
			for _, text := range []string{`["done","stuck"]`, "Ready", `"generation":3`} {
				r.holds(widget, text)
			}
			r.hours(1)
			r.del(widget, "rolebindings/shop/spared")
			r.lists("namespace/shop cancelled", "widget.example.org/widget", "rolebinding/spared")
			r.undelete("ns/shop", "", "left_out spared: it was deleted after the cancellation", "Missing:[widget", "left_out widget")
		},
		"a CRD": func(r *rig) {
			r.put(widget)
			r.mark(widgetCRD, "customresourcecleanup.apiextensions.k8s.io")
			r.edit(widgetCRD, `"spec"`, `"status":{"conditions":[{"type":"Established"},{"type":"Terminating"}]},"spec"`)
			r.del(widget)
			r.undelete("crd/widgets.example.org", "widgets.example.org | pause | widget", allBack)
			if value := r.value(widgetCRD); strings.Contains(value, "Terminating") || strings.Contains(value, "cleanup") {
				r.t.Error(value)
			}
		},
		"only for the same UID": func(r *rig) {
			r.boundClaim()
			r.mark(dbClaim)
			r.once(0, func() {
				r.del(dbClaim)
				r.put(dbClaim, newUID)
				r.mark(dbClaim)
			})
			r.undelete("pvc/data-db-0", "", "Cancelled:0", "Missing:[persistentvolumeclaim")
		},
		"the claim goes after the preview": func(r *rig) {
			r.boundClaim()
			r.mark(dbClaim)
			r.once(0, func() { r.del(dbClaim, disk) })
			r.undelete("pvc/data-db-0", "data-db-0", "Created:1", "Missing:[persistentvolumeclaim")
			r.undelete("pvc/data-db-0", "", "persistentvolume/disk was deleted", "Missing:[persistentvolumeclaim")
		},
	})
}

// outlivedOwner deletes a StatefulSet, and leaves its dependents in the garbage collector's queue.
func (r *rig) outlivedOwner() {
	r.put(db, withTemplate)
	r.put(settings, "owner "+db)
	r.boundClaim("owner " + db)
	r.del(db)
}

func (r *rig) editMetadata(key string, change func(*metav1.ObjectMeta)) {
	value, err := withMetadata([]byte(r.value(key)), change)
	r.must(err)
	r.write(r.prefix+key, value)
}

func (r *rig) collectsIn(backlog time.Duration, collects func()) {
	r.backlog, r.collects = time.Now().Add(backlog), collects
}

// collectorPasses removes an object's first owner.
func (r *rig) collectorPasses(key string) {
	r.editMetadata(key, func(m *metav1.ObjectMeta) { m.OwnerReferences = m.OwnerReferences[1:] })
}

func (r *rig) isOwnedBy(key string, owners ...string) {
	r.t.Helper()
	got := slice.Map(headerOf([]byte(r.value(key))).Owners, func(o metav1.OwnerReference) string { return string(o.UID) })
	if !slices.Equal(got, owners) {
		r.t.Errorf("%s has the owners %q, want %q", key, got, owners)
	}
}

func TestCancelOutlastsControllers(t *testing.T) {
	// emptying has a pass of the namespace controller delete that many objects, one every 4 s.
	emptying := func(r *rig, count int) (keys []string) {
		r.put("namespaces/shop", `"spec":{"finalizers":["kubernetes"]}`)
		r.boundClaim()
		steps := []func(){func() { r.mark(dbClaim) }, func() { r.whole(dbClaim) }}
		for i := range count {
			key := fmt.Sprint(settings, i)
			r.put(key)
			keys, steps = append(keys, key), append(steps, func() { r.del(key) })
		}
		r.mark("namespaces/shop")
		r.every(4*time.Second, append(steps, func() { r.edit("namespaces/shop", `"kubernetes"`, "") })...)
		return keys
	}
	const pod = "pods/shop/bare"
	play(t, map[string]func(*rig){
		"a pass that ends in a minute": func(r *rig) {
			keys := emptying(r, 15)
			r.undelete("ns/shop", "any", "Created:15 Cancelled:2", "at risk: [disk]", allBack)
			r.undelete("ns/shop", "", allBack)
			r.whole(append(keys, dbClaim)...)
			r.holds("namespaces/shop", `"kubernetes"`)
		},
		"a pass that does not end": func(r *rig) {
			emptying(r, 100)
			r.undelete("ns/shop", "any", "still being deleted after 5m0s", "--all --at history=1/0@")
			r.whole("namespaces/shop", dbClaim)
		},
		"a pass that waits for a failing request": func(r *rig) {
			r.put(settings)
			r.mark("namespaces/shop")
			r.edit("namespaces/shop", `"metadata"`, `"status":{"conditions":[{"type":"NamespaceDeletionContentFailure","status":"True"}]},"metadata"`)
			r.every(time.Minute, func() { r.del(settings) })
			r.undelete("ns/shop", "shop | pause | settings", allBack)
		},
		"a pass that waits for a webhook": func(r *rig) {
			r.put("validatingwebhookconfigurations/slow", `"webhooks":[{"timeoutSeconds":30,"rules":[{"operations":["*"]}]}]`)
			r.put(settings)
			r.mark("namespaces/shop")
			r.every(31*time.Second, func() { r.del(settings) })
			r.undelete("ns/shop", "shop | pause | settings", allBack)
		},
		"a tool that always deletes again": func(r *rig) {
			r.put(settings)
			r.mark("namespaces/shop")
			r.beforeRange = func() {
				if r.value(settings) != "" && len(r.transactions) > 0 {
					r.del(settings)
				}
			}
			r.undelete("ns/shop", "shop | pause | settings | settings | settings", "Vanished:[configmap/settings")
		},
		"a late garbage collector": func(r *rig) {
			r.deployment()
			r.del(web)
			r.collectsIn(5*time.Second, func() { r.del(replicas) })
			r.undelete("deploy/web", "web web-1", allBack)
		},
		"a garbage collector that arrives in a minute": func(r *rig) {
			r.outlivedOwner()
			r.collectsIn(time.Minute, func() {
				r.isOwnedBy(dbClaim, db, "namespaces/shop")
				r.del(settings)
				r.collectorPasses(dbClaim)
			})
			r.undelete("sts/db", "data-db-0 | db settings | pause | data-db-0", "protect data-db-0", "Created:2 Cancelled:1", allBack)
			r.isOwnedBy(dbClaim, db)
		},
		"a garbage collector that arrives after the owner is back": func(r *rig) {
			r.outlivedOwner()
			r.collectsIn(2*time.Minute, func() {
				r.del(settings)
				r.collectorPasses(dbClaim)
			})
			r.undelete("sts/db", "data-db-0 | pause | db | settings | pause | data-db-0", allBack)
			r.isOwnedBy(dbClaim, db)
		},
		"a garbage collector that never arrives": func(r *rig) {
			r.outlivedOwner()
			r.collectsIn(time.Hour, nil)
			r.undelete("sts/db", "data-db-0 | pause | db", "Missing:[persistentvolumeclaim/data-db-0 -n shop]", "restart kube-controller-manager")
			r.undelete("sts/db", "", "restart kube-controller-manager")
			r.isOwnedBy(dbClaim, db, "namespaces/shop")
			r.collectsIn(0, nil)
			r.undelete("sts/db", "data-db-0", "Adopted:1", allBack)
			r.isOwnedBy(dbClaim, db)
		},
		"a queue that still has what a namespace took": func(r *rig) {
			r.deployment()
			r.deleteShop()
			r.collectsIn(time.Minute, func() {
				if r.value(replicas) != "" {
					r.del(replicas)
				}
			})
			r.undelete("ns/shop", "shop | web web-1", allBack)
		},
		"no wait for the queue long after the deletion": func(r *rig) {
			r.deployment()
			r.deleteShop()
			r.hours(1)
			r.collectsIn(time.Hour, nil)
			r.undelete("ns/shop", "shop | web web-1", allBack, "<nil>")
		},
		"an encrypted dependent in the queue": func(r *rig) {
			r.put(widget)
			r.encrypt("secrets/shop/password")
			r.encrypt("secrets/shop/other")
			r.del(widget)
			r.collectsIn(time.Minute, func() { r.del("secrets/shop/password") })
			r.undelete("wd/widget", "widget password", allBack)
		},
		"an encrypted Secret that a tool replaces": func(r *rig) {
			r.encrypt("secrets/shop/password")
			r.deleteShop()
			r.beforeRange = func() {
				if len(r.transactions) == 2 {
					r.beforeRange = nil
					r.del("secrets/shop/password")
					r.encrypt("secrets/shop/password")
				}
			}
			r.undelete("ns/shop", "shop | password", "Missing:[secret/password")
		},
		"a claim two owners below": func(r *rig) {
			r.put(widget)
			r.put(db, withTemplate, "owner "+widget)
			r.boundClaim("owner " + db)
			r.del(widget)
			r.collectsIn(30*time.Second, func() {
				r.del(db)
				r.collectsIn(30*time.Second, func() { r.collectorPasses(dbClaim) })
			})
			r.undelete("widget/widget", "data-db-0 | widget db | pause | data-db-0", allBack)
			r.isOwnedBy(dbClaim, db)
		},
		"a dependent of an owner that never went": func(r *rig) {
			r.put(db, withTemplate)
			r.put(settings, "owner "+db)
			r.boundClaim("owner " + db)
			r.mark(db, "foregroundDeletion")
			r.undelete("sts/db", "db", allBack)
		},
		"a pod that stops in a minute": func(r *rig) {
			r.put(pod)
			r.mark(pod)
			r.every(time.Minute, func() { r.del(pod) })
			r.undelete("pod/bare", "bare", "Created:1 Cancelled:0", allBack)
			r.whole(pod)
		},
		"a pod that never stops": func(r *rig) {
			r.put(pod)
			r.mark(pod, "example.org/hold")
			r.undelete("pod/bare", "", "Missing:[pod/bare", "example.org/hold")
		},
	})
}

func TestIdleWorkloads(t *testing.T) {
	const job, set = "jobs/shop/job", "daemonsets/shop/set"
	podsDeleted := func(r *rig, owner string) {
		r.put(owner)
		r.put("pods/shop/old", "owner "+owner)
		r.mark("namespaces/shop")
		r.mark("pods/shop/old")
	}
	play(t, map[string]func(*rig){
		"one without Pods is named until a later run has started them": func(r *rig) {
			podsDeleted(r, set)
			created := r.keys[r.prefix+set].CreateRevision
			r.undelete("ns/shop", "shop | pause", "wake set", "Missing:[daemonset/set")
			time.Sleep(5 * time.Minute)
			r.repeatFails = func() error { // the controller sees the write
				r.put("pods/shop/new", "owner "+set)
				return nil
			}
			r.undelete("ns/shop", "", "wake set", "Rewritten:1", allBack)
			if r.keys[r.prefix+set].CreateRevision != created {
				r.t.Error("the workload was created again")
			}
		},
		"one that starts a Pod is left alone": func(r *rig) {
			podsDeleted(r, set)
			r.every(5*time.Second, func() { r.put("pods/shop/new", "owner "+set) })
			r.undelete("ns/shop", "shop", "Rewritten:0", allBack)
		},
		"a Job that fails meanwhile is named": func(r *rig) {
			podsDeleted(r, job)
			r.every(time.Second, func() { r.put(job, `"status":{"conditions":[{"type":"Failed","status":"True"}]}`) })
			r.undelete("ns/shop", "shop", "Missing:[job/job")
		},
	})
}
