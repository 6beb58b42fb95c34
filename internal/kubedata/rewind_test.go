package kubedata

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/putback"
)

// edited stores an object, and returns the point before it gets other options.
func (r *rig) edited(key string, before, after []string) cluster.Point {
	r.put(key, before...)
	at := r.now()
	r.put(key, after...)
	r.query.Rewind = true
	return at
}

func options(all ...string) []string { return all }

func TestRewind(t *testing.T) {
	const secret, svc = "secrets/shop/db", services + "/shop/web"
	scaled := func(r *rig) cluster.Point {
		return r.edited(web, options(`"spec":{"replicas":3},"status":{"observedGeneration":1}`, `meta "generation":1`),
			options(`"spec":{"replicas":0},"status":{"observedGeneration":2}`, `meta "generation":2,"finalizers":["later"]`))
	}
	scenes := map[string]func(*rig){
		"is a new update of only that name": func(r *rig) {
			r.put(web+"-admin", `"spec":{"replicas":3}`)
			at := scaled(r)
			r.put(web+"-admin", `"spec":{"replicas":0}`)
			r.undeleteAt(at, "deploy/web deployment/web", "web", "Replaced:1", allBack, "--- deployment/web -n shop now\n", "-  replicas: 0\n+  replicas: 3\n")
			for _, text := range []string{`"replicas":3`, `"generation":3`, `"observedGeneration":2`, "later"} {
				r.holds(web, text)
			}
			r.undeleteAt(at, "deploy/web", "", "same content", "keeps its newer finalizers", "Missing:[deployment/web")
			r.edit(web, `"later"`, "")
			r.undeleteAt(at, "deploy/web", "", "same content", allBack)
		},
		"follows a change of the status, but no edit": func(r *rig) {
			at := scaled(r)
			r.once(0, func() { r.edit(web, `"replicas":0`, `"replicas":5`) })
			r.undeleteAt(at, "deploy/web", "", "Missing:[deployment/web")
			r.holds(web, `"replicas":5`)
			r.once(0, func() { r.edit(web, `"observedGeneration":2`, `"observedGeneration":7`) })
			r.undeleteAt(at, "deploy/web", "web", allBack)
			r.holds(web, `"observedGeneration":7`)
		},
		"fails if a tool undoes it": func(r *rig) {
			at := scaled(r)
			r.every(time.Second, func() { r.edit(web, `"replicas":3`, `"replicas":0`) })
			r.undeleteAt(at, "deploy/web", "web", "Missing:[deployment/web", "stop that tool")
		},
		"hides the values of a Secret": func(r *rig) {
			at := r.edited(secret, options(`"data":{"p":"b2xk"}`), options(`"data":{"p":"bmV3"}`))
			p, err := r.plan(at, "secret/db")
			r.must(err)
			if diff := strings.Join(p.Diffs, ""); !strings.Contains(diff, "p: (hidden") || strings.Contains(diff, "b2xk") || strings.Contains(diff, "bmV3") {
				r.t.Errorf("the difference is:\n%s", diff)
			}
		},
		"takes an encrypted Secret, but no encrypted resource": func(r *rig) {
			r.encrypt(secret)
			r.encrypt(widget)
			at, before := r.now(), r.value(secret)
			r.encrypt(secret)
			r.encrypt(widget)
			r.query.Rewind = true
			r.undeleteAt(at, "secret/db wd/widget", "", "cannot read it")
			r.undeleteAt(at, "secret/db", "db", allBack)
			r.holds(secret, before)
		},
		"gives back only owners that exist": func(r *rig) {
			r.put(web)
			at := r.edited(settings, options("owner "+web, `"data":{"v":"old"}`), nil)
			r.undeleteAt(at, "cm/settings", "settings", allBack)
			r.isOwnedBy(settings, web)
			r.put(settings)
			r.del(web)
			r.undeleteAt(at, "cm/settings", "settings", allBack)
			r.isOwnedBy(settings)
		},
		"reserves a Service's old port, unless another has it": func(r *rig) {
			r.putRange("servicenodeports", "30000-32767", "")
			at := r.edited(svc, options(`"spec":{"type":"NodePort","clusterIP":"10.0.0.1","ports":[{"nodePort":30008}]}`), options(`"spec":{"type":"ClusterIP","clusterIP":"10.0.0.1"}`))
			r.put(svc+"-2", `"spec":{"ports":[{"nodePort":30008}]}`)
			r.undeleteAt(at, "svc/web", "", "node port 30008 now belongs to service/web-2")
			r.del(svc + "-2")
			r.undeleteAt(at, "svc/web", "servicenodeports | web", "[node port 30008]", allBack)
		},
		"returns to the newer content of an encrypted Secret whose old owner is gone": func(r *rig) {
			r.encrypt(secret)
			at := r.now()
			r.encrypt(secret)
			newer := r.value(secret)
			r.query.Rewind = true
			r.collectsIn(time.Minute, func() { r.del(secret) })
			r.undeleteAt(at, "secret/db", "db | pause | db", "Replaced:0", "undelete that owner first")
			r.holds(secret, newer)
		},
		"takes back a removed finalizer, and a status that is no subresource": func(r *rig) {
			const byPerson = `meta "managedFields":[{"manager":"kubectl","fieldsV1":{"f:status":{}}}]`
			at := r.edited(widget, options(`meta "finalizers":["keep"]`, byPerson, `"status":{"is":"good"}`), options(byPerson, `"status":{"is":"bad"}`))
			r.undeleteAt(at, "wd/widget", "widget", allBack)
			r.holds(widget, `"keep"`)
			r.holds(widget, "good")
		},
		"writes no version that the CRD has dropped": func(r *rig) {
			at := r.edited(widget, options(`"spec":1`), options(`"spec":2`, `"apiVersion":"example.org/v2"`))
			old := r.log[at.Revision-2].value
			r.put(widgetCRD, `"status":{"storedVersions":["v2"]}`)
			r.undeleteAt(at, "wd/widget", "", "it was stored as v1")
			r.del(widget)
			r.query.Rewind = false
			r.undeleteAt(at, "wd/widget", "", "it was stored as v1")
			for prefix, passes := range map[string]bool{"/registry/example.org/": false, "/registry/": true} {
				if _, err := NewPrefixValues(r, putback.Request{Prefix: prefix}, false).Adapt(r.t.Context(), r.prefix+widget, old, nil); passes != (err == nil) {
					r.t.Errorf("%s: %v", prefix, err)
				}
			}
			r.put(widgetCRD, `"status":{"storedVersions":["v1","v2"]}`)
			r.undeleteAt(at, "wd/widget", "widget", allBack)
		},
		"deletes no volume whose claim is gone": func(r *rig) {
			r.boundClaim()
			at := r.now()
			r.edit(disk, "Delete", "Retain")
			r.query.Rewind = true
			r.undeleteAt(at, "pv/disk", "disk", allBack)
			r.edit(disk, "Delete", "Retain")
			r.del(dbClaim)
			r.undeleteAt(at, "pv/disk", "", "would delete it, with any data")
		},
		"scales a StatefulSet only without the loss of a claim": func(r *rig) {
			set := func(replicas int) []string {
				return options(strings.Replace(withTemplate, "{", fmt.Sprintf(`{"replicas":%d,"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Delete"},`, replicas), 1))
			}
			r.put(dbClaim)
			at := r.edited(db, set(1), set(2))
			r.undeleteAt(at, "sts/db", "", "would delete persistentvolumeclaim/data-db-1")
			r.put(db, set(0)...)
			r.del(dbClaim)
			r.undeleteAt(at, "sts/db", "", "`quorate undelete persistentvolumeclaim/data-db-0 -n shop --at "+at.At())
			r.put(dbClaim)
			r.undeleteAt(at, "sts/db", "db", allBack)
		},
		"says that it leaves a namespace's contents": func(r *rig) {
			r.undeleteAt(r.edited(settings, nil, options(`"data":{}`)), "ns/shop", "", "Missing:[namespace/shop]", "unless you name them")
		},
		"writes nothing if a name is wrong": func(r *rig) {
			at := scaled(r)
			r.put(settings)
			r.undeleteAt(at, "deploy/web cm/settings", "", "configmap/settings -n shop did not exist at --at")
			r.undeleteAt(at, "deploy/web cm/other", "", "configmap/other -n shop does not exist")
			r.undeleteAt(at, "helm/blog", "", "helm rollback")
			r.mark(web)
			r.undeleteAt(at, "deploy/web", "", "quorate undelete deployment/web -n shop")
		},
	}
	for _, c := range []struct{ key, name, before, after, obstacle string }{
		{"minions/a", "node/a", `"spec":{"taints":[]}`, `"spec":{"taints":[{"key":"a"}]}`, ""},
		{"minions/a", "node/a", `"spec":{}`, `"spec":{"podCIDRs":["10.1.0.0/24"]}`, "spec.podCIDRs"},
		{disk, "pv/disk", `"spec":{"persistentVolumeReclaimPolicy":"Retain"}`, `"spec":{"persistentVolumeReclaimPolicy":"Delete"}`, ""},
		{dbClaim, "pvc/data-db-0", `"spec":{}`, `"spec":{"volumeName":"disk"}`, "spec.volumeName"},
		{settings, "cm/settings", `"data":{"v":"old"}`, `"data":{"v":"new"},"immutable":true`, "immutable"},
		{definitions + "/a.b.org", "crd/a.b.org", `"spec":{"versions":[{"name":"v1"}]}`, `"spec":{"versions":[{"name":"v1","served":false}]},"status":{"storedVersions":["v1"]}`, ""},
		{definitions + "/a.b.org", "crd/a.b.org", `"spec":{"versions":[{"name":"v1"}]}`, `"spec":{"versions":[{"name":"v2"}]},"status":{"storedVersions":["v2"]}`, "stored in a version"},
	} {
		scenes[fmt.Sprint(c.name, " ", c.after)] = func(r *rig) {
			if at := r.edited(c.key, options(c.before), options(c.after)); c.obstacle == "" {
				r.undeleteAt(at, c.name, "any", "Replaced:1", allBack)
			} else {
				r.undeleteAt(at, c.name, "", "cannot come back", c.obstacle)
			}
		}
	}
	play(t, scenes)
}

func TestVersions(t *testing.T) {
	entry := func(manager, fields string) string {
		return fmt.Sprintf(`{"manager":%q,"operation":"Update","time":%q,"fieldsV1":{%s}}`, manager, time.Now().UTC().Format(time.RFC3339), fields)
	}
	write := func(r *rig, value any, entries ...string) {
		r.put(settings, fmt.Sprintf(`"data":{"v":"%v"}`, value), `meta "managedFields":[`+strings.Join(entries, ",")+`]`)
	}
	// lists also checks that each version is at its point.
	lists := func(r *rig, want string) {
		r.t.Helper()
		r.query.Rewind = true
		p, err := r.plan(cluster.Point{}, "cm/settings")
		r.must(err)
		var got []string
		for _, v := range p.Versions {
			length := int(Target{At: v.At}.point().Revision) - 1
			kv, err := (&index{keys: r.replay(length, nil)}).get(v.Key)
			r.must(err)
			all, _ := fields(kv.GetValue())
			got = append(got, fmt.Sprint(innerMap(all, "data")["v"], ":", v.Manager))
		}
		if text := strings.Join(append(got, p.Warnings...), " "); text != want {
			r.t.Errorf("the versions are %q, want %q", text, want)
		}
	}
	play(t, map[string]func(*rig){
		"over a week, without the changes of the status": func(r *rig) {
			helm := entry("helm", `"f:a":{},"f:b":{}`)
			write(r, 1, helm)
			r.hours(100)
			helm, edit := strings.Replace(helm, `,"f:b":{}`, "", 1), entry("kubectl-edit", `"f:b":{}`)
			write(r, 2, helm, edit)
			for i := range 60 {
				r.edit(settings, `"kind"`, fmt.Sprintf(`"status":{"n":%d},"kind"`, i))
				r.hours(1)
			}
			if lists(r, "1: 2:kubectl-edit"); r.read > 4 {
				r.t.Errorf("read %d periods", r.read)
			}
			write(r, 3, helm) // whoever only removes a field leaves no entry
			lists(r, "2: 3:")
		},
		"the last ten": func(r *rig) {
			for i := range 12 {
				time.Sleep(time.Second)
				write(r, i, entry("a", ""))
			}
			lists(r, "2:a 3:a 4:a 5:a 6:a 7:a 8:a 9:a 10:a 11:a")
			r.undeleteAt(r.point(len(r.log)-1), "cm/settings", "settings")
			lists(r, "3:a 4:a 5:a 6:a 7:a 8:a 9:a 10:a 11:a 10:quorate")
		},
		"none in the stored log": func(r *rig) {
			write(r, 1)
			r.hours(3)
			r.starts = r.starts[:2]
			lists(r, "configmap/settings -n shop has not changed since 2000-01-01T02:00:00Z")
		},
	})
}
