package kubedata

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// lists checks the listing of all namespaces since the beginning.
func (r *rig) lists(want ...string) {
	r.t.Helper()
	query := r.query
	r.query = Query{}
	p, err := r.plan(r.point(1))
	r.query = query
	r.must(err)
	var got []string
	for _, d := range p.Deletions {
		text := strings.TrimSpace(d.Short() + " " + string(d.Routine))
		if d.Cancelled {
			text += " cancelled"
		}
		if d.PartOf == nil {
			got = append(got, text)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the listing has %q, want %q", got, want)
	}
}

func (r *rig) finishedJob(key string, options ...string) {
	r.put(key, append(options, fmt.Sprintf(`"status":{"conditions":[{"type":"Complete","status":"True","lastTransitionTime":%q}]}`, time.Now().Format(time.RFC3339)))...)
}

func TestAll(t *testing.T) {
	const before, after, other = "rolebindings/shop/before", "rolebindings/shop/after", "configmaps/default/other"
	mistake := func(r *rig) (at cluster.Point) {
		r.putAll(before, after, settings, other)
		r.deployment()
		r.finishedJob("jobs/shop/done")
		r.put("secrets/shop/hook", `meta "annotations":{"helm.sh/hook":"pre-upgrade","helm.sh/hook-delete-policy":"hook-succeeded"}`)
		r.del(before)
		at = r.now()
		time.Sleep(1500 * time.Millisecond)
		r.del(web, replicas, "jobs/shop/done", "secrets/shop/hook", settings, other)
		r.query, r.until = Query{All: true}, cluster.Point{Time: time.Now().Truncate(time.Second)}
		time.Sleep(time.Second)
		r.del(after)
		return at
	}
	play(t, map[string]func(*rig){
		"only that time, and nothing routine": func(r *rig) {
			at := mistake(r)
			r.lists("rolebinding/before", "deployment/web", "job/done finished", "secret/hook hook", "configmap/settings", "configmap/other")
			r.undeleteAt(at, "", "other settings | web web-1", "2 routine deletions", allBack)
			r.del(settings)
			r.query.Routine = true
			r.undeleteAt(at, "", "hook | done", "left_out settings: it was deleted again")
		},
		"nothing that Kubernetes removes by itself": func(r *rig) {
			const automatic, replaced, running = apiServices + "/v1.example.org", "pods/shop/replaced", "pods/shop/running"
			r.deployment()
			r.put(automatic, `meta "labels":{"kube-aggregator.kubernetes.io/automanaged":"true"}`)
			r.put(replaced, "owner "+replicas)
			r.put(running, "owner "+replicas)
			r.put(widget, "owner "+replaced)
			r.put(settings, "owner "+running)
			at := r.now()
			r.mark(replaced)
			r.del(widget, replaced, automatic, settings)
			r.lists("configmap/settings")
			r.query.All, r.query.Namespace = true, ""
			r.undeleteAt(at, "", "settings", allBack)
			r.put(dbClaim, "owner "+replaced)
			r.del(dbClaim)
			r.lists("configmap/settings", "persistentvolumeclaim/data-db-0")
		},
		"no warning of a routine deletion before a namespace's": func(r *rig) {
			r.finishedJob("jobs/shop/done")
			r.del("jobs/shop/done")
			r.deleteShop()
			if p, err := r.plan(cluster.Point{}, "ns/shop"); err != nil || len(p.Warnings) > 0 {
				r.t.Errorf("%v: %+v", err, p)
			}
		},
		"a namespace and a kind": func(r *rig) {
			at := mistake(r)
			r.query.Namespace, r.query.Kinds = "shop", []string{"cm"}
			r.undeleteAt(at, "", "settings")
			r.query.Kinds = []string{"svc"}
			r.undeleteAt(at, "", "", "no such deletion")
		},
		"a store that is behind, and then catches up": func(r *rig) {
			at := mistake(r)
			r.stored = len(r.log) - 3
			r.undeleteAt(at, "", "", "the latest deletions are unknown")
			r.stored = 0
			r.undeleteAt(at, "", "other settings | web web-1")
		},
		"each object as it was at its own deletion": func(r *rig) {
			r.putAll(widget, "secrets/default/stuck")
			r.put(web, `"spec":{"replicas":3}`)
			r.mark("secrets/default/stuck")
			at := r.now()
			r.del(widget)
			r.put(web, `"spec":{"replicas":0}`)
			r.put(settings)
			r.del(web)
			r.deleteShop()
			r.query = Query{All: true}
			r.undeleteAt(at, "", "shop | settings | web widget", "leaves out secret/stuck", allBack)
			r.holds(web, `"replicas":0`)
		},
		"a hook that stays is routine only if it runs again": func(r *rig) {
			for range 2 {
				r.put(settings, `meta "annotations":{"helm.sh/hook":"pre-upgrade"}`)
				r.del(settings)
			}
			r.lists("configmap/settings hook", "configmap/settings")
		},
		"doubtful edges are named": func(r *rig) {
			r.putAll(settings, web)
			at := r.now()
			time.Sleep(time.Minute)
			r.del(settings)
			r.query.All, r.until = true, r.now()
			r.del(web)
			r.undeleteAt(at, "", "settings", "if no agent ran then", "leaves out deployment/web")
		},
		"an earlier state is only named if the object changed after it": func(r *rig) {
			r.putAll(settings, other)
			at := r.now()
			r.put(web)
			r.put(web, `"spec":{"replicas":0}`)
			r.del(settings, web)
			if p, err := r.plan(at, "cm/settings"); err != nil || len(p.Warnings) > 0 {
				r.t.Errorf("%v: %+v", err, p)
			}
			at.Revision++
			r.undeleteAt(at, "deploy/web", "web", "without later changes")
		},
		"a pasted line chooses its deletion": func(r *rig) {
			r.put(settings, `"data":{"v":"first"}`)
			r.query.Targets = []Target{{"cm/settings", "shop", r.now().At()}, {"cm/other", "default", ""}}
			r.del(settings)
			r.hours(30)
			r.putAll(settings, other)
			r.del(settings, other)
			r.undelete("", "other settings")
			r.holds(settings, "first")
		},
		"a dependent that is newer than the first name's state": func(r *rig) {
			r.put(settings)
			r.del(settings)
			r.deployment()
			r.del(web, replicas)
			r.undelete("cm/settings deploy/web", "settings | web web-1")
		},
	})
}

func TestMadeAgain(t *testing.T) {
	const secret, svc = "secrets/shop/db", "services/specs/shop/web"
	again := func(r *rig, key, old, now string) {
		r.put(key, old, `meta "labels":{"from":"before"}`)
		r.del(key)
		r.put(key, now, newUID)
		r.query.Replace = true
	}
	const precious, fresh = `"data":{"p":"precious"}`, `"data":{"p":"fresh"}`
	play(t, map[string]func(*rig){
		"is replaced only on request": func(r *rig) {
			again(r, secret, precious, fresh)
			r.query.Replace = false
			r.undelete("secret/db", "", "Missing:[secret/db")
			r.query.Replace = true
			r.undelete("secret/db", "db", "Replaced:1", allBack)
			for _, text := range []string{"precious", "before", `"uid":"new"`} {
				r.holds(secret, text)
			}
			r.undelete("secret/db", "", allBack)
			r.query.Replace = false
			r.undelete("secret/db", "", "Missing:[secret/db", "if you need the old UID, delete the new one")
		},
		"and is deleted too": func(r *rig) {
			again(r, secret, precious, fresh)
			r.del(secret)
			r.undelete("secret/db", "db", "an earlier object of that name was deleted", allBack)
		},
		"is edited after the preview": func(r *rig) {
			again(r, secret, precious, fresh)
			p, err := r.plan(cluster.Point{}, "secret/db")
			r.must(err)
			r.edit(secret, "fresh", "edited")
			if _, err := p.Confirm(r.t.Context(), r); err == nil {
				r.t.Error("the preview still holds")
			}
			r.once(0, func() { r.edit(secret, "edited", "newest") })
			r.undelete("secret/db", "", "Missing:[secret/db")
			r.holds(secret, "newest")
		},
		"is overwritten by the tool": func(r *rig) {
			again(r, secret, precious, fresh)
			r.every(time.Second, func() { r.put(secret, fresh, newUID) })
			r.undelete("secret/db", "db", "Replaced:0", "Missing:[secret/db")
		},
		"cannot be changed": func(r *rig) {
			again(r, secret, precious, `"immutable":true`)
			again(r, web, `"spec":{"selector":"a"}`, `"spec":{"selector":"b"}`)
			again(r, dbClaim, `"spec":{"volumeName":"a"}`, `"spec":{"volumeName":"b"}`)
			r.undelete("secret/db deploy/web pvc/data-db-0", "", "is immutable", "change its field spec.selector back", "save any data on the new volume")
		},
		"keeps its addresses and its status": func(r *rig) {
			again(r, svc, `"spec":{"clusterIP":"10.0.0.1","ports":[{"port":80,"nodePort":30001,"targetPort":8080}]}`,
				`"spec":{"clusterIP":"10.0.0.2","ports":[{"port":80,"nodePort":30002}]},"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.2"}]}}`)
			r.undelete("svc/web", "web", allBack)
			for _, text := range []string{"10.0.0.2", "30002", "8080", "192.0.2.2"} {
				r.holds(svc, text)
			}
		},
		"counts within a namespace if it differs": func(r *rig) {
			r.put(secret, precious)
			r.deployment()
			r.deleteShop()
			r.put("namespaces/shop", newUID)
			r.put(web, newUID)
			r.put(secret, fresh, newUID)
			r.undelete("ns/shop", "", "Missing:[secret/db -n shop]")
		},
	})
}

func TestWhatIsNotBack(t *testing.T) {
	const job, ttl = "jobs/shop/migrate", `"spec":{"ttlSecondsAfterFinished":60}`
	scenes := map[string]func(*rig){
		"a Job past its time to live": func(r *rig) {
			r.finishedJob(job, ttl)
			r.put(settings, "owner "+job)
			r.deleteShop()
			r.hours(1)
			r.undelete("ns/shop", "shop", "past its time to live", allBack)
			r.undelete("job/migrate", "", "Missing:[job/migrate")
		},
		"a Job that expires during the command": func(r *rig) {
			r.finishedJob(job, ttl)
			r.put(settings, "owner "+job)
			r.deleteShop()
			time.Sleep(59 * time.Second)
			r.every(time.Second, func() { r.del(job, settings) })
			r.undelete("ns/shop", "shop | migrate settings", "Created:1", allBack)
		},
		"other prefixes": func(r *rig) {
			r.del("namespaces/default", "namespaces/shop")
			r.prefix = openShiftMainPrefix
			r.putAll("namespaces/default", "namespaces/shop")
			r.write("/openshift.io/routes/shop/web", []byte(`{"apiVersion":"route.openshift.io/v1","kind":"Route"}`))
			r.write("/other/things/shop/a", []byte(`{"apiVersion":"example.org/v1","kind":"Thing"}`))
			r.write("/locks/shop/a", []byte("of another application"))
			r.deleteShop()
			r.undelete("ns/shop", "shop | web", "Missing:[thing/a -n shop]", "--prefix /other/things/shop/ --at")
			r.write("/openshift.io/routes/shop/web", nil)
			r.undelete("route/web", "web", allBack)
		},
		"an agent that stops before each object has its revision": func(r *rig) {
			r.putAll(settings, settings+"-2")
			r.deleteShop()
			r.repeatFails = func() error {
				r.repeatFails = func() error { return errors.New("stopped") }
				return nil
			}
			r.undelete("ns/shop", "any", "stopped")
			r.repeatFails = nil
			r.undelete("ns/shop", "", "rewrite settings:", "Rewritten:1")
			r.undelete("ns/shop", "", "Rewritten:0")
		},
	}
	for _, c := range []struct{ key, kind, fields, want string }{
		{"minions/", "node", `"spec":{"podCIDR":"10.1.0.0/24"}`, "blocked old: pod CIDR 10.1.0.0/24 now belongs to node/new"},
		{volumes + "/", "pv", `"spec":{"csi":{"driver":"d","volumeHandle":"h"}}`, "blocked old: d volume h now belongs to"},
		{"resourceclaims/shop/", "resourceclaims", `"status":{"allocation":{"devices":{"results":[{"driver":"d","pool":"p","device":"gpu"}]}}}`, "blocked old: d/p device gpu"},
		{services + "/shop/", "svc", `"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.1"}]}}`, "create old: external address 192.0.2.1 now belongs to service/new"},
		{"pods/shop/", "pod", `"status":{"phase":"Running","podIP":"10.1.0.5"}`, "create old: pod IP 10.1.0.5"},
		{"ingress/shop/", "ing", `"spec":{"rules":[{"host":"shop.example.org"}]}`, "create old: host shop.example.org"},
	} {
		scenes["what was allotted to a "+c.kind] = func(r *rig) {
			r.put(c.key+"old", c.fields)
			r.del(c.key + "old")
			r.put(c.key+"new", c.fields)
			r.undelete(c.kind+"/old", "any", c.want)
		}
	}
	play(t, scenes)
}

func TestQuickOwners(t *testing.T) {
	for _, name := range []string{"plain", "a]b", `a"b`, "a b", "a<b"} {
		text, _ := json.Marshal(name)
		value := `{"a":{"ownerReferences":null},"metadata":{"ownerReferences":[{"name":` + string(text) + `},{"name":"last"}]}}`
		if got := quickOwners([]byte(value)); len(got) < 2 || got[len(got)-2].Name != name || got[len(got)-1].Name != "last" {
			t.Errorf("%s: got %v", value, got)
		}
	}
}
