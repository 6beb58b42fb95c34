package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func restoreSpaceTables() []table {
	return []table{{restoreSpaceRows(), askCode}, {restoreSpaceDetailRows(), askDetail}, {spaceObstacleRows(), askSpaceObstacle}}
}

func TestRestoreSpace(t *testing.T) {
	for _, each := range restoreSpaceTables() {
		checkAs(t, each.rows, each.ask)
	}
}

// hasFree gives a node so many MiB. Its own log needs 450, and the backup 250.
func hasFree(name string, mib int64) opt {
	return and(diskAt(name, func(d *cluster.Disk) { d.Space = cluster.RestoreSpace{Free: mib << 20, OwnLog: 450 << 20} }),
		ledger(func(l *Ledger) { l.Needs = 250 << 20 }))
}

func hasCopies(name string) opt {
	return diskAt(name, func(d *cluster.Disk) { d.Space.Quarantined = "delete the copies" })
}

// cramped is the only survivor, whose log ends at index 100, beside a backup that goes as far.
func cramped(mib int64, opts ...opt) Observation {
	return leftover(lost("b", "c"), reaching("k", 5, 50), logged(5, 100), hasFree("a", mib), and(opts...))
}

func retryNeeds(mib int64) opt { return disk(func(d *cluster.Disk) { d.Space.Retry = mib << 20 }) }

func afterItsEpoch(mib int64, opts ...opt) Observation {
	return see(data(1), charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}), hasFree("a", mib), and(opts...))
}

func restoreSpaceRows() map[string]row {
	const own, instead, refuses, searches = "recover_from_survivor: WriteCharter{2 survivor a}", "recover_backup_fits: WriteCharter{2 backup a}", "recovery_no_space", "survivor_backups_unread"
	lastWrite := func(i uint64) opt { return disk(func(d *cluster.Disk) { d.Space.LastWrite = i }) }
	verdict := func(f func(*cluster.Verdict)) opt {
		return ledger(func(l *Ledger) { v := l.Verdict.Value(); f(&v); l.Verdict = cluster.Known(v) })
	}
	fatal := cluster.FatalEntry{Epoch: 1, Term: 5, Index: 90, Node: "a"}
	beforeEntry := and(verdict(func(v *cluster.Verdict) { v.Before = fatal }), func(o *Observation) { o.Process.Fatal = fatal })
	fromBackup := func(mib int64) Observation {
		return see(charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k"}), hasFree("a", mib), retryNeeds(250))
	}
	return map[string]row{
		"it just fits":                     {cramped(450), own},
		"the space is unknown":             {cramped(0), own},
		"the backup has every entry":       {cramped(449), instead},
		"without an operator":              {cramped(300, lapsed, peers("a")), instead},
		"it has every write":               {cramped(300, logged(5, 98), lastWrite(98)), instead},
		"it lacks a write":                 {cramped(300, logged(5, 98), lastWrite(99)), refuses},
		"it may lack one":                  {cramped(300, logged(5, 99)), refuses},
		"an operator names it":             {cramped(300, logged(5, 99), insists("k")), instead},
		"it is of another history":         {cramped(300, disk(func(d *cluster.Disk) { d.History = 1 })), refuses},
		"the logs may conflict":            {cramped(300, verdict(func(v *cluster.Verdict) { v.Deadlock = true })), refuses},
		"it does not fit either":           {cramped(249), refuses},
		"its size is unknown":              {cramped(249, ledger(func(l *Ledger) { l.Needs = 0 })), instead},
		"it is not verified":               {cramped(300, ledger(func(l *Ledger) { l.Outdone = true })), searches},
		"there is none":                    {cramped(300, noBackup, ledger(func(l *Ledger) { l.Outdone = true })), refuses},
		"it is of an earlier epoch":        {cramped(300, ledger(func(l *Ledger) { l.Backup = cluster.Known(cluster.Backup{Key: "old"}) })), refuses},
		"the backups are given up":         {cramped(300, verdict(func(v *cluster.Verdict) { v.Empty = true })), refuses},
		"there is no store":                {cramped(300, noStore), refuses},
		"a newer backup fits":              {cramped(300, logged(5, 120)), "recover_from_backup: WriteCharter{2 backup a}"},
		"its own log needs no more":        {cramped(200, disk(func(d *cluster.Disk) { d.Space.OwnLog = 200 << 20 })), own},
		"a newer backup does not":          {cramped(249, logged(5, 120)), refuses},
		"before a fatal entry":             {cramped(300, beforeEntry), refuses},
		"before it, with space":            {cramped(450, beforeEntry), "recover_before_entry: WriteCharter{2 survivor a}"},
		"one new machine is full":          {fresh(hasFree("d", 100)), "all_disks_lost: WriteCharter{2 backup d+e+f}"},
		"two are":                          {fresh(hasFree("d", 100), hasFree("f", 100)), refuses},
		"one of them is no founder":        {fresh(hasFree("d", 100), empty("g"), hasFree("g", 100)), "all_disks_lost: WriteCharter{2 backup d+e+f}"},
		"the epoch has ended: it is tried": {afterItsEpoch(100), "restore_from_disk: SeedFromSurvivor{2}"},
		"that has failed":                  {afterItsEpoch(100, retryNeeds(450)), "restore_no_space"},
		"space has been freed":             {afterItsEpoch(450, retryNeeds(450)), "restore_from_disk: SeedFromSurvivor{2}"},
		"a backup has not fitted":          {fromBackup(100), "restore_no_space"},
		"now it does":                      {fromBackup(250), "restore_backup: RestoreSeed{2}"},
	}
}

func restoreSpaceDetailRows() map[string]row {
	const short = "a needs 450 MiB and has 300 MiB free"
	return map[string]row{
		"no backup":                       {cramped(300, noBackup), short},
		"an earlier epoch's":              {cramped(300, ledger(func(l *Ledger) { l.Backup = cluster.Known(cluster.Backup{Key: "old"}) })), short},
		"a shorter one":                   {cramped(300, logged(5, 99)), short + "; the backup ends at index 99 and may lack later writes: to give those up, add --backup k to the recover command"},
		"with copies":                     {cramped(300, noBackup, hasCopies("a")), short + "; on a, delete the copies"},
		"with copies, after the epoch":    {afterItsEpoch(300, retryNeeds(450), hasCopies("a")), short + "; on a, delete the copies"},
		"with copies, and a newer backup": {cramped(249, logged(5, 120), hasCopies("a")), "a needs 250 MiB and has 249 MiB free; on a, delete the copies"},
		"with copies on initial members": {fresh(hasFree("f", 9), hasFree("d", 100), hasCopies("e"), hasCopies("f")),
			"d needs 250 MiB and has 100 MiB free; f needs 250 MiB and has 9 MiB free; on f, delete the copies"},
		"after the epoch": {afterItsEpoch(300, retryNeeds(450)), short},
		"initial members": {fresh(hasFree("f", 9), hasFree("d", 100)), "d needs 250 MiB and has 100 MiB free; f needs 250 MiB and has 9 MiB free"},
	}
}

func askSpaceObstacle(o Observation) string {
	return AtStake(o, cluster.Verdict{Lost: []string{"a", "c"}}).Obstacle
}

// The command is sent to a, and b survives.
func spaceObstacleRows() map[string]row {
	beside := func(mib int64, opts ...opt) Observation {
		return ended(holds("b", 1, 5, 100), hasFree("b", mib), noBackup, and(opts...))
	}
	return map[string]row{
		"the survivor is full": {beside(300), "b would still refuse: " + CodeNoSpaceToRecover.Text() + " (b needs 450 MiB and has 300 MiB free)"},
		"the ledger is unread": {beside(300, unknownCheckpoint), ""},
		"it has space":         {beside(450), ""},
		"it does not tell":     {beside(0), ""},
		"the backup will do":   {beside(300, reaching("k", 5, 100)), ""},
		"the backup is unread": {beside(300, ledger(func(l *Ledger) { l.Backup = cluster.Unknown[cluster.Backup]() })), ""},
		"or was not verified":  {beside(300, reaching("k", 5, 50), ledger(func(l *Ledger) { l.Unread = true })), ""},
	}
}
