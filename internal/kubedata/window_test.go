package kubedata

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	fiveDays = 120
	// latest is how many periods cover the last two hours.
	latest = 3
	// onlySnapshots is in the warning that a part of the log was not read.
	onlySnapshots = "that the snapshots show"
)

func (r *rig) hasRead(periods int) {
	r.t.Helper()
	if r.read != periods {
		r.t.Errorf("read %d periods, want %d", r.read, periods)
	}
}

func TestWholeWindow(t *testing.T) {
	play(t, map[string]func(*rig){
		"a namespace": func(r *rig) {
			r.putAll(settings, web)
			r.hours(30)
			r.deleteShop()
			r.hours(fiveDays)
			r.undelete("ns/shop", "shop | settings | web", onlySnapshots, "quorate undelete --at history=1/0@", allBack)
			r.hasRead(latest + 1)
		},
		"a namespace that takes three periods to go": func(r *rig) {
			r.putAll(settings, web)
			r.hours(1)
			r.mark("namespaces/shop")
			r.del(settings)
			r.hours(2)
			r.del(web, "namespaces/shop")
			r.hours(fiveDays)
			r.undelete("ns/shop", "shop | settings | web", allBack)
			r.hasRead(latest + 3)
		},
		"dependents that go just after a snapshot": func(r *rig) {
			r.deployment()
			r.hours(1)
			r.del(web)
			r.starts = slices.Insert(r.starts, 0, len(r.log))
			r.put(replicas) // orphaned
			r.del(replicas)
			r.hours(fiveDays)
			r.undelete("deploy/web", "web", allBack)
			r.hasRead(latest + 2)
		},
		"deleted, created again and deleted": func(r *rig) {
			r.put(settings, `"data":{"v":"first"}`)
			r.hours(1)
			r.del(settings)
			r.hours(30)
			r.put(settings, newUID, `"data":{"v":"second"}`)
			r.hours(1)
			r.del(settings)
			r.hours(30)
			r.undelete("cm/settings", "settings")
			r.holds(settings, "second")
		},
		"replaced between two snapshots": func(r *rig) {
			r.put(settings, `"data":{"v":"first"}`)
			r.hours(1)
			r.del(settings)
			r.put(settings, newUID)
			r.hours(fiveDays)
			r.query.Replace = true
			r.undelete("cm/settings", "settings")
			r.holds(settings, "first")
			r.hasRead(latest + 1)
		},
		"several names": func(r *rig) {
			r.putAll(settings, web, widget)
			for _, key := range []string{settings, web, widget} {
				r.hours(40)
				r.del(key)
			}
			r.undelete("cm/settings deploy/web wd/widget", "any", allBack)
			r.whole(settings, web, widget)
			r.hasRead(latest + 2)
		},
		"a resource whose CRD has gone since": func(r *rig) {
			r.put(widget)
			r.hours(1)
			r.del(widget)
			r.hours(30)
			r.del(widgetCRD)
			r.hours(30)
			r.undelete("widget/widget crd/widgets.example.org", "any", allBack)
			r.whole(widget)
		},
		"created and deleted between two snapshots": func(r *rig) {
			r.hours(1)
			r.put(settings)
			r.del(settings)
			r.hours(fiveDays)
			r.put(web)
			r.del(web)
			r.hours(20)
			r.undelete("cm/settings", "", "since 2000-01-05T21:00:00Z", "the snapshots since 2000-01-01T00:00:00Z show none either", "created and deleted between two", `--at "7d ago"`)
			r.undelete("deploy/web", "web")
		},
		"such an object after an older deletion": func(r *rig) {
			r.put(settings, `"data":{"v":"first"}`)
			r.hours(1)
			r.del(settings)
			older := r.now()
			r.hours(30)
			r.put(settings, newUID, `"data":{"v":"second"}`)
			before := r.now()
			r.del(settings)
			r.hours(30)
			p, err := r.plan(before, "cm/settings")
			if r.must(err); len(p.Warnings) > 0 {
				r.t.Errorf("with --at: %q", p.Warnings)
			}
			r.undelete("cm/settings", "settings", onlySnapshots, "searched only since 2000-01-03T11:00:00Z", "`quorate undelete --at "+older.At()+"`")
		},
		"a repeated run keeps later revocations": func(r *rig) {
			r.put("rolebindings/shop/admins")
			r.hours(1)
			r.deleteShop()
			r.hours(10)
			r.undelete("ns/shop", "shop | admins")
			r.hours(10)
			r.del("rolebindings/shop/admins")
			r.hours(10)
			r.undelete("ns/shop", "", "deleted again")
		},
		"a damaged snapshot on either side": func(r *rig) {
			r.put(settings)
			r.hours(3)
			r.del(settings)
			r.hours(30)
			r.damaged = []int{29, 30}
			r.undelete("cm/settings", "settings")
		},
		"thinned snapshots": func(r *rig) {
			r.put(settings)
			r.hours(30)
			r.del(settings)
			r.hours(fiveDays)
			r.starts = slices.DeleteFunc(r.starts, func(length int) bool { return length > 0 && r.point(length).Time.Hour()%12 > 0 })
			r.undelete("cm/settings", "settings")
			r.hasRead(2)
		},
		"a deletion in a gap": func(r *rig) {
			r.vanish()
			r.undelete("cm/settings", "", "existed at 2000-01-01T12:00:00Z and was gone at 2000-01-01T13:00:00Z", "a part of the log is missing",
				"quorate data get /registry/configmaps/shop/settings --decode --at history=1/0@")
		},
		"an object that a rewind has removed": func(r *rig) {
			r.vanish()
			r.rewound = r.starts[30]
			r.undelete("cm/settings", "", "was rewound or restored", "--to history=2/0@")
		},
		"a deletion before a rewind": func(r *rig) {
			r.put(settings)
			r.hours(1)
			r.del(settings)
			r.hours(fiveDays)
			r.rewound = r.starts[30]
			r.undelete("cm/settings", "settings", onlySnapshots)
		},
		"a claim whose deletion has ended in unread log": func(r *rig) {
			r.boundClaim()
			r.put(settings)
			r.hours(1)
			r.mark(dbClaim)
			r.del(settings)
			r.hours(10)
			r.del(dbClaim)
			r.hours(10)
			p, err := r.plan(r.until, "cm/settings")
			if r.must(err); strings.Contains(strings.Join(p.Warnings, " "), "being deleted too") {
				r.t.Errorf("it warns: %q", p.Warnings)
			}
		},
		"--at reads only the beginning of the next period": func(r *rig) {
			r.put(settings)
			at := r.now()
			r.del(settings)
			r.starts = slices.Insert(r.starts, 0, len(r.log))
			for range 60 {
				time.Sleep(time.Minute)
				r.put("leases/kube-system/lock")
			}
			r.hours(3)
			p, err := r.plan(at, "cm/settings")
			if r.must(err); p.To.Time.Sub(at.Time) != uninstallLasts+time.Minute {
				r.t.Errorf("it read %s of log after the deletion", p.To.Time.Sub(at.Time))
			}
		},
	})
}

// vanish deletes an object twice. The log lacks the second deletion, 31 periods ago.
func (r *rig) vanish() {
	r.put(settings)
	r.hours(1)
	r.del(settings)
	r.hours(10)
	r.put(settings, newUID)
	r.hours(1)
	r.del(settings)
	r.lost = r.now().Revision
	r.hours(31)
}

func TestReleaseInWholeWindow(t *testing.T) {
	scenes := map[string]func(*rig){}
	for name, end := range map[string]func(helm){
		"without history": func(h helm) { h.del(record(2), record(3)) },
		"with history":    func(h helm) { h.set(3, uninstalled) },
	} {
		for how, encrypts := range map[string]bool{"": false, ", encrypted": true} {
			scenes[name+how] = func(r *rig) {
				h := helm{rig: r, encrypts: encrypts}
				h.deploy(1)
				h.deploy(2)
				h.hours(5)
				h.del(record(1))
				h.deploy(3)
				h.hours(5)
				h.beginUninstall(3)
				end(h)
				h.hours(30)
				if name == "with history" { // its records exist, so this may be a repeated run
					h.undelete("helm/blog", "any", allBack)
				} else {
					h.undelete("helm/blog", "any", onlySnapshots, allBack)
					h.hasRead(latest + 3)
				}
				h.whole(web, "clusterroles/blog")
				h.holds(record(3), "deployed")
			}
		}
	}
	play(t, scenes)
}
