//go:build integration

package agents

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestVetoersAreKnown: a leader's agent stores the member list while another member's agent is
// unresponsive, and then every disk is lost. The recovery needs an operator only if that agent could not veto.
func TestVetoersAreKnown(t *testing.T) {
	runScenes(t, []scene{
		{name: "the leader is lost first", epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.loseLeaderFirst(ms)
			w.recoversUnaided(ms, 2)
		}},
		{name: "the leader is lost first after a rewind", epochs: 3, allows: ending(lostWithDisks, rewound), play: func(w *world, ms []*machine) {
			w.rewindsToNow(ms[0])
			w.becomesWhole()
			w.loseLeaderFirst(w.byLead(w.production))
			w.recoversUnaided(ms, 3)
		}},
		{name: "an initial member's agent exits before the first list", epochs: 3, allows: unshipped, play: func(w *world, ms []*machine) {
			fresh := w.replaceUnlisted(ms)
			w.listsWithout(w.byLead(w.production)[2], 2)
			w.recoversUnaided(fresh, 3)
		}},
		{name: "a joining node's agent exits before its name is listed", epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			joined := w.replace(ms[2])[0]
			w.await(patience, "the joining node's etcd", func() bool { return locked(w, func() bool { return joined.etcd.runs() }) })
			w.killAgent(joined)
			w.cutStores(readOnly, ms[0])
			w.pass(5 * time.Second) // its last report expires
			w.cutStores(works, ms[0])
			w.awaitList(1, "the joining node's name", func(c cluster.Checkpoint) bool {
				return slices.ContainsFunc(c.Members, func(m cluster.Member) bool { return m.Name == joined.name })
			})
			w.expect(slices.Contains(w.storedList(1).Vetoers, joined.name), "the list to say that %s can veto", joined.label)
			w.recoversUnaided([]*machine{ms[0], ms[1], joined}, 2)
		}},
		{name: "a new leader remembers a list by which a member without an agent could veto", epochs: 2, allows: unshipped, play: func(w *world, ms []*machine) {
			w.makeLeader(ms[1]) // it has then read a list by which all can veto
			w.awaitList(1, "the new leader's list", func(c cluster.Checkpoint) bool { return c.By == ms[1].name })
			w.makeLeader(ms[2])
			w.awaitList(1, "the next leader's list", func(c cluster.Checkpoint) bool { return c.By == ms[2].name })
			w.neverHadAgent(ms[0])
			w.makeLeader(ms[1])
			w.awaitList(1, "the new leader's list", func(c cluster.Checkpoint) bool { return c.By == ms[1].name })
			w.needsOperator(ms)
		}},
	})
}

// storedList returns an epoch's member list, or zero.
func (w *world) storedList(e cluster.Epoch) cluster.Checkpoint {
	for key, o := range w.copyOf(w.store) {
		var list cluster.Checkpoint
		if strings.HasSuffix(key, "/checkpoint.json") && json.Unmarshal(o.data, &list) == nil && list.Epoch == e {
			return list
		}
	}
	return cluster.Checkpoint{}
}

func (w *world) awaitList(e cluster.Epoch, what string, is func(cluster.Checkpoint) bool) {
	w.await(patience, "the store has "+what, func() bool { return is(w.storedList(e)) })
}

// loseLeaderFirst returns when the next leader's agent has had time to store its list.
func (w *world) loseLeaderFirst(ms []*machine) {
	w.pass(20 * time.Second)
	w.killAgent(ms[0])
	w.pass(4 * time.Second) // its last report expires
	w.powerOff(ms[0])
	w.writeThrough(ms[1])
	w.pass(5 * time.Second)
}

// replaceUnlisted has new machines recover, while the store refuses their member list.
func (w *world) replaceUnlisted(ms []*machine) []*machine {
	w.change("the store refuses the next epoch's member list", func() { w.store.refusedKey = clusterName + "/ledger/0000000002/checkpoint.json" })
	fresh := w.replace(ms...)
	for _, m := range fresh {
		w.servesEpoch(m, 2)
	}
	return fresh
}

// listsWithout has the first member list stored when the last report of the machine's agent has expired.
func (w *world) listsWithout(m *machine, e cluster.Epoch) {
	w.killAgent(m)
	w.pass(5 * time.Second)
	w.change("the store takes the member list", func() { w.store.refusedKey = "" })
	w.awaitList(e, "a member list", func(c cluster.Checkpoint) bool { return c.Epoch == e })
}

func (w *world) recoversUnaided(lost []*machine, next cluster.Epoch) {
	w.servesEpoch(w.replace(lost...)[0], next)
}

func (w *world) needsOperator(ms []*machine) {
	fresh := w.replace(ms...)
	w.holdsBack(5*time.Second, "claim_unanswerable", fresh...)
	w.recovers(fresh[0], lost(ms...))
}
