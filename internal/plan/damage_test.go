package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestDamage(t *testing.T) { check(t, damageRows()) }

// diskAt changes the disk of a node, which may be our own.
func diskAt(name string, f func(*cluster.Disk)) opt {
	if name == "a" {
		return disk(f)
	}
	return says(name, func(r *cluster.Report) { f(&r.Disk) })
}

func badPage(name string) opt {
	return diskAt(name, func(d *cluster.Disk) {
		*d = diskOf(name, 1, 5, 100)
		d.Damage, d.LastWrite = "bad", 90
	})
}

func badWAL(name string) opt {
	return diskAt(name, func(d *cluster.Disk) { *d = cluster.Disk{Stamp: diskOf(name, 1, 0, 0).Stamp, Damage: "bad"} })
}

func committed(name string, index uint64) opt {
	return diskAt(name, func(d *cluster.Disk) { d.Commit = index })
}

func damageRows() map[string]row {
	abc, five := voters("a", "b", "c"), voters("a", "b", "c", "d", "e")
	backupTo := func(e cluster.Epoch, index uint64) opt {
		return ledger(func(l *Ledger) {
			l.Backup = cluster.Known(cluster.Backup{Key: "k", Epoch: e, Index: index, Revision: 7, At: noon})
		})
	}
	single := func(opts ...opt) Observation {
		return ended(badPage("a"), checkpoint(voter("a")), backupTo(1, 90), and(opts...))
	}
	beside := func(index uint64, change func(*cluster.Report)) Observation {
		return ended(badPage("a"), badPage("b"), holds("c", 1, 5, index), says("c", func(r *cluster.Report) { r.At = noon }), says("c", change))
	}
	same := func(*cluster.Report) {}
	broken := func(name string) opt { return and(down(name, time.Second), badPage(name)) }
	seeds := and(charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}))
	const (
		aside    = ": quarantining it (bad): SetDataAside{damaged}"
		removed  = "rejoin: the data is damaged and its member was removed" + aside
		covered  = "rejoin: the data is damaged and all its writes exist elsewhere" + aside
		earlier  = "rejoin: the data is damaged and from an earlier epoch" + aside
		awaits   = "wait: the data is damaged: waiting for the leader's agent to remove this member (bad)"
		unread   = "wait: the data is damaged, there is no quorum, and the ledger has not been read (bad)"
		stuck    = "refuse: the data is damaged and there is no quorum (bad; "
		has90    = stuck + "this disk has writes up to index 90; "
		restores = "`quorate recover --lost a` restores the backups and loses any write after 2026-01-02T12:00:00Z (epoch "
		asks     = has90 + restores + "1, revision 7, index 90))"
		toC      = has90 + "`quorate recover --lost a,b` may lose writes after index 100, where the log of c ends)"
		removeB  = "keep: removing a voter whose data is damaged (bad): RemoveMember{b}"
		oneByOne = "keep: a voter's data is damaged: waiting for another node to finish joining (b)"
	)
	// What the leader's agent decides if it does not believe a report of damage.
	without := func(opts ...opt) string { return askDecide(see(keeping(abc...), down("b", time.Second), and(opts...))) }
	copyOfB := says("d", func(r *cluster.Report) { r.Disk = diskOf("b", 1, 5, 50); r.Disk.Damage = "bad" })
	return map[string]row{
		"an intact copy hides no damage": {see(keeping(abc...), down("b", time.Second), badWAL("b"), holds("d", 1, 5, 50), diskAt("d", func(d *cluster.Disk) { d.MemberID = id("b") }),
			func(o *Observation) { slices.Reverse(o.Reports) }), removeB},
		"still a member":                {ended(badPage("a"), leads("b", abc...)), awaits},
		"still a member, by name":       {ended(badWAL("a"), leads("b", abc...)), awaits},
		"removed":                       {ended(badPage("a"), leads("b", abc[1:]...)), removed},
		"removed, by name":              {ended(badWAL("a"), leads("b", abc[1:]...)), removed},
		"removed, and its name reused":  {ended(badPage("a"), leads("b", voter("b"), cluster.Member{ID: 0x99, Name: "a"})), removed},
		"unlisted by a former leader":   {ended(badPage("a"), disk(func(d *cluster.Disk) { d.Term = 6 }), leads("b", abc[1:]...)), awaits},
		"unlisted by a reverted leader": {ended(badPage("a"), disk(func(d *cluster.Disk) { d.Term = 6 }), leads("b", abc[1:]...), says("b", func(r *cluster.Report) { r.Etcd.Applied = 100 })), removed},
		"unlisted by another cluster":   {ended(badPage("a"), leads("b", abc[1:]...), diskAt("b", func(d *cluster.Disk) { d.Stamp.Charter.Nonce = "x" })), awaits},
		"etcd runs on it":               {single(running), "rejoin: the data is damaged: stopping etcd (bad): StopEtcd{}"},
		"a foreign etcd runs on it":     {single(foreign), "refuse: the data is damaged, and an etcd that quorate did not start runs on it: stop it (bad)"},
		"of an earlier epoch":           {single(charter(2, "b")), earlier},
		"it was to seed the next epoch": {single(seeds, backupTo(1, 89)), has90 + restores + "1, revision 7, index 89))"},
		"its seed is complete":          {single(seeds, staged(2)), earlier},
		"the lock is unread":            {single(ledger(func(l *Ledger) { l.Lock = cluster.Unknown[cluster.Lock]() })), unread},
		"the members are unread":        {single(ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), unread},
		"paused":                        {single(paused), "wait: the data is damaged, and recovery is paused: run `quorate resume --force` (bad)"},
		"given up":                      {single(badWAL("a"), lost("a")), "rejoin: the data is damaged and an operator gave it up" + aside},
		"the others may form a quorum":  {single(checkpoint(abc...)), "wait: the data is damaged: waiting for the other members to form a quorum (bad)"},
		"the store has every write":     {single(), covered},
		"known from the charter alone":  {single(charter(1, "a"), checkpoint()), covered},
		"the store lacks one":           {single(backupTo(1, 89)), has90 + restores + "1, revision 7, index 89))"},
		"a backup of another epoch":     {single(backupTo(0, 90)), has90 + restores + "0, revision 7, index 90))"},
		"the WAL is unreadable":         {single(badWAL("a")), stuck + "how far this disk's writes go is unknown; " + restores + "1, revision 7, index 90))"},
		"recovery is manual":            {single(func(o *Observation) { o.Settings.AutoRecover = false }), asks},
		"no store":                      {single(noStore), asks},
		"the backup is unverified":      {single(ledger(func(l *Ledger) { l.Unread = true })), stuck + "checking the backups)"},
		"the backup was not needed":     {single(ledger(func(l *Ledger) { l.Outdone = true })), stuck + "checking the backups)"},
		"no backup":                     {single(empty("b"), ledger(func(l *Ledger) { l.Backup = cluster.Absent[cluster.Backup]() })), stuck + "no backup can be restored; `quorate recover --lost a --empty` loses all data)"},
		"a survivor is as new":          {beside(100, same), covered},
		"a survivor committed it":       {beside(95, func(r *cluster.Report) { r.Disk.Commit = 90 }), covered},
		"a survivor is older":           {beside(95, same), strings.Replace(toC, "100", "95", 1)},
		"the survivor is down":          {beside(100, func(r *cluster.Report) { r.Etcd.Running = false }), toC},
		"the survivor crashed":          {beside(100, func(r *cluster.Report) { r.Crashes = 1 }), toC},
		"the survivor just started":     {beside(100, func(r *cluster.Report) { r.Launched = noon }), toC},

		"a voter":                     {see(keeping(abc...), broken("b")), removeB},
		"a voter, by name":            {see(keeping(abc...), broken("b"), badWAL("b")), removeB},
		"a voter that has moved":      {see(keeping(abc...), down("b", time.Second), copyOfB), removeB},
		"a voter, beside an outsider": {see(keeping(abc...), broken("b"), holds("d", 1, 5, 50)), removeB},
		"a damaged copy of a voter":   {see(keeping(abc...), down("b", time.Second), holds("b", 1, 5, 100), copyOfB), without(holds("b", 1, 5, 100))},
		"a report of another epoch":   {see(keeping(abc...), broken("b"), diskAt("b", func(d *cluster.Disk) { d.Stamp.Epoch = 0 })), without(empty("b"))},
		"a report without a stamp":    {see(keeping(abc...), broken("b"), diskAt("b", func(d *cluster.Disk) { *d = cluster.Disk{Damage: "bad"} })), without(empty("b"))},
		"a voter that is repaired":    {see(keeping(abc...), badPage("b")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the rest is no quorum":       {see(keeping(abc...), broken("b"), down("c", time.Second)), "keep: a voter must be removed, but the remaining voters would have no quorum (b)"},
		"a learner":                   {see(keeping(voter("a"), learner("b")), broken("b")), "keep: removing a learner whose data is damaged: RemoveMember{b}"},
		"another is quarantining":     {see(size(5), peers("a", "b", "c", "d", "e"), keeping(five[:4]...), broken("b"), badPage("e")), oneByOne},
		"another is catching up":      {see(size(5), peers("a", "b", "c", "d", "e"), keeping(append(five[:4:4], learner("e"))...), probe("e", behind), broken("b")), oneByOne},
	}
}
