//go:build integration

package kubeadm

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

// person is the field manager of what a person does.
const person = "kubectl"

// app is one seed's namespace. Its methods panic with an error if the API server refuses a request.
type app struct {
	*plane
	*rand.Rand
	ns     string
	driver string   // Helm's
	story  []string // what was done, for a failure's message
	serial int
}

func (a *app) tell(format string, args ...any) {
	a.story = append(a.story, fmt.Sprintf(format, args...))
}

func check[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func oneOf[T any](a *app, all ...T) T { return all[a.IntN(len(all))] }

func (a *app) chance(in int) bool { return a.IntN(in) == 0 }

// next returns a number that this application has not used.
func (a *app) next() int {
	a.serial++
	return a.serial
}

func (a *app) add(name, fields string) *object {
	return check(a.create(person, a.ns, name, fields))
}

// patch takes a merge patch as a YAML flow mapping.
func (a *app) patch(name, format string, args ...any) {
	fields := fmt.Sprintf(format, args...)
	a.tell("patch %s %s", name, fields)
	kind, name, _ := strings.Cut(name, "/")
	if kind == "namespace" {
		name = a.ns
	}
	check(a.api(kind, a.ns).Patch(a.t.Context(), name, types.MergePatchType, check(yaml.YAMLToJSON([]byte("{"+fields+"}"))), metav1.PatchOptions{FieldManager: person}))
}

func (a *app) remove(name string, cascade metav1.DeletionPropagation) {
	a.tell("delete %s, %s", name, cascade)
	kind, name, _ := strings.Cut(name, "/")
	check(0, a.api(kind, a.ns).Delete(a.t.Context(), name, metav1.DeleteOptions{PropagationPolicy: &cascade}))
}

func (a *app) helm(args string) {
	a.tell("helm %s", args)
	check(a.try("HELM_DRIVER=" + a.driver + " helm -n " + a.ns + " " + args))
}

func (a *app) has(name string) bool {
	kind, name, _ := strings.Cut(name, "/")
	_, err := a.api(kind, a.ns).Get(a.t.Context(), name, metav1.GetOptions{})
	return err == nil
}

func pods(name, secret, image string) string {
	return fmt.Sprintf("template: {metadata: {labels: {app: %s}}, spec: {containers: [{name: main, image: %q, envFrom: [{secretRef: {name: %s}}]}]}}", name, image, secret)
}

func workload(name, secret, more string) string {
	return fmt.Sprintf("spec: {selector: {matchLabels: {app: %s}}, %s, %s}", name, pods(name, secret, "first"), more)
}

// recreate lets a rollout end although no Pod becomes ready.
const recreate = "strategy: {type: Recreate}"

func binding(users ...string) string {
	return "roleRef: {kind: ClusterRole, name: admin}, subjects: [{kind: User, name: " + strings.Join(users, "}, {kind: User, name: ") + "}]"
}

func ownedBy(owners ...*object) string {
	var refs []metav1.OwnerReference
	for _, o := range owners {
		refs = append(refs, metav1.OwnerReference{APIVersion: o.GetAPIVersion(), Kind: o.GetKind(), Name: o.GetName(), UID: o.GetUID()})
	}
	return "metadata: {ownerReferences: " + string(check(json.Marshal(refs))) + "}"
}

const release = `upgrade --install --no-hooks --history-max 2 blog "$HERE/roundtrip/chart"`

// build creates the application. All use the same names, so that a command which mixes up namespaces fails.
func (a *app) build(withRelease bool) {
	a.add("namespace/"+a.ns, "")
	a.add("serviceaccount/robot", "")
	a.add("rolebinding/admins", binding("ann", "former"))
	a.add("rolebinding/guests", binding("guest"))
	a.add("rolebinding/interns", binding("intern"))
	for _, name := range []string{"login", "spare", "unused"} {
		a.add("secret/"+name, "stringData: {password: first}")
	}
	for _, name := range []string{"scratch", "notes"} {
		a.add("configmap/"+name, "data: {a: first}")
	}
	settings := a.add("configmap/settings", "data: {a: first}")
	front := a.add("deployment/front", workload("front", "login", recreate))
	a.add("deployment/front-admin", workload("front-admin", "login", recreate))
	a.add("configmap/shared", ownedBy(front, settings))
	a.add("service/front", "spec: {selector: {app: front}, ports: [{port: 80}], type: "+oneOf(a, "ClusterIP", "NodePort")+"}")
	if a.chance(2) {
		a.add("secret/front-tls", "stringData: {key: first}, "+ownedBy(front))
	}
	a.add("job/migrate", "spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: main, image: first}]}}}")
	policy := fmt.Sprintf("{whenDeleted: %s, whenScaled: %s}", oneOf(a, "Retain", "Delete"), oneOf(a, "Retain", "Delete"))
	a.add("statefulset/queue", workload("queue", "login", "replicas: 2, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, "+claim+"}], persistentVolumeClaimRetentionPolicy: "+policy))
	a.tell("queue has %s", policy)
	for _, name := range []string{"pg", "pg-2"}[:1+a.IntN(2)] {
		owned := a.chance(2)
		spec := fmt.Sprintf("spec: {replicas: 1, owned: %t, finalizer: %t, templated: %t, secret: %s}", owned, !owned || a.chance(2), a.chance(3), oneOf(a, name, name+"-app", fmt.Sprint("password", a.next())))
		a.add(database+"/"+name, spec)
		a.tell("%s has %s", name, spec)
	}
	if a.driver = oneOf(a, "secret", "configmap"); withRelease {
		a.helm(release)
	}
}

// edits change one object each, as a person would on purpose or by mistake.
var edits = []struct {
	name string
	do   func(a *app, name string)
}{
	{"configmap/settings", func(a *app, name string) { a.patch(name, "data: {a: null, b%d: later}", a.next()) }},
	{"secret/login", func(a *app, name string) { a.patch(name, "stringData: {password: later%d}", a.next()) }},
	{"deployment/front", func(a *app, name string) {
		a.patch(name, "spec: {%s}", pods("front", "login", fmt.Sprint("later", a.next())))
	}},
	{"deployment/front", func(a *app, name string) { a.patch(name, "spec: {replicas: %d}", a.IntN(3)) }},
	{"service/front", func(a *app, name string) { a.patch(name, "spec: {ports: [{port: %d}]}", 80+a.next()) }},
	{"service/front", func(a *app, name string) { a.patch(name, "spec: {type: %s}", oneOf(a, "ClusterIP", "NodePort")) }},
	{"rolebinding/admins", func(a *app, name string) { a.patch(name, "%s", binding(fmt.Sprint("user", a.next()))) }},
	{database + "/pg", func(a *app, name string) { a.patch(name, "spec: {replicas: %d}", a.IntN(2)) }},
	{"job/migrate", func(a *app, name string) { a.patch(name, "spec: {parallelism: %d}", a.next()+1) }},
	{"configmap/shared", func(a *app, name string) { a.patch(name, "metadata: {labels: {tier: t%d}}", a.next()) }},
}

// live gives the application some ordinary history.
func (a *app) live() {
	for range 1 + a.IntN(4) {
		edit := oneOf(a, edits...)
		edit.do(a, edit.name)
	}
	if a.chance(3) {
		a.patch("statefulset/queue", "spec: {replicas: %d}", 1+a.IntN(3))
	}
	if a.has("deployment/blog") && a.chance(2) {
		a.helm(release)
	}
	if name := oneOf(a, "rolebinding/guests", "secret/unused", "configmap/notes"); a.has(name) {
		a.remove(name, metav1.DeletePropagationBackground)
	}
}

// state is what the API shows of an application, by KIND/NAME.
type state map[string]string

// stateOf keeps each object's content and owners. Pods count by their labels and images.
func stateOf(objects map[string][]*object) state {
	s := state{}
	for kind, all := range objects {
		for _, o := range all {
			switch {
			case kind == "pod":
				containers := o.Object["spec"].(map[string]any)["containers"].([]any)
				s[fmt.Sprint("pod/", o.GetLabels()["app"], ":", containers[0].(map[string]any)["image"])] += "*"
			case kind == "persistentvolume" && textAt(o, "status", "phase") == "Released":
			case o.GetName() != "kube-root-ca.crt":
				s[kind+"/"+o.GetName()] = contentOf(o)
			}
		}
	}
	return s
}

func contentOf(o *object) string {
	annotations, owners := o.GetAnnotations(), o.GetOwnerReferences()
	delete(annotations, "deployment.kubernetes.io/revision")
	slices.SortFunc(owners, func(a, b metav1.OwnerReference) int { return strings.Compare(a.Name, b.Name) })
	rest := o.DeepCopy().Object
	rest["metadata"] = []any{o.GetLabels(), annotations, o.GetDeletionTimestamp()}
	rest["owners"], rest["status"] = append([]metav1.OwnerReference{}, owners...), textAt(o, "status", "phase")
	if o.GetKind() == "PersistentVolume" {
		rest["spec"] = textAt(o, "spec", "claimRef", "uid")
	}
	return string(check(json.Marshal(rest)))
}

// shown asks the API server.
func (a *app) shown() state {
	objects := map[string][]*object{}
	for kind := range kinds {
		options := metav1.ListOptions{}
		switch kind {
		case "namespace":
			options.FieldSelector = "metadata.name=" + a.ns
		case "persistentvolume": // which cannot be selected by their claims
			objects[kind] = a.cached(kind, a.ns)
			continue
		}
		for _, o := range check(a.api(kind, a.ns).List(a.t.Context(), options)).Items {
			objects[kind] = append(objects[kind], &o)
		}
	}
	return stateOf(objects)
}

// informed asks the informers.
func (a *app) informed() state {
	objects := map[string][]*object{}
	for kind := range kinds {
		objects[kind] = a.cached(kind, a.ns)
	}
	return stateOf(objects)
}
