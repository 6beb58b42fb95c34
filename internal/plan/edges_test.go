package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestEpochEdges(t *testing.T) {
	for _, what := range wrongEdges() {
		t.Errorf("not true: %s", what)
	}
}

// wrongEdges checks the functions that the agent calls apart from Decide, and rare inputs to the gate.
func wrongEdges() (wrong []string) {
	expect := func(what string, ok bool) {
		if !ok {
			wrong = append(wrong, what)
		}
	}
	wrongFatalEdges(expect)
	o, own := leftover(), diskOf("a", 1, 5, 100)
	unread, bare := own, cluster.Disk{State: cluster.DiskData}
	unread.State = cluster.DiskUnread
	expect("only stamped, readable data of the epoch holds it",
		HoldsEpoch(o, own) && !HoldsEpoch(o, diskOf("a", 2, 5, 100)) && !HoldsEpoch(o, unread) && !HoldsEpoch(o, bare))
	expect("data is not later than an unread ledger", ownOrder(see(data(2), storeDown)) == cluster.Same)
	expect("data of a later epoch has no part in this one", Inherited(diskOf("a", 3, 5, 100), 2, nil).LacksBase)
	another := diskAt("b", func(d *cluster.Disk) { d.Stamp.Charter.Lineage = "x" })
	expect("another cluster's stamp is not the newest", newestStamp(leftover(holds("b", 2, 5, 100), another)).Epoch == 1)

	afterLoss := cluster.Charter{Epoch: 2, Lineage: lostIdentity(7)}
	expect("unstamped data gives a record no identity", asKnownTo(afterLoss, cluster.Disk{ClusterID: 7}).Lineage == afterLoss.Lineage)
	expect("nor does data without a cluster ID", asKnownTo(cluster.Charter{Epoch: 2}, cluster.Disk{Stamp: own.Stamp}).Lineage == "")

	later := cluster.Successor{Identity: "e1", Epoch: 2}
	expect("a later epoch of this cluster succeeds", Succeeds(later, own.Stamp))
	expect("one without an identity does not", !Succeeds(cluster.Successor{Epoch: 2}, own.Stamp))
	expect("nor one beside data without it", !Succeeds(later, &cluster.Stamp{Epoch: 1, Charter: cluster.Charter{Epoch: 1}}))
	expect("the ledger supersedes an earlier epoch", Superseded(leftover(charter(2, "a"))) && !Superseded(o))
	expect("so does a takeover's epoch of the same number", Superseded(see(data(2), charter(2, "d"), afterTakeovers(1))))
	tookOver := and(holds("b", 1, 5, 100), diskAt("b", func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 }))
	expect("also by an agent's word, while a store is down", Superseded(leftover(withCopy, copyFails, tookOver)))

	expect("an intent has the time of the authorization", IntentOf(leftover(lost("b"), authorizedAt(noon))).Authorized.Equal(noon))
	expect("but not of one that has lapsed", IntentOf(leftover(lost(), authorizedAt(noon))).Authorized.IsZero())
	_, reached := Sight{}.After(see(unstamped, following, storeDown))
	expect("a quorum of an unknown epoch ends no veto", !reached)

	gone := and(state("b", cluster.Terminated), state("c", cluster.Terminated))
	cleaning := do(VerbRecover, "unused_data_quarantine", nil, SetDataAside{})
	expect("a veto holds back no other step", guardEpoch(leftover(gone, wasVetoed(vetoBy("b", true))), cleaning).Code == cleaning.Code)
	nobodyLost, _ := vetoed(stoppedThree(wasVetoed(vetoBy("b", true))))
	expect("no advice has an empty list", nobodyLost.Code != "" && !strings.Contains(nobodyLost.String(), "--lost"))
	expect("a running machine is not terminated", !listedTerminated(o, voter("b")) && listedTerminated(leftover(gone), voter("b")))
	elsewhere := voter("b")
	elsewhere.PeerURLs = []string{at("x")}
	expect("nor is a member whose name a terminated machine has at another address", !listedTerminated(leftover(gone), elsewhere))
	expect("without a list, nothing is accounted for", !allAccountedFor(leftover(func(o *Observation) { o.View = cluster.Unknown[cluster.View]() })))
	rejoined := and(holds("b", 1, 5, 100), says("b", func(r *cluster.Report) { r.Disk.MemberID, r.Disowns = 99, []cluster.MemberID{id("b")} }))
	expect("a claim does not list a name that holds data", len(goneMembers(leftover(rejoined))) == 0)
	for name, want := range map[string]bool{"a": false, "b": true, "x": false} {
		expect("only a name that a lost member has taken is a namesake", IsNamesake(leftover(rejoined), cluster.Report{Name: name}) == want)
	}
	wiped := leftover(listOnly, sites("k", "k"), saysLost("b"), saysLost("c"), ledger(func(l *Ledger) { l.Still = time.Minute }))
	expect("beside a survivor, wiped volumes do not end the wait for other agents", !quorumEnded(wiped))
	expect("a departure watches the stored log", WatchesLog(stoppedThree(copied("a", "b", "c"))))
	moved := func(r *cluster.Report) { r.PeerURL = at("new-" + r.Name) }
	expect("an operator may name members that have all moved",
		MayNameHolders(stoppedThree(says("b", moved), says("c", moved), func(o *Observation) { o.Self.PeerURL = at("new-a") })))

	open := Fence{Newest: cluster.Known(claimOn("b"))}
	answered := func(f Fence, e cluster.ClaimEntry, departing bool) Fence {
		return f.AfterRead(cluster.Known(e), 0, 0, Intent{Claiming: true, Departing: departing})
	}
	departed, again := answered(open, vetoBy("b", true), true), vetoBy("c", true)
	again.Nonce = "v5"
	expect("only a quorum's veto of a departure marks a copy",
		departed.Departed && !answered(open, vetoBy("b", false), true).Departed && !answered(open, again, false).Departed)
	expect("the mark outlasts another veto", answered(departed, again, false).Departed)
	expect("two vetoes of a recovery make no mark", !answered(answered(open, vetoBy("b", true), false), again, false).Departed)
	again.Epoch++
	expect("but not one of the next epoch", !answered(departed, again, false).Departed)
	return wrong
}

func authorizedAt(t time.Time) opt {
	return ledger(func(l *Ledger) {
		v := l.Verdict.Value()
		v.At = t
		l.Verdict = cluster.Known(v)
	})
}

func orderedAt(name string) opt {
	return ledger(func(l *Ledger) {
		v := l.Verdict.Value()
		v.Via = name
		l.Verdict = cluster.Known(v)
	})
}
