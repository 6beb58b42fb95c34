//go:build integration

package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const background = metav1.DeletePropagationBackground

// A slip makes a mistake, and returns the arguments of the manual's command for it.
type slip struct {
	name string
	make func(*trip) string
}

var slips = []slip{
	{"namespace", func(r *trip) string {
		r.removeNamespace()
		return "undelete namespace/" + r.ns
	}},
	{"stuck namespace", func(r *trip) string {
		r.patch("configmap/scratch", "metadata: {finalizers: [example.org/hold]}")
		r.remove("namespace/"+r.ns, background)
		r.awaitGone("deployment/front", "statefulset/queue", database+"/pg")
		return "undelete namespace/" + r.ns
	}},
	{"object", func(r *trip) string {
		return r.removeByName(oneOf(r.app, "deployment/front", "statefulset/queue", "service/front", "configmap/settings", "secret/login", "job/migrate", "rolebinding/admins"))
	}},
	{"workload", func(r *trip) string { return r.removeByName(oneOf(r.app, "deployment/front", "statefulset/queue")) }},
	{"database", func(r *trip) string { return r.removeByName(database + "/pg") }},
	{"one of two databases", func(r *trip) string {
		if r.has(database + "/pg-2") {
			r.remove(database+"/pg-2", background)
			r.awaitGone("statefulset/pg-2", "persistentvolumeclaim/pg-2-data", "persistentvolumeclaim/data-pg-2-0")
			r.record()
		}
		return r.removeByName(database + "/pg")
	}},
	{"backlog", behindABacklog},
	{"release", func(r *trip) string {
		r.helm("uninstall --no-hooks blog" + oneOf(r.app, "", " --keep-history"))
		return "undelete helm/blog -n " + r.ns
	}},
	{"manifest", func(r *trip) string {
		at := r.now()
		names := []string{"deployment/front", "statefulset/queue", "service/front", "configmap/settings", "secret/login", "job/migrate", "rolebinding/admins", database + "/pg"}
		r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		names = names[:2+r.IntN(len(names)-1)]
		for _, name := range names {
			r.remove(name, background)
		}
		r.awaitGone(names...)
		return oneOf(r.app, "undelete --all --at "+at, "undelete "+strings.Join(names, " ")) + " -n " + r.ns
	}},
	{"two at different times", twoAtDifferentTimes},
	{"created again", func(r *trip) string {
		name := oneOf(r.app, "secret/login", "configmap/scratch")
		r.remove(name, background)
		r.add(name, "data: {other: b3RoZXI=}")
		return "undelete --replace " + name + " -n " + r.ns
	}},
	{"edit", badEdits},
	{"edit of a StatefulSet", func(r *trip) string {
		at := r.now()
		r.patch("statefulset/queue", "spec: {replicas: 0}")
		r.await("its Pods have gone", func() bool { return !r.has("pod/queue-0") })
		if strings.Contains(r.want["statefulset/queue"], `"whenScaled":"Delete"`) {
			r.awaitGone("persistentvolumeclaim/data-queue-0", "persistentvolumeclaim/data-queue-1", "persistentvolumeclaim/data-queue-2")
		}
		return "rewind statefulset/queue -n " + r.ns + " --at " + at
	}},
	{"edit, by prefix", func(r *trip) string {
		at := r.now()
		r.patch(database+"/pg", "spec: {replicas: %d}", 1-strings.Count(r.want[database+"/pg"], `"replicas":1`))
		r.awaitQuiet()
		return "rewind --prefix /registry/example.org/databases/" + r.ns + "/ --at " + at
	}},
}

// now returns the present as a revision, or as a time.
func (r *trip) now() string {
	if r.chance(3) {
		time.Sleep(time.Second) // a time is accurate to a second
		defer time.Sleep(time.Second)
		return time.Now().UTC().Format(time.RFC3339Nano)
	}
	return check(r.api("configmap", r.ns).List(r.t.Context(), metav1.ListOptions{Limit: 1})).GetResourceVersion()
}

func (r *trip) awaitGone(names ...string) {
	r.await(fmt.Sprint(names, " have gone"), func() bool { return !slices.ContainsFunc(names, r.has) })
}

func (r *trip) removeNamespace() {
	r.remove("namespace/"+r.ns, background)
	r.awaitGone("namespace/" + r.ns)
}

// removeByName may be followed by a deletion on purpose, which must stay.
func (r *trip) removeByName(name string) string {
	r.remove(name, oneOf(r.app, background, background, metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan))
	if r.chance(4) {
		r.onPurpose = oneOf(r.app, "rolebinding/interns", "secret/spare", "configmap/scratch")
		r.remove(r.onPurpose, background)
		delete(r.want, r.onPurpose)
	}
	r.awaitGone(name)
	if r.chance(2) {
		r.awaitQuiet()
	}
	return "undelete " + name + " -n " + r.ns
}

// behindABacklog deletes an owner while the garbage collector has other objects to delete first.
func behindABacklog(r *trip) string {
	owner := r.add("configmap/owner", "")
	for i := range 150 {
		r.add(fmt.Sprint("configmap/backlog-", i), ownedBy(owner))
	}
	name := oneOf(r.app, "statefulset/queue", database+"/pg", "deployment/front")
	r.isUrgent = true
	r.last = func() {
		r.remove("configmap/owner", background)
		r.remove(name, background)
		r.awaitGone(name)
	}
	return "undelete " + name + " -n " + r.ns
}

// twoAtDifferentTimes has ordinary history between two deletions. --all must not undo that.
func twoAtDifferentTimes(r *trip) string {
	at, scratch := r.now(), r.want["configmap/scratch"]
	r.remove("configmap/scratch", background)
	for _, edit := range edits {
		edit.do(r.app, edit.name)
	}
	if r.has("deployment/blog") {
		r.helm(release)
	}
	r.record()
	r.want["configmap/scratch"] = scratch
	r.removeNamespace()
	return "undelete --all -n " + r.ns + " --at " + at
}

// badEdits changes some objects by mistake, and then one with a similar name on purpose.
func badEdits(r *trip) string {
	at, names := r.now(), map[string]bool{}
	for range 1 + r.IntN(3) {
		edit := oneOf(r.app, edits...)
		edit.do(r.app, edit.name)
		names[edit.name] = true
	}
	if r.chance(4) {
		r.patch("configmap/shared", "metadata: {ownerReferences: null}")
		names["configmap/shared"] = true
	}
	r.patch("deployment/front-admin", "metadata: {labels: {later: kept}}")
	r.awaitQuiet()
	r.want["deployment/front-admin"] = r.shown()["deployment/front-admin"]
	return "rewind " + strings.Join(slices.Sorted(maps.Keys(names)), " ") + " -n " + r.ns + " --at " + at
}
