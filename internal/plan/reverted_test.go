package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func revertedTables() []table {
	return []table{{revertedRows(), askReverted}, {positionRows(), askPosition}, {revertedStakeRows(), askRevertedStakes}, {manualRevertRows(), askDetail},
		{logOrderRows(), askLogOrder}}
}

func TestRevertEndsTheEpoch(t *testing.T) { checkAs(t, revertedRows(), askReverted) }
func TestPosition(t *testing.T)           { checkAs(t, positionRows(), askPosition) }

func askReverted(o Observation) string { return string(Decide(o).Code) }

func TestLogOrder(t *testing.T) { checkAs(t, logOrderRows(), askLogOrder) }

// askLogOrder prints the holder of the newest log, and the members as the preview of a recovery lists them.
func askLogOrder(o Observation) string {
	order := newestHolder(Remember(o)).Name + ":"
	for _, m := range AtStake(o, cluster.Verdict{}).Members {
		order += " " + m.Name
	}
	return order
}

func logOrderRows() map[string]row {
	abandoned := func(name string, index uint64) opt {
		return diskAt(name, func(d *cluster.Disk) { d.Index, d.OffHistory = index, true })
	}
	return map[string]row{
		"a longer log is abandoned": {stoppedThree(leaderless, abandoned("b", 120)), "a: a c b"},
		"all are":                   {stoppedThree(leaderless, abandoned("a", 100), abandoned("b", 120), abandoned("c", 110)), "b: b c a"},
		"a member has no log":       {stoppedThree(leaderless, silent("b"), abandoned("c", 120)), "a: a c b"},
	}
}

func TestManualRevertNamesTheCommand(t *testing.T) { checkAs(t, manualRevertRows(), askDetail) }

func manualRevertRows() map[string]row {
	return map[string]row{"all are behind": {stoppedThree(storeAhead, manualRecovery),
		"these disks are older than the store; if the original members are permanently off, run `quorate recover --lost a,b,c`"}}
}

// startedWithoutClaim is an operator's order to start, while the store takes no claim.
func startedWithoutClaim(o *Observation) {
	noClaim(o)
	o.Fence.FailedClaims = claimAttempts
	o.StartOrder = &cluster.StartOrder{Agents: map[string]time.Time{o.Self.PeerURL: o.Self.Since}}
}

func revertedRows() map[string]row {
	const ends, starts = "recover_from_reverted", "data_usable"
	intact := func(opts ...opt) Observation { return stoppedThree(claimLists(), and(opts...)) }
	behind := func(opts ...opt) Observation { return intact(storeAhead, and(opts...)) }
	endsAt := func(name string, index uint64) opt { return diskAt(name, func(d *cluster.Disk) { d.Index = index }) }
	off := func(name string) opt { return diskAt(name, func(d *cluster.Disk) { d.OffHistory = true }) }
	moved := func(o *Observation) { o.Self.PeerURL = at("x") }
	alone := and(checkpoint(voter("a")), silent("b"), silent("c"), moved)
	ledgerLost := func(newest cluster.Epoch) opt {
		return and(storeDown, ledger(func(l *Ledger) {
			l.Charter, l.Backup = cluster.Absent[cluster.Charter](), cluster.Known(cluster.Backup{Epoch: newest})
		}))
	}
	replaced := func(index uint64, members ...cluster.Member) opt {
		return and(checkpoint(members...), storedList(func(c *cluster.Checkpoint) { c.Index = index }), disk(func(d *cluster.Disk) { d.Members = voters("a", "b", "c") }))
	}
	return map[string]row{
		"all were replaced since":          {intact(replaced(150, voter("x")), lost("x")), ends},
		"this one was, and c is intact":    {intact(replaced(150, voter("c")), endsAt("c", 150)), "quorum_may_return"},
		"that list is older than the disk": {intact(replaced(100, voter("c"))), starts},
		"the leader lists this member":     {intact(replaced(150, voter("c")), silent("c"), leads("c", voters("a", "c")...)), starts},
		"an operator names a backup": {behind(ledger(func(l *Ledger) {
			l.Verdict, l.Backup = cluster.Known(cluster.Verdict{Backup: "k"}), cluster.Known(cluster.Backup{Key: "k", Epoch: 1, Index: 150})
		})), "recover_from_backup"},
		"a power failure":                               {intact(), starts},
		"the disks are only copied":                     {intact(copied("a", "b", "c")), starts},
		"the store has a later write":                   {behind(), ends},
		"or a later election":                           {intact(storedList(func(c *cluster.Checkpoint) { c.Index = 101 })), ends},
		"the claim is young":                            {behind(openFor(time.Second), func(o *Observation) { o.Self.Since = o.Now }), "departure_pending"},
		"the original has vetoed":                       {behind(wasVetoed(vetoBy("b", true))), "recovery_vetoed"},
		"b went back less far":                          {behind(endsAt("b", 120)), "survivor_awaited"},
		"to an abandoned history":                       {behind(endsAt("b", 120), off("b")), ends},
		"all did":                                       {behind(off("a"), off("b"), off("c")), ends},
		"an ordinary recovery passes over that log too": {intact(leaderless, claimLists("b", "c"), endsAt("b", 120), off("b"), lost("b", "c")), "recover_from_survivor"},
		"c has the writes":                              {behind(endsAt("c", 150)), starts},
		"c may have them":                               {behind(silent("c")), "reverted_member_unresponsive"},
		"c is given up":                                 {behind(silent("c"), lost("c")), ends},
		"but its etcd answers":                          {behind(silent("c"), lost("c"), func(o *Observation) { o.Strangers = []string{at("c")} }), starts},
		"a learner has them":                            {behind(checkpoint(voter("a"), voter("b"), learner("c")), endsAt("c", 150)), "survivor_awaited"},
		"this node is a learner":                        {behind(checkpoint(learner("a"), voter("b"), voter("c"))), ends},
		"this disk is damaged too":                      {behind(disk(func(d *cluster.Disk) { d.Damage = "x" })), "damaged_no_quorum"},
		"two are":                                       {behind(diskAt("b", func(d *cluster.Disk) { d.Damage = "x" }), diskAt("c", func(d *cluster.Disk) { d.Damage = "x" })), starts},
		"recovery is manual":                            {behind(manualRecovery), "recovery_disabled"},
		"and the originals have vetoed":                 {behind(manualRecovery, func(o *Observation) { o.Fence.Veto, o.Fence.Departed = vetoBy("b", true), true }), "recovery_vetoed"},
		"maintenance is paused":                         {behind(paused), "recovery_paused"},
		"there is no space":                             {behind(ledger(func(l *Ledger) { l.Backup = cluster.Unknown[cluster.Backup]() }), disk(func(d *cluster.Disk) { d.Space.Free, d.Space.OwnLog = 1, 1<<30 })), "recovery_no_space"},
		"etcd has started meanwhile":                    {behind(leaderless, func(o *Observation) { o.Process.Unled = true }), "disk_behind_stopping"},
		"c has a new address":                           {behind(livesAt("c", "z")), ends},
		"all have":                                      {behind(moved, livesAt("b", "y"), livesAt("c", "z")), starts},
		"the only voter has":                            {behind(alone), ends},
		"its original answers":                          {behind(alone, func(o *Observation) { o.Process.Twin = at("a") }), "disk_maybe_clone"},
		"there is no store":                             {behind(noStore), starts},
		"an operator starts them without it":            {behind(startedWithoutClaim), starts},
		"a member that is still listed lags":            {intact(replaced(150, voters("a", "b", "c")...), endsAt("b", 150), endsAt("c", 150)), starts},
		"the list is of an earlier epoch":               {intact(replaced(150, voter("c")), data(2)), starts},
		"etcd has told a newer list than the database":  {intact(replaced(150, voter("x")), lost("x"), local(voters("a", "b", "c", "d")...), peers("a", "b", "c", "d")), "reverted_member_unresponsive"},
		"etcds without agents may have a leader":        {behind(leaderless, silent("b"), silent("c"), func(o *Observation) { o.Process.Unled, o.Strangers = true, []string{at("b"), at("c")} }), "quorum_may_return"},
		"the store is full":                             {behind(noClaim, fence(func(f *Fence) { f.FailedClaims = claimAttempts })), "departure_ledger_unread"},
		"it once had a later epoch":                     {intact(off("a"), off("b"), off("c"), func(o *Observation) { o.Stored.Epoch = 2 }), starts},
		"the ledger is lost":                            {behind(ledgerLost(1)), "rewrite_record"},
		"it is only unread":                             {behind(ledgerLost(1), unknownCharter), "departure_ledger_unread"},
		"the disks are intact":                          {intact(ledgerLost(1)), starts},
		"the next epoch has backups":                    {behind(ledgerLost(2)), starts},
	}
}

func TestRevertedStakes(t *testing.T) { checkAs(t, revertedStakeRows(), askRevertedStakes) }

// askRevertedStakes gives c up, without and with a named backup.
func askRevertedStakes(o Observation) string {
	return fmt.Sprint(AtStake(o, cluster.Verdict{Lost: []string{"c"}}).Reverted, AtStake(o, cluster.Verdict{Lost: []string{"c"}, Backup: "k"}).Reverted)
}

func revertedStakeRows() map[string]row {
	return map[string]row{
		"reverted": {stoppedThree(silent("c"), storeAhead), "true false"},
		"intact":   {stoppedThree(silent("c")), "false false"},
	}
}

func askPosition(o Observation) string { return fmt.Sprint(PositionOutdated(o)) }

func positionRows() map[string]row {
	stored := func(term, index uint64, opts ...opt) Observation {
		return house3(etcd(func(e *cluster.EtcdState) { e.Term, e.Index = 5, 100 }), storedList(func(c *cluster.Checkpoint) { c.Term, c.Index = term, index }), and(opts...))
	}
	return map[string]row{
		"it is of this term":           {stored(5, 90), "false"},
		"of an earlier one":            {stored(4, 90), "true"},
		"of an abandoned history":      {stored(5, 101), "true"},
		"this node follows":            {stored(4, 90, following), "false"},
		"the list is unread":           {stored(4, 90, unknownCheckpoint), "false"},
		"the data is of another epoch": {stored(4, 90, disk(func(d *cluster.Disk) { d.Stamp.Epoch = 2 })), "false"},
	}
}

func TestUnacknowledgedHistoryStays(t *testing.T) {
	backups := []cluster.Backup{{Key: "old", Epoch: 1, Index: 1}, {Key: "last", Epoch: 1, Index: 2}, {Key: "second", Epoch: 2}, {Key: "third", Epoch: 3}}
	losses := []cluster.Loss{cluster.AbandonedHistory(1, 0, noon), cluster.AbandonedHistory(2, 0, noon)}
	losses[1].AcknowledgedBy = "operator"
	if got := Unacknowledged(backups, losses); !slices.Equal(got, []string{"last"}) {
		t.Errorf("kept %q", got)
	}
}
