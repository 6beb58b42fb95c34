package plan

import (
	"github.com/quorate/quorate/internal/cluster"
)

// twoStores is a node without quorum that has a second store.
func twoStores() space {
	current := disk(func(d *cluster.Disk) {
		if d.Stamp != nil {
			d.Stamp.Charter.Takeovers = 1
		}
	})
	quorum, all := vetoBy("b", true), lost("a", "b", "c")
	return space{name: "copy", base: func() Observation { return ended() }, axes: []axis{
		{"node", []opt{and(data(1), leaderless), data(1), and(data(2), leaderless), and(as("d"), peers("d", "e", "f"), empty("e", "f")), and(bareLedger, empty("b", "c"))}},
		{"others", []opt{asIs, and(without1("b"), without1("c")), and(without1("c"), holds("b", 1, 5, 99))}},
		{"copy", []opt{withCopy, and(withCopy, copyFails), and(withCopy, copyUnread), and(withCopy, copyUnread, copyFails), and(withCopy, copyHolds(charterOf(1, "x"))), and(withCopy, unpulled), asIs}},
		{"its claims", []opt{asIs, inCopy(noClaim), inCopy(openFor(ClaimSilence)), inCopy(isVetoed(quorum))}},
		{"claims", []opt{asIs, isVetoed(quorum)}},
		{"takeovers", []opt{asIs, ifBootstrapped(copiedList), ifBootstrapped(afterTakeovers(1)), ifBootstrapped(and(afterTakeovers(1), current))}},
		{"verdict", []opt{asIs, lapsed, all, and(all, fromCopy), and(all, fromCopy, overridden)}},
		{"agent", []opt{asIs, justStarted}},
	}}
}

func ifBootstrapped(f opt) opt {
	return func(o *Observation) {
		if o.Ledger.Charter.Known() {
			f(o)
		}
	}
}

// lostToTakeover reports that the data's epoch is not an earlier one, and yet began before the
// takeover that led to the current epoch.
func lostToTakeover(o Observation, d cluster.Disk) bool {
	c := o.Ledger.Charter.Value()
	return d.Stamp != nil && d.Epoch() >= c.Epoch && c.Takeovers > d.Stamp.Charter.Takeovers
}

// copyBreaks checks a new bootstrap record against what the second store says.
func copyBreaks(o Observation, next cluster.Charter) string {
	c, v := o.Copy, o.Ledger.Verdict.Value()
	silent := func(f Fence) bool {
		return f.Newest.Value().Kind == cluster.ClaimOpen && f.Silence >= o.Settings.FoundingWait && f.Veto.Kind == ""
	}
	switch {
	case next.Takeovers < max(c.Takeovers, o.Ledger.Charter.Value().Takeovers):
		return "an epoch that forgets a takeover"
	case o.Ledger.Checkpoint.Value().Copied && !v.Stands():
		return "an automatic recovery on a copied member list"
	case !c.Configured:
	case next.Epoch == 1 && c.Charter.Known():
		return "a bootstrap beside the copy of a cluster"
	case c.Asking && c.Failing == "":
		return "an epoch before the copy has been read"
	case next.Epoch == 1 && c.Failing != "" && !c.Missing:
		return "a bootstrap beside a copy that may hold a cluster"
	case next.Epoch == 1, v.OverrideVeto:
	case !v.Stands() && (c.Failing != "" || o.Ledger.Unpulled != ""):
		return "an automatic recovery without what the copy holds"
	case !silent(o.Fence), c.Failing == "" && !silent(c.Claims):
		return "an epoch without an unanswered claim in each store that answers"
	}
	return ""
}
