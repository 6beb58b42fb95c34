package kubedata

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	byOperator = `meta "managedFields":[{"manager":"operator","fieldsV1":{"f:metadata":{"f:finalizers":{}}}}]`
	byPerson   = `meta "managedFields":[{"manager":"kubectl"}]`
)

// cleansUp deletes a resource whose finalizer lets these objects go.
func (r *rig) cleansUp(resource string, keys ...string) {
	r.mark(resource, "example.org/cleanup")
	time.Sleep(5 * time.Second)
	r.del(keys...)
	r.del(resource)
}

func TestCleanup(t *testing.T) {
	const claim, secret = claims + "/shop/widget-data", "secrets/shop/widget"
	play(t, map[string]func(*rig){
		"comes back first, as it was before": func(r *rig) {
			r.put(widget, byOperator, `"status":{"resources":[{"name":"web"}]}`)
			r.put(claim, byOperator)
			r.put(web, `meta "labels":{"instance":"widget"}`, `"spec":{"replicas":3}`)
			r.put(replicas, "owner "+web)
			r.encrypt(secret)
			at := r.now()
			r.mark(widget, "example.org/cleanup")
			r.put(web, `meta "labels":{"instance":"widget"}`, `"spec":{"replicas":0}`)
			r.del(claim, web, replicas, secret, widget)
			r.undelete("wd/widget", "widget-data | web web-1 widget widget", allBack)
			r.holds(web, `"replicas":3`)
			r.del(claim, web, replicas, secret, widget)
			r.query.All, r.until = true, cluster.Point{Epoch: 1, Revision: at.Revision + 7}
			r.undeleteAt(at, "", "", "deleted again")
		},
		"a deletion without two signs is only named": func(r *rig) {
			const binding = "rolebindings/shop/widget-admins"
			r.put(widget, byOperator)
			r.put(binding, byPerson)
			r.put(settings, byOperator)
			r.cleansUp(widget, binding, settings)
			r.undelete("wd/widget", "widget", "Missing:[rolebinding/widget-admins -n shop configmap/settings -n shop]", "while widget.example.org/widget was terminating")
			r.undelete("wd/widget cm/settings rolebinding/widget-admins", "any", "Created:2", allBack)
		},
		"a doubtful claim holds its resource back until it exists": func(r *rig) {
			r.put(widget, byOperator)
			r.put(dbClaim, byPerson)
			r.cleansUp(widget, dbClaim)
			r.undelete("wd/widget", "", "cannot come back: its operator might replace persistentvolumeclaim/data-db-0")
			r.put(dbClaim, newUID)
			r.undelete("wd/widget", "widget", allBack)
		},
		"nothing of another resource, namespace or time": func(r *rig) {
			others := []string{claims + "/shop/widget-2-data", widget + "-2", claims + "/other/widget-data"}
			for _, key := range append(others, widget, claim, settings, "configmaps/shop/widget") {
				r.put(key, byOperator)
			}
			r.del(settings)
			r.mark(widget, "example.org/cleanup")
			r.cleansUp(widget+"-2", others[0], others[2])
			r.del(claim, widget, "configmaps/shop/widget")
			r.undelete("wd/widget", "widget-data | widget", allBack)
		},
		"an encrypted dependent after a key rotation is no part of an uninstall": func(r *rig) {
			r.put(widget)
			r.encrypt(secret)
			h := helm{rig: r, encrypts: true}
			h.deploy(1)
			r.hours(1)
			h.set(1, "deployed")
			r.del(widget, secret)
			r.lists("widget.example.org/widget", "secret/widget")
			r.undelete("wd/widget", "widget widget", allBack)
		},
		"a kept record stays uninstalled through a key rotation": func(r *rig) {
			h := helm{rig: r, encrypts: true}
			h.deploy(1)
			r.hours(1)
			h.beginUninstall(1)
			h.set(1, uninstalled)
			r.hours(1)
			h.set(1, uninstalled)
			h.comesBack("helm/blog", 1)
		},
		"a cancellation is not held back": func(r *rig) {
			r.put(widget, byOperator)
			r.put(dbClaim, byPerson)
			r.mark(widget, "example.org/cleanup")
			r.del(dbClaim)
			r.undelete("wd/widget", "widget", "Cancelled:1", "Missing:[persistentvolumeclaim/data-db-0")
		},
		"an encrypted dependent goes at once, and a revoked Secret later": func(r *rig) {
			r.put(web)
			for _, name := range []string{"web-tls", "web-token", "late"} {
				r.encrypt("secrets/shop/" + name)
			}
			r.del(web, "secrets/shop/web-tls")
			time.Sleep(10 * time.Second)
			r.del("secrets/shop/web-token")
			time.Sleep(time.Minute)
			r.del("secrets/shop/late")
			r.undelete("deploy/web", "web web-tls", "Missing:[secret/web-token -n shop]")
		},
	})
}

func TestOwnersComeBack(t *testing.T) {
	orphaned := func(r *rig) {
		r.put(widget)
		r.put(dbClaim, "owner "+widget)
		r.mark(widget, "orphan")
		r.put(dbClaim)
		r.del(widget)
	}
	play(t, map[string]func(*rig){
		"to an orphan": func(r *rig) {
			orphaned(r)
			r.undelete("wd/widget", "widget | pause | data-db-0", "Created:1", "Adopted:1", allBack)
			r.isOwnedBy(dbClaim, widget)
			r.undelete("wd/widget", "", allBack)
		},
		"to an encrypted orphan, by the command that is printed": func(r *rig) {
			const secret = "secrets/shop/password"
			r.put(widget)
			r.encrypt(secret)
			at := r.now()
			r.mark(widget, "orphan")
			r.write(r.prefix+secret, []byte(withKey))
			r.del(widget)
			r.undelete("wd/widget", "widget", "Missing:[secret/password", "`quorate rewind secret/password -n shop --at "+at.At())
			r.query.Rewind = true
			r.undeleteAt(at, "secret/password", "password", allBack)
			r.query.Rewind = false
			r.undelete("wd/widget", "", allBack)
		},
		"not if the owner goes again": func(r *rig) {
			orphaned(r)
			r.beforeRange = func() {
				if r.value(widget) != "" {
					r.del(widget)
				}
			}
			r.undelete("wd/widget", "any", "Adopted:0", "Vanished:[widget")
			r.isOwnedBy(dbClaim)
		},
		"not in place of a new controller": func(r *rig) {
			orphaned(r)
			r.put(db)
			r.put(dbClaim, "owner "+db)
			r.undelete("wd/widget", "widget", "Missing:[persistentvolumeclaim/data-db-0", "another controller")
			r.isOwnedBy(dbClaim, db)
		},
		"to an object with a second owner, once the collector has passed": func(r *rig) {
			r.putAll(web, db)
			r.put(settings, fmt.Sprintf(`meta "ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":%q},{"apiVersion":"apps/v1","kind":"StatefulSet","name":"db","uid":%q}]`, web, db))
			r.del(web)
			r.collectsIn(time.Minute, func() { r.collectorPasses(settings) })
			r.undelete("deploy/web", "web | pause | settings", allBack)
			r.isOwnedBy(settings, web, db)
		},
	})
}
