package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func backupOnlyTables() []table {
	return append(admissionTables(), []table{{backupOnlyRows(), askOutcome}, {mixedRows(), askOutcome}, {withheldRows(), askWithheld}, {afterRestoreRows(), askAfterRestore},
		{blockedRows(), askBlocked}, {backupOnlyFactRows(), askBackupOnlyFacts}, {noClaimRows(), askClaims}, {adoptionRows(), askAdoption}}...)
}

func TestBackupOnly(t *testing.T)      { checkAs(t, backupOnlyRows(), askOutcome) }
func TestMixedCluster(t *testing.T)    { checkAs(t, mixedRows(), askOutcome) }
func TestWithheld(t *testing.T)        { checkAs(t, withheldRows(), askWithheld) }
func TestAfterRestore(t *testing.T)    { checkAs(t, afterRestoreRows(), askAfterRestore) }
func TestBlocked(t *testing.T)         { checkAs(t, blockedRows(), askBlocked) }
func TestBackupOnlyFacts(t *testing.T) { checkAs(t, backupOnlyFactRows(), askBackupOnlyFacts) }

func askOutcome(o Observation) string {
	o.HeardBackupOnly = HeardBackupOnly(o, o.HeardBackupOnly)
	d := Decide(o)
	return fmt.Sprint(d.Verb, " ", d.Code)
}

func storedBackupOnly(names ...string) opt {
	return ledger(func(l *Ledger) {
		list := l.Checkpoint.Value()
		list.BackupOnly = names
		l.Checkpoint = cluster.Known(list)
	})
}

// hasFlag gives a healthy member's agent --backup-only.
func hasFlag(name string) opt {
	return says(name, func(r *cluster.Report) {
		r.BackupOnly, r.Members, r.Etcd.MemberID, r.Etcd.Leader = true, voters("a", "b", "c"), id(name), id("c")
	})
}

func ownFlag(o *Observation) { o.Settings.BackupOnly, o.Process.Foreign = true, o.Process.Running }

// ownersHouse is three members whose agents all have the flag. a leads.
func ownersHouse(opts ...opt) Observation {
	return house3(ownFlag, hasFlag("b"), hasFlag("c"), storedBackupOnly("a", "b", "c"), and(opts...))
}

var (
	ledByC       = etcd(func(e *cluster.EtcdState) { e.Leader = id("c") })
	othersLedger = ledger(func(l *Ledger) { *l = Ledger{Foreign: "theirs"} })
)

func etcdStopped(o *Observation) {
	o.Process, o.Etcd, o.Members = Process{}, cluster.Unknown[cluster.EtcdState](), cluster.Unknown[[]cluster.Member]()
}

func compactionDue(o *Observation) {
	o.Settings.Care.CompactKeep, o.Care.Moments = time.Hour, []Moment{{o.Now.Add(-2 * time.Hour), 9}}
}

func logNeedsSnapshot(o *Observation) { o.Ledger.FullWanted = true }

func epochLacksSnapshot(o *Observation) { o.Ledger.Backup = cluster.Absent[cluster.Backup]() }

func backupOnlyRows() map[string]row {
	const coordinates, follows = "keep backup_only", "serve backup_only"
	leaderIs := func(f func(*cluster.Report)) Observation { return ownersHouse(ledByC, says("c", f)) }
	firstIs := func(f func(*cluster.Report)) Observation {
		return ownersHouse(ledByC, silent("c"), says("b", f), says("b", func(r *cluster.Report) { r.Name = "0" }))
	}
	return map[string]row{
		"all is well":                      {ownersHouse(), coordinates},
		"a snapshot is due":                {ownersHouse(snapshot("k", time.Hour)), "keep backup_due"},
		"during a pause":                   {ownersHouse(snapshot("k", time.Hour), paused), coordinates},
		"a pause, and the log needs one":   {ownersHouse(snapshot("k", 0), paused, logNeedsSnapshot), "keep backup_due"},
		"a pause, and a new epoch":         {ownersHouse(paused, epochLacksSnapshot), "keep backup_due"},
		"a hash check is due":              {ownersHouse(hourly), "keep hash_check_due"},
		"a pause holds the hash check":     {ownersHouse(hourly, paused), coordinates},
		"a compaction would be due":        {ownersHouse(compactionDue), coordinates},
		"an authorization is left":         {ownersHouse(word(time.Hour, "b")), coordinates},
		"etcd is down":                     {ownersHouse(etcdStopped), "wait backup_only_etcd_down"},
		"it has no leader":                 {ownersHouse(leaderless), "wait etcd_not_ready"},
		"an empty store":                   {ownersHouse(unstamped, bareLedger), "keep backup_only_record"},
		"an emptied store":                 {ownersHouse(bareLedger), "keep rewrite_record"},
		"another cluster's backups":        {ownersHouse(unstamped, bareLedger, backedUp(false)), "refuse store_other_cluster"},
		"another cluster's ledger":         {ownersHouse(unstamped, othersLedger), "refuse store_other_cluster"},
		"it may be another's":              {ownersHouse(unstamped, othersLedger, ledger(func(l *Ledger) { l.Asking = true })), "wait backup_only_comparing"},
		"the first reading has found that": {ownersHouse(staging, ledger(func(l *Ledger) { l.Asking = true })), "refuse store_other_cluster"},
		"the first read is under way":      {ownersHouse(ledger(func(l *Ledger) { l.Asking = true })), coordinates},
		"no other client port answers":     {ownersHouse(down("b", 0), down("c", 0), ledger(func(l *Ledger) { l.Ready = see().Ledger.Ready })), "keep epoch_ready"},
		"a new agent":                      {ownersHouse(storedBackupOnly("a")), "keep store_member_list"},
		"the leader has an agent":          {ownersHouse(ledByC), follows},
		"it has none":                      {ownersHouse(ledByC, silent("c")), coordinates},
		"it may not have been heard yet":   {ownersHouse(ledByC, silent("c"), func(o *Observation) { o.Self.Since = o.Now }), follows},
		"it is stalled":                    {leaderIs(func(r *cluster.Report) { r.Stall = "x" }), coordinates},
		"it has no quorum":                 {leaderIs(func(r *cluster.Report) { r.Members = nil }), coordinates},
		"it has the wrong store":           {leaderIs(func(r *cluster.Report) { r.Blocked = "x" }), coordinates},
		"it only lacks the WAL":            {leaderIs(func(r *cluster.Report) { r.Blocked, r.Keeper = "x", true }), follows},
		"another comes first by name":      {firstIs(func(*cluster.Report) {}), follows},
		"but never stands in":              {firstIs(func(r *cluster.Report) { r.BackupOnly = false }), "keep store_member_list"},
		"a learner":                        {ownersHouse(ledByC, silent("c"), func(o *Observation) { o.Members = see().Members }), follows},
	}
}

func mixedRows() map[string]row {
	const held, compacts = "wait backup_only_members", "keep compaction_due"
	heard := func(is bool) opt {
		return func(o *Observation) { o.HeardBackupOnly = map[cluster.MemberID]bool{id("c"): is} }
	}
	unreadList := ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })
	stored := storedBackupOnly("c")
	return map[string]row{
		"no member has the flag":    {house3(compactionDue), compacts},
		"one has":                   {house3(compactionDue, hasFlag("c"), stored), held},
		"snapshots go on":           {house3(compactionDue, hasFlag("c"), stored, snapshot("k", time.Hour)), "keep backup_due"},
		"its machine is gone":       {house3(stored, down("c", time.Hour), peers("a", "b")), held},
		"a new leader has heard it": {house3(heard(true), unreadList, down("c", time.Hour), peers("a", "b")), held},
		"it dropped the flag first": {house3(heard(false), stored, down("c", time.Hour)), "keep store_member_list"},
		"it is no member":           {house3(compactionDue, hasFlag("d")), compacts},
		"the own etcd is started":   {house3(hasFlag("c"), stored, etcdStopped), "start data_usable"},
		"no recovery by itself":     {leftover(peers("a"), stored), held},
		"an operator gives it up":   {leftover(lost("b", "c"), stored), "recover recover_from_survivor"},
		"nor one on new machines":   {see(charter(1, "x", "y", "c"), ready, checkpoint(voter("c")), stored, size(1), peers("a"), snapshot("k", time.Minute)), held},
	}
}

func askWithheld(o Observation) string {
	var codes []string
	_, all := Explain(o)
	for _, a := range all {
		codes = append(codes, string(a.Decision.Code))
	}
	return strings.Join(codes, " ")
}

func withheldRows() map[string]row {
	fragmented := and(etcd(func(e *cluster.EtcdState) { e.DBSize, e.DBInUse = 500<<20, 1<<20 }), func(o *Observation) { o.Settings.Care.DefragBelow = 0.5 })
	return map[string]row{
		"nothing":                   {ownersHouse(), ""},
		"one does not hide more":    {ownersHouse(compactionDue, fragmented, down("c", time.Hour)), "would_defragment compaction_due replace_dead_voter"},
		"only one agent tells":      {ownersHouse(compactionDue, ledByC), ""},
		"a slow leader":             {ownersHouse(slow("a")), string(LeaderSlow)},
		"a slow follower":           {ownersHouse(slow("a"), ledByC, silent("c")), ""},
		"it stands in, and is slow": {ownersHouse(slow("a"), ledByC, says("c", func(r *cluster.Report) { r.Blocked = "rejected" })), ""},
		"every disk is slow":        {ownersHouse(slow("a"), slow("b"), slow("c")), ""},
		"a voter is only paused":    {ownersHouse(down("c", 3*time.Minute), says("c", func(r *cluster.Report) { r.Care.Paused = true }), func(o *Observation) { o.Settings.DeadAfter = 2 * time.Minute }), ""},
		"a pause":                   {ownersHouse(compactionDue, paused), ""},
		"too few agents confirm":    {ownersHouse(down("c", time.Hour), silent("b")), "replace_dead_voter"},
		"it is not dead yet":        {ownersHouse(down("c", time.Second), silent("b")), ""},
		"it would risk quorum":      {ownersHouse(down("b", time.Hour), down("c", time.Hour)), ""},
		"etcd is down":              {ownersHouse(etcdStopped), "data_usable"},
		"beside a leader":           {ownersHouse(etcdStopped, leads("b", voters("a", "b")...)), "data_usable"},
		"its member was removed":    {ownersHouse(etcdStopped, leads("b", voters("b", "c")...)), ""},
		"its data is not in view":   {ownersHouse(etcdStopped, elsewhere), ""},
	}
}

// askAfterRestore takes the disk's stamp for what the node last backed up.
func askAfterRestore(o Observation) string {
	var last cluster.Charter
	if o.Disk.Stamp != nil {
		last = o.Disk.Stamp.Charter
	}
	next, whyNot := AfterRestore(o, last)
	if whyNot != "" {
		return whyNot
	}
	return fmt.Sprint("epoch ", next.Epoch, " of ", next.Identity(), " is ", next.Seed.ClusterID)
}

func afterRestoreRows() map[string]row {
	const follows, unrelated, managed = "epoch 3 of etcd 1 is 7", "nothing shows that this one was restored from it", "quorate runs members of that one"
	epoch := func(e cluster.Epoch, lineage string, id cluster.ClusterID) cluster.Charter {
		return cluster.Charter{Epoch: e, Lineage: lineage, Seed: cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: id}}
	}
	last := func(c cluster.Charter) opt {
		return disk(func(d *cluster.Disk) { d.Stamp = &cluster.Stamp{Charter: c} })
	}
	members := func(m ...cluster.Member) opt { return func(o *Observation) { o.Members = cluster.Known(m) } }
	restored := func(opts ...opt) Observation {
		return ownersHouse(unstamped, etcd(func(e *cluster.EtcdState) { e.ClusterID = 7 }), ledger(func(l *Ledger) { l.Charter = cluster.Known(epoch(2, "etcd 1", 2)) }), and(opts...))
	}
	onLocalhost := cluster.Member{Name: "a", PeerURLs: []string{"http://localhost:2380"}}
	return map[string]row{
		"the same machines":           {restored(), follows},
		"other machines":              {restored(members(voter("x"))), unrelated},
		"only the name":               {restored(members(cluster.Member{Name: "a", PeerURLs: []string{at("x")}})), unrelated},
		"only the address":            {restored(members(cluster.Member{Name: "x", PeerURLs: []string{at("a")}})), unrelated},
		"both are on localhost":       {restored(members(onLocalhost), checkpoint(onLocalhost), storedBackupOnly("a")), unrelated},
		"this agent saw it":           {restored(members(voter("x")), last(epoch(2, "etcd 1", 2))), follows},
		"it missed a restore":         {restored(members(voter("x")), last(epoch(1, "etcd 1", 1))), follows},
		"the store was rolled back":   {restored(last(epoch(3, "etcd 1", 7))), follows},
		"it knew another cluster":     {restored(members(voter("x")), last(epoch(1, "etcd 7", 7))), unrelated},
		"likewise, on these":          {restored(last(epoch(1, "etcd 7", 7))), follows},
		"it was left behind":          {restored(last(epoch(1, "etcd 1", 7))), "that one has replaced this one"},
		"an agent has gone":           {restored(storedBackupOnly("a", "b", "c", "d")), follows},
		"a member was adopted":        {restored(storedBackupOnly("a", "b")), managed},
		"quorate bootstrapped it":     {restored(seed(cluster.Seed{Kind: cluster.SeedEmpty})), managed},
		"an early release adopted it": {restored(ledger(func(l *Ledger) { l.Checkpoint = cluster.Known(cluster.Checkpoint{Members: voters("a")}) })), unrelated},
	}
}

func askBlocked(o Observation) string {
	cause, _, _ := strings.Cut(Report(o, Decide(o)).Blocked, " ")
	return cause
}

func blockedRows() map[string]row {
	ships := func(o *Observation) { o.Settings.ShipEvery = time.Second }
	learner := etcd(func(e *cluster.EtcdState) { e.Learner = true })
	denied := etcd(func(e *cluster.EtcdState) { *e = cluster.EtcdState{Denied: true} })
	return map[string]row{
		"nothing":                {ownersHouse(ships), ""},
		"a lone learner":         {ownersHouse(learner, silent("b"), silent("c")), "etcd"},
		"one beside voters":      {ownersHouse(learner), ""},
		"a lone voter":           {ownersHouse(silent("b"), silent("c")), ""},
		"no login":               {ownersHouse(denied), "etcd's"},
		"without the flag":       {house3(denied), ""},
		"another store":          {ownersHouse(unstamped, othersLedger), "the"},
		"it may be another's":    {ownersHouse(unstamped, othersLedger, ledger(func(l *Ledger) { l.Asking = true })), "checking"},
		"no WAL":                 {ownersHouse(ships, elsewhere), "only"},
		"none is needed":         {ownersHouse(elsewhere), ""},
		"etcd is being restored": {ownersHouse(ships, elsewhere, etcdStopped), ""},
	}
}

func askBackupOnlyFacts(o Observation) string {
	_, nominates := Successor(o)
	other := len(o.Reports) > 0 && OtherCluster(o, o.Reports[0]) != ""
	return fmt.Sprint("keeper ", o.IsKeeper(), ", size ", o.Size(), ", nominates ", nominates, ", stops in ", len(Shutdown(o).Steps), ", other ", other, ", heard ", len(HeardBackupOnly(o, nil)))
}

func backupOnlyFactRows() map[string]row {
	grown := func(o *Observation) { o.Settings.DefaultSize, o.Settings.OwnersSize = true, 5 }
	runs := func(id cluster.ClusterID) opt {
		return says("b", func(r *cluster.Report) { r.Etcd.ClusterID, r.Disk.ClusterID = id, id })
	}
	return map[string]row{
		"adopted":           {house3(grown), "keeper true, size 5, nominates true, stops in 2, other false, heard 0"},
		"just now":          {house3(storedBackupOnly("c")), "keeper true, size 3, nominates true, stops in 2, other false, heard 2"},
		"mixed":             {house3(hasFlag("c")), "keeper true, size 3, nominates false, stops in 1, other false, heard 2"},
		"the owner's":       {ownersHouse(grown), "keeper true, size 3, nominates false, stops in 0, other false, heard 2"},
		"the wrong store":   {ownersHouse(othersLedger), "keeper false, size 3, nominates false, stops in 0, other false, heard 2"},
		"no leader":         {ownersHouse(leaderless, silent("c")), "keeper false, size 3, nominates false, stops in 0, other false, heard 1"},
		"b is restored":     {ownersHouse(runs(7)), "keeper true, size 3, nominates false, stops in 0, other true, heard 2"},
		"b has no data":     {ownersHouse(runs(0)), "keeper true, size 3, nominates false, stops in 0, other false, heard 2"},
		"this one has none": {ownersHouse(etcdStopped, elsewhere), "keeper false, size 3, nominates false, stops in 0, other false, heard 2"},
		"a later epoch":     {house3(runs(7)), "keeper true, size 3, nominates false, stops in 2, other false, heard 0"},
	}
}

func TestBackupOnlyPostsNoClaim(t *testing.T) { checkAs(t, noClaimRows(), askClaims) }

func askClaims(o Observation) string {
	_, wanted := WantedClaim(o)
	return fmt.Sprint(wanted || wouldRecover(o))
}

func noClaimRows() map[string]row {
	rows := wantedRows()
	for name, r := range rows {
		ownFlag(&r.see)
		rows[name] = row{r.see, "false"}
	}
	return rows
}
