package kubedata

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// warningsNow returns what a restore of the newest state would say.
func (r *rig) warningsNow() []string {
	u, err := ReadUnderWay(r.now(), r.replay(len(r.log), nil))
	r.must(err)
	r.must(u.ReadLog(r.t.Context(), r))
	return u.Warnings()
}

// TestUnderWay has what the generated histories in internal/backup/restore lack: hours, gaps and crowds.
// Each case returns the beginnings and ends of the warnings that it wants, and the periods to read.
func TestUnderWay(t *testing.T) {
	const terminating = "terminating in this state: "
	justBefore := func(r *rig, object string) string {
		return fmt.Sprintf("--at %s, just before the deletion of %s", r.now().At(), object)
	}
	for name, scene := range map[string]func(r *rig) (want [][2]string, periods int){
		"a namespace that has been stuck for days": func(r *rig) ([][2]string, int) {
			r.hours(30)
			r.put("configmaps/shop/a")
			before := justBefore(r, "namespace/shop")
			r.mark("namespaces/shop")
			r.hours(50)
			return [][2]string{{terminating + "namespace/shop.", before}}, 1
		},
		"a snapshot between an owner and its dependent": func(r *rig) ([][2]string, int) {
			r.put("statefulsets/shop/db")
			r.put("controllerrevisions/shop/db-1", "owner statefulsets/shop/db")
			r.put("persistentvolumeclaims/shop/data", "owner controllerrevisions/shop/db-1")
			r.hours(3)
			before := justBefore(r, "statefulset/db -n shop")
			r.del("statefulsets/shop/db")
			r.starts = append([]int{len(r.log)}, r.starts...)
			r.del("controllerrevisions/shop/db-1")
			r.mark("persistentvolumeclaims/shop/data")
			return [][2]string{{terminating + "persistentvolumeclaim/data -n shop.", before}}, 3
		},
		"the log lacks the beginning": func(r *rig) ([][2]string, int) {
			r.hours(5)
			r.put("configmaps/shop/a")
			r.mark("namespaces/shop")
			r.lost = r.now().Revision
			return [][2]string{{terminating + "namespace/shop.", "does not show when the deletion began"}}, 2
		},
		"a rollout and a finished Job": func(r *rig) ([][2]string, int) {
			r.put("replicasets/shop/web")
			r.put("pods/shop/web-1", "owner replicasets/shop/web")
			r.put("jobs/shop/report", `"status":{"conditions":[{"type":"Complete","status":"True"}]}`)
			r.mark("pods/shop/web-1")
			r.mark("jobs/shop/report")
			return nil, 1
		},
		"many Pods without a controller": func(r *rig) (want [][2]string, _ int) {
			for i := range 30 {
				r.put(fmt.Sprint("pods/ci/", i))
				r.mark(fmt.Sprint("pods/ci/", i))
			}
			r.put("secrets/ci/token")
			r.mark("secrets/ci/token")
			want = [][2]string{{terminating + "namespace/shop, pod/", justBefore(r, "namespace/shop")}, {terminating + "secret/token", ""}}
			r.mark("namespaces/shop")
			r.put("pods/shop/debug")
			r.mark("pods/shop/debug")
			for len(want) < deletionsShown {
				want = append(want, [2]string{terminating + "pod/", ""})
			}
			return append(want, [2]string{"and 22 more", ""}), 1
		},
		"nothing is terminating": func(r *rig) ([][2]string, int) {
			r.deleteShop()
			return nil, 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.putAll("namespaces/default", "namespaces/shop")
				want, periods := scene(r)
				got := r.warningsNow()
				if len(got) != len(want) || r.read > periods+1 {
					t.Fatalf("read %d periods, want about %d; got %q, want %q", r.read, periods, got, want)
				}
				for i, w := range want {
					if !strings.HasPrefix(got[i], w[0]) || !strings.HasSuffix(got[i], w[1]) {
						t.Errorf("got %q, want %q", got[i], w)
					}
				}
			})
		})
	}
}

// Most objects have no owner and are not terminating. Reading a state does not decode those.
func TestUnderWayDecodesFewObjects(t *testing.T) {
	const objects, allowed = 2000, 8
	r := newRig(t)
	r.put("namespaces/shop")
	for i := range objects {
		r.put(fmt.Sprint("configmaps/shop/", i))
	}
	keys := r.replay(len(r.log), nil)
	allocations := testing.AllocsPerRun(1, func() {
		_, err := ReadUnderWay(r.now(), keys)
		r.must(err)
	})
	if each := allocations / objects; each > allowed {
		t.Errorf("%.0f allocations for each object, want at most %d", each, allowed)
	}
}
