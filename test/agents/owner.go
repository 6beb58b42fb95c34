package agents

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// owner runs etcd under a restart loop, beside agents with --backup-only. In place of the six rules,
// the agents must only read etcd, keep each history apart, and back up again once the faults end.
type owner struct {
	token        int   // decides the cluster ID
	life         *life // of the data since the last restore
	twin         *life // of another site's etcd
	written      map[string]*life
	kept         []*write // were stored before a restore, and must stay readable
	withoutAgent []*machine
	stopped      []*machine
}

func (w *world) beginOwned(ms []*machine) {
	w.with(func() {
		w.owner = &owner{life: &life{beginning: &beginning{by: ms[0], stores: w.production.stores()}}, written: map[string]*life{}}
	})
	w.every(3*time.Second, func() { w.with(w.restartOwned) })
	w.boot(ms...)
	w.backsUp()
	w.note(nil, "THE STORY BEGINS")
}

func (w *world) restartOwned() {
	for _, g := range w.groups {
		var initial []string
		for _, m := range g.listed {
			initial = append(initial, m.name+"="+m.peerURL())
		}
		for _, m := range g.listed {
			if m.on && !m.frozen && m.etcd == nil && !w.over && !slices.Contains(w.owner.stopped, m) {
				w.launch(m, map[string]string{"initial-cluster": strings.Join(initial, ","), "initial-cluster-token": fmt.Sprint(w.owner.token)})
			}
		}
	}
}

// lifeIn returns the life of the data that a group's members run on.
func (o *owner) lifeIn(g *group) *life {
	if g.role == production {
		return o.life
	}
	if o.twin == nil {
		o.twin = &life{beginning: o.life.beginning, realm: g.realm}
	}
	return o.twin
}

// replaceOwned starts every member again without its data.
func (w *world) replaceOwned(newID bool) {
	ms := w.machinesOf(w.production)
	w.with(func() { w.owner.stopped = ms })
	w.killEtcd(ms...)
	w.change(fmt.Sprint("the owner replaces etcd's data; new cluster ID: ", newID), func() {
		for _, m := range ms {
			check(os.RemoveAll(filepath.Join(m.volume, "etcd")))
			m.fileID = fmt.Sprint("-restored-", w.nextID())
		}
		if w.owner.life, w.owner.stopped = (&life{beginning: w.owner.life.beginning}), nil; newID {
			w.owner.token++
		}
	})
}

// checkOwned sees every request of an agent with --backup-only.
func (w *world) checkOwned(m *machine, q request) {
	reads := []string{"Status", "Range", "MemberList", "HashKV", "Snapshot"}
	endsEpoch := q.to == toStore && strings.Contains(q.what, "/claims/") && bytes.Contains(q.data, fmt.Appendf(nil, "%q", cluster.ClaimStart))
	if endsEpoch || q.to == toEtcd && !slices.Contains(reads, q.what) {
		w.fail(quorumStopped, "the agent of %s sends %s with --backup-only", m.label, q.what)
	}
}

// backsUp waits until the agents are healthy and a new write is in every store. It acknowledges lost data.
func (w *world) backsUp() *write {
	ms := without(w.machinesOf(w.production), w.owner.withoutAgent...)
	x := w.writeThrough(ms[0])
	for _, m := range ms {
		w.await(3*time.Minute, m.label+" is healthy", func() bool {
			s, answers := m.status()
			if s.Code == "data_lost" {
				_ = w.acknowledge(m) // tried again in the next round
			}
			return answers && s.State == control.Healthy
		})
	}
	w.awaitStored(x, w.production.stores()...)
	return x
}

func (w *world) finishOwned() {
	w.with(func() { w.owner.stopped = nil })
	w.calm()
	last := w.backsUp()
	w.pass(5 * time.Second)
	stored, readable, newest := w.copyOf(w.store), map[string]bool{}, map[string]bool{}
	for _, line := range stored.histories() {
		lives := map[*life]bool{nil: true} // a write that was never acknowledged has none
		clear(newest)
		err := stored.readAll(locked(w, w.newDir), line, func(key string) {
			lives[locked(w, func() *life { return w.owner.written[key] })], readable[key], newest[key] = true, true, true
		})
		w.expect(err == nil && len(lives) <= 2, "%s to hold the writes of one cluster, not %d: %v", line, len(lives)-1, err)
	}
	w.expect(newest[last.key], "the newest history to hold %s", last.key)
	for _, x := range w.owner.kept {
		w.expect(readable[x.key], "%s to stay readable", x.key)
	}
	for _, m := range w.all() {
		entries := must(os.ReadDir(filepath.Join(m.volume, "etcd")))
		w.expect(len(entries) == 1, "only member/ in etcd's directory on %s: %v", m.label, entries)
	}
	w.whole = true
}
