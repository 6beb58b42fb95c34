//go:build integration

package kubeadm

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	operator = "database-operator"
	cleanup  = "example.org/cleanup"
	claim    = `spec: {accessModes: [ReadWriteOnce], storageClassName: disks, resources: {requests: {storage: 1Gi}}}`
)

// reconcileAll is the operator of the Databases, and the provisioner of the claims. Both repeat what fails.
func (p *plane) reconcileAll(ctx context.Context) {
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		for _, o := range p.informers[database].GetStore().List() {
			p.reconcile(ctx, o.(*object))
		}
		for _, o := range p.informers["persistentvolumeclaim"].GetStore().List() {
			p.provision(o.(*object))
		}
	}
}

// provision gives a new claim a new volume, which is retained.
func (p *plane) provision(c *object) {
	name := "pvc-" + string(c.GetUID())
	if _, exists, _ := p.informers["persistentvolume"].GetStore().GetByKey(name); exists || textAt(c, "spec", "volumeName") != "" {
		return
	}
	_, _ = p.create("provisioner", "", "persistentvolume/"+name, fmt.Sprintf(`spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: disks,
		persistentVolumeReclaimPolicy: Retain, hostPath: {path: /%s}, claimRef: {namespace: %s, name: %s, uid: %q}}`, name, c.GetNamespace(), c.GetName(), c.GetUID()))
}

// partsOf returns the fields of a Database's objects, by KIND/NAME. Its spec says how they belong to it:
// with owned they name it as their controller, and otherwise its finalizer deletes them.
func partsOf(db *object) map[string]string {
	name, secret := db.GetName(), textAt(db, "spec", "secret")
	meta := "metadata: {labels: {example.org/database: " + name + "}}, "
	if textAt(db, "spec", "owned") == "true" {
		meta = fmt.Sprintf("metadata: {ownerReferences: [{apiVersion: example.org/v1, kind: Database, name: %s, uid: %q, controller: true}]}, ", name, db.GetUID())
	}
	template := "volumeClaimTemplates: [{metadata: {name: data}, " + claim + "}], persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}"
	parts := map[string]string{"secret/" + secret: meta + "stringData: {password: " + rand.Text() + "x}"}
	if textAt(db, "spec", "templated") != "true" {
		parts["persistentvolumeclaim/"+name+"-data"], template = meta+claim, ""
	}
	parts["statefulset/"+name] = meta + workload(name, secret, "podManagementPolicy: Parallel, replicas: "+textAt(db, "spec", "replicas")+", "+template)
	return parts
}

// reconcile creates missing objects at any time, but changes them only for a new generation.
func (p *plane) reconcile(ctx context.Context, db *object) {
	namespace, parts := db.GetNamespace(), partsOf(db)
	isMissing := func(part string) bool {
		kind, name, _ := strings.Cut(part, "/")
		_, exists, _ := p.informers[kind].GetStore().GetByKey(namespace + "/" + name)
		return !exists
	}
	hasWork := db.GetDeletionTimestamp() != nil || textAt(db, "status", "observedGeneration") != fmt.Sprint(db.GetGeneration())
	for part := range parts {
		hasWork = hasWork || isMissing(part)
	}
	if !hasWork {
		return
	}
	databases := p.api(database, namespace)
	if now, err := databases.Get(ctx, db.GetName(), metav1.GetOptions{}); err != nil || now.GetResourceVersion() != db.GetResourceVersion() {
		return
	}
	db = db.DeepCopy()
	switch hasFinalizer := slices.Contains(db.GetFinalizers(), cleanup); {
	case db.GetDeletionTimestamp() != nil && hasFinalizer:
		p.cleanUp(ctx, db, parts)
	case db.GetDeletionTimestamp() != nil:
	case !hasFinalizer && textAt(db, "spec", "finalizer") == "true":
		db.SetFinalizers([]string{cleanup})
		_, _ = databases.Update(ctx, db, metav1.UpdateOptions{FieldManager: operator})
	default:
		for part, fields := range parts {
			if isMissing(part) {
				_, _ = p.create(operator, namespace, part, fields)
			}
		}
		p.scale(ctx, db)
	}
}

func (p *plane) scale(ctx context.Context, db *object) {
	if textAt(db, "status", "observedGeneration") == fmt.Sprint(db.GetGeneration()) {
		return
	}
	patch := `{"spec": {"replicas": ` + textAt(db, "spec", "replicas") + `}}`
	if _, err := p.api("statefulset", db.GetNamespace()).Patch(ctx, db.GetName(), types.MergePatchType, []byte(patch), metav1.PatchOptions{FieldManager: operator}); err == nil {
		db.Object["status"] = map[string]any{"observedGeneration": db.GetGeneration()}
		_, _ = p.api(database, db.GetNamespace()).UpdateStatus(ctx, db, metav1.UpdateOptions{FieldManager: operator})
	}
}

// cleanUp removes the finalizer once the objects without an owner have gone.
func (p *plane) cleanUp(ctx context.Context, db *object, parts map[string]string) {
	deleted := false
	for part := range parts {
		if kind, name, _ := strings.Cut(part, "/"); textAt(db, "spec", "owned") != "true" {
			deleted = p.api(kind, db.GetNamespace()).Delete(ctx, name, metav1.DeleteOptions{}) == nil || deleted
		}
	}
	if !deleted {
		db.SetFinalizers(slices.DeleteFunc(db.GetFinalizers(), func(name string) bool { return name == cleanup }))
		_, _ = p.api(database, db.GetNamespace()).Update(ctx, db, metav1.UpdateOptions{FieldManager: operator})
	}
}
