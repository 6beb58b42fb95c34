package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// reverts is a, b and c after a power failure, on disks that may have gone back from index 150.
func reverts() space {
	endsAt := func(n string, index uint64) opt { return diskAt(n, func(d *cluster.Disk) { d.Index = index }) }
	abandoned := func(n string) opt { return diskAt(n, func(d *cluster.Disk) { d.Index, d.OffHistory = 120, true }) }
	mate := func(n string) axis {
		runs := says(n, func(r *cluster.Report) { r.Etcd.Running = true })
		return axis{n, []opt{asIs, runs, endsAt(n, 120), and(endsAt(n, 120), runs), abandoned(n), endsAt(n, 150), and(endsAt(n, 150), committed(n, 150)),
			silent(n), and(silent(n), func(o *Observation) { o.Strangers = append(o.Strangers, at(n)) }), and(silent(n), empty(n), disowns(n, id(n)))}}
	}
	return space{name: "reverted", base: func() Observation { return stoppedThree() }, axes: []axis{
		{"disk", []opt{asIs, endsAt("a", 120), abandoned("a"), endsAt("a", 150), copied("a")}},
		{"etcd", []opt{asIs, leaderless, and(leaderless, func(o *Observation) { o.Process.Unled = true })}},
		mate("b"), mate("c"),
		{"store", []opt{asIs, storeAhead, storedList(func(c *cluster.Checkpoint) { c.Index = 110 })}},
		{"claim", []opt{asIs, claimLists("a", "b", "c"), and(claimLists("a", "b", "c"), openFor(time.Second)), isVetoed(vetoBy("b", true)),
			fence(func(f *Fence) { f.Newest = cluster.Unknown[cluster.ClaimEntry]() })}},
		{"verdict", []opt{asIs, lost("c"), lost("a", "b", "c")}},
		{"mode", []opt{asIs, manualRecovery, paused, storeDown, justStarted}},
	}}
}

// wentBack: the node's disk lacks an entry that the store or another disk shows to be committed.
func wentBack(o Observation, name string) bool {
	d := diskOfNode(o, name)
	if !holdsItsData(o, name, o.Disk.Epoch()) && !holdsItsData(o, name, o.Ledger.Charter.Value().Epoch) {
		return false
	}
	isShown := func(r cluster.Report) bool { return !r.Disk.OffHistory && r.Disk.Commit > d.Index }
	return d.OffHistory || o.Ledger.Checkpoint.Value().Index > d.Index || o.Stored.Epoch == d.Epoch() && o.Stored.Index > d.Index ||
		slices.ContainsFunc(o.Reports, isShown)
}

// revertedEpochBreaks judges a new epoch that ends a quorum of disks. Each of them must have gone back,
// the originals must have been asked, and no disk of the current history may have a longer log.
func revertedEpochBreaks(o Observation, c cluster.Charter, voters []string) string {
	var seed cluster.Disk
	if c.Seed.Kind == cluster.SeedSurvivor {
		seed = diskOfNode(o, c.Seed.Survivor)
	}
	for _, n := range voters {
		d := diskOfNode(o, n)
		switch {
		case !holdsItsData(o, n, c.Epoch-1):
		case !wentBack(o, n) && !slices.Contains(o.Ledger.Verdict.Value().Lost, n):
			return "a next epoch while a quorum may come back"
		case !d.OffHistory && (seed.OffHistory || d.Index > seed.Index):
			return "a next epoch that forgets the newest data, of " + n
		}
	}
	isOpen := o.Fence.Newest.Known() && o.Fence.Newest.Value().Kind == cluster.ClaimOpen
	if !isOpen || o.Fence.Silence < o.Settings.FoundingWait {
		return "reverted disks end an epoch whose originals were not asked"
	}
	return ""
}

// revertedStartBreaks: disks that went back never make a quorum of their own while the store can be read.
// They would repeat revisions, and overwrite what another disk holds.
func revertedStartBreaks(o Observation) string {
	if !wentBack(o, o.Self.Name) || !o.Ledger.Charter.Known() || len(o.Strangers) > 0 {
		return ""
	}
	running := 1
	for _, r := range o.Reports {
		if r.Etcd.Running && wentBack(o, r.Name) {
			running++
		}
	}
	if running >= cluster.Quorum(len(o.Ledger.Checkpoint.Value().Members)) {
		return "reverted disks make a quorum in their old epoch"
	}
	return ""
}
