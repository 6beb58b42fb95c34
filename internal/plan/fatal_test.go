package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func fatalOn(name string) cluster.FatalEntry {
	return cluster.FatalEntry{Epoch: 1, Term: 5, Index: 90, Node: name}
}

// hitsFatal is a node whose etcd keeps crashing on entry 90.
func hitsFatal(o *Observation) { o.Process.Crashes, o.Process.Fatal = 5, fatalOn("a") }

func backingOff(o *Observation) { o.Process.NotBefore = o.Now.Add(time.Minute) }

func dropping(f cluster.FatalEntry, lost ...string) opt {
	return ledger(func(l *Ledger) { l.Verdict = cluster.Known(cluster.Verdict{Before: f, Lost: lost}) })
}

// askSeed answers with the decision's code, and the entry with which its restore ends.
func askSeed(o Observation) string {
	d := Decide(o)
	for _, step := range d.Steps {
		switch s := step.(type) {
		case WriteCharter:
			return fmt.Sprint(d.Code, " ", s.Charter.Seed.Kind, " ", s.Charter.Seed.Rewind.Index)
		case SeedFromSurvivor:
			return fmt.Sprint(d.Code, " ", s.Last)
		}
	}
	return strings.TrimSpace(string(d.Code) + " " + d.Detail)
}

func TestFatalEntry(t *testing.T) { checkAs(t, fatalRows(), askSeed) }

func fatalRows() map[string]row {
	three := func(opts ...opt) Observation {
		return ended(data(1), holds("b", 1, 5, 120), holds("c", 1, 5, 80), and(opts...))
	}
	own := cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}
	seeding := func(s cluster.Seed, opts ...opt) Observation {
		return see(data(1), charter(2, "a"), seed(s), and(opts...))
	}
	stored := func(index uint64) opt {
		return ledger(func(l *Ledger) {
			l.Backup = cluster.Known(cluster.Backup{Key: "k1", Epoch: 1, Index: 10, Log: cluster.LogEnd{Epoch: 1, Number: 1, Index: index}})
		})
	}
	inEpoch2 := fatalOn("a")
	inEpoch2.Epoch = 2
	return map[string]row{
		"nobody has authorized anything":   {three(hitsFatal), "data_usable"},
		"the named node, during a backoff": {three(hitsFatal, backingOff, dropping(fatalOn("a"))), "recover_before_entry survivor 89"},
		"another node is named":            {three(hitsFatal, dropping(fatalOn("c"))), "survivor_awaited c"},
		"the node has not found the entry": {three(leaderless, dropping(fatalOn("a"))), "fatal_entry_unconfirmed 90"},
		"it starts etcd to find it":        {three(dropping(fatalOn("a"))), "data_usable"},
		"an entry of another epoch":        {three(hitsFatal, dropping(inEpoch2)), "data_usable"},
		"a member is unresponsive":         {three(hitsFatal, silent("c"), dropping(fatalOn("a"))), "member_may_be_newer c"},
		"it is given up":                   {three(hitsFatal, silent("c"), dropping(fatalOn("a"), "c")), "recover_before_entry survivor 89"},
		"the gate still asks":              {three(hitsFatal, noClaim, dropping(fatalOn("a"))), "claim_pending"},
		"no automatic recovery from it":    {ended(data(1), hitsFatal, peers("a")), "survivor_fatal_entry run `quorate recover --before-entry 90`"},
		"nor one that names only the lost": {ended(data(1), hitsFatal, lost("b", "c")), "survivor_fatal_entry run `quorate recover --before-entry 90 --lost b,c`"},
		"the restore ends as recorded":     {seeding(own.EndingBefore(fatalOn("a")), hitsFatal), "restore_from_disk 89"},
		"the record comes first":           {seeding(own.EndingBefore(fatalOn("a")), dropping(cluster.FatalEntry{Epoch: 1, Index: 70})), "restore_from_disk 89"},
		"the restore has found the entry":  {seeding(own, hitsFatal), "survivor_fatal_entry run `quorate recover --before-entry 90`"},
		"and an operator drops it":         {seeding(own, hitsFatal, dropping(fatalOn("a"))), "restore_from_disk 89"},
		"the entry is in the store":        {fresh(charter(2, "x", "y", "z"), stored(90), dropping(fatalOn(""))), "all_disks_lost backup 89"},
		"the store ends before it":         {fresh(charter(2, "x", "y", "z"), stored(89), dropping(fatalOn(""))), "all_disks_lost backup 0"},
		"the disks are lost meanwhile":     {fresh(stored(90), dropping(fatalOn("a"))), "all_disks_lost backup 89"},
	}
}

// wrongFatalEdges checks the functions that the agent calls apart from Decide.
func wrongFatalEdges(expect func(what string, ok bool)) {
	twice := func(o *Observation) { o.Process.Crashes = 2 }
	expect("two crashes without quorum start a search", SeeksFatalEntry(stoppedThree(twice)))
	for _, o := range []Observation{stoppedThree(), stoppedThree(twice, running), stoppedThree(twice, charter(2, "b")),
		stoppedThree(twice, leads("b", voters("a", "b", "c")...)), stoppedThree(twice, disk(func(d *cluster.Disk) { d.Damage = "x" }))} {
		expect("nothing else starts one", !SeeksFatalEntry(o))
	}
	expect("nothing is dropped before the first epoch", !see().endsAtFatal())
	expect("a report has a remedy only for a fatal entry", Report(stoppedThree(), Decision{}).Fatal == cluster.FatalEntry{} &&
		Report(stoppedThree(hitsFatal, silent("c")), Decision{}).Fatal.Remedy == "quorate recover --before-entry 90 --lost c")
	lostIn := func(v cluster.Verdict) (names string) {
		for _, m := range AtStake(stoppedThree(hitsFatal, silent("c")), v).Members {
			names += map[bool]string{true: m.Name}[m.Lost]
		}
		return names
	}
	expect("the preview calls only the named members lost", lostIn(cluster.Verdict{Before: fatalOn("a"), Lost: []string{"c"}}) == "c")
	d := diskOf("a", 1, 5, 100)
	before := cluster.Charter{Epoch: 2, Seed: cluster.Seed{Kind: cluster.SeedSurvivor, Member: d.MemberID}.EndingBefore(fatalOn("a"))}
	kept := Inherited(d, 2, []cluster.Charter{before})
	expect("the survivor itself loses what follows a fatal entry", kept.Fatal.Is(5, 90) && kept.Lacks(5, 90) && !kept.Lacks(5, 89))
	d.OffHistory, d.MemberID = true, 0
	expect("another history has no part in it", Inherited(d, 2, []cluster.Charter{before}).Unknown)
	d.OffHistory, d.State = false, cluster.DiskUnread
	expect("nor has unread data", Inherited(d, 2, []cluster.Charter{before}).Unknown)

	backedUp := func(o *Observation) { o.Stored.Epoch = 1 }
	leader := func(opts ...opt) Observation { return ended(keeping(voters("a", "b", "c")...), backedUp, and(opts...)) }
	old := cluster.Loss{Epoch: 1, AcknowledgedAt: leader().Now.Add(-SalvageKept), Salvage: cluster.Salvaged(1, cluster.FirstSalvaged, true)}
	recent, open, plain := old, old, old
	recent.AcknowledgedAt, open.AcknowledgedAt, plain.Salvage = leader().Now, time.Time{}, cluster.Salvage{}
	spent := func(o Observation, all ...cluster.Loss) int { return len(SpentSalvage(o, all)) }
	expect("a history goes a week after its acknowledgement", spent(leader(), old, plain, cluster.Loss{Epoch: 2}) == 1)
	expect("not while another loss may share it", spent(leader(), old, recent)+spent(leader(), old, open) == 0)
	expect("only the leader's agent deletes, unpaused, in an epoch with a backup", spent(leftover(backedUp), old)+spent(leader(paused), old)+
		spent(leader(ledger(func(l *Ledger) { l.Lock = cluster.Unknown[cluster.Lock]() })), old)+spent(leader(func(o *Observation) { o.Stored.Epoch = 0 }), old) == 0)
}
