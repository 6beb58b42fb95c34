package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func second(f func(*Copy)) opt { return func(o *Observation) { f(&o.Copy) } }

// withCopy adds a second store that answers, and holds the same record and claims as the first.
func withCopy(o *Observation) {
	o.Copy = Copy{Configured: true, Charter: o.Ledger.Charter, Claims: see().Fence}
}

func copyHolds(c cluster.Charter) opt {
	return second(func(s *Copy) { s.Charter = cluster.Known(c) })
}

// inCopy applies options for the claims to those in the second store.
func inCopy(opts ...opt) opt {
	return func(o *Observation) {
		other := Observation{Fence: o.Copy.Claims}
		and(opts...)(&other)
		o.Copy.Claims = other.Fence
	}
}

// afterTakeovers says that the current epoch began after n takeovers.
func afterTakeovers(n uint64) opt {
	return ledger(func(l *Ledger) {
		c := l.Charter.Value()
		c.Takeovers = n
		l.Charter = cluster.Known(c)
	})
}

var (
	copyFails  = second(func(c *Copy) { c.Failing = "503" })
	copyUnread = second(func(c *Copy) { c.Asking = true })
	unpulled   = ledger(func(l *Ledger) { l.Unpulled = "timeout" })
	fromCopy   = order(func(v *cluster.Verdict) { v.FromCopy = true })
	copiedList = ledger(func(l *Ledger) {
		c := l.Checkpoint.Value()
		c.Copied = true
		l.Checkpoint = cluster.Known(c)
	})
)

func copyTables() []table {
	return []table{{copyGateRows(), askCode}, {copyDetailRows(), askDetail}, {takeoverRows(), askCode}, {copyBackupRows(), askCode},
		{takeoverNumberRows(), askTakeoverNumber}, {ownCharterRows(), askOwnCharter}, {copyConflictRows(), askCopyConflict}, {takenOverRows(), askTakenOver}}
}

func TestCopyGate(t *testing.T)       { checkAs(t, copyGateRows(), askCode) }
func TestCopyGateSays(t *testing.T)   { checkAs(t, copyDetailRows(), askDetail) }
func TestTakeover(t *testing.T)       { checkAs(t, takeoverRows(), askCode) }
func TestBackUpToCopy(t *testing.T)   { checkAs(t, copyBackupRows(), askCode) }
func TestTakeoverNumber(t *testing.T) { checkAs(t, takeoverNumberRows(), askTakeoverNumber) }
func TestOwnCharter(t *testing.T)     { checkAs(t, ownCharterRows(), askOwnCharter) }
func TestCopyConflict(t *testing.T)   { checkAs(t, copyConflictRows(), askCopyConflict) }
func TestAsTakenOver(t *testing.T)    { checkAs(t, takenOverRows(), askTakenOver) }

func copyGateRows() map[string]row {
	const survives, bootstraps = "recover_from_survivor: WriteCharter{2 survivor a}", "bootstrap_new: WriteCharter{1 empty a+b+c}"
	const voided, resumes = "authorization_vetoed: LapseVerdict{by }", "data_usable: StartEtcd{resume}"
	survivor := func(opts ...opt) Observation { return leftover(peers("a"), withCopy, and(opts...)) }
	first := func(opts ...opt) Observation {
		return see(empty("b", "c"), withCopy, noClaim, inCopy(noClaim), and(opts...))
	}
	quorum, named := vetoBy("b", true), lost("b", "c")
	return map[string]row{
		"both stores are silent":           {survivor(), survives},
		"no claim in the copy":             {survivor(inCopy(noClaim)), "claim_pending"},
		"a young claim in the copy":        {survivor(inCopy(openFor(29 * time.Second))), "claim_pending"},
		"no claim in the store":            {survivor(noClaim), "claim_pending"},
		"a veto in the copy":               {survivor(inCopy(isVetoed(quorum))), "recovery_vetoed"},
		"an operator against that veto":    {survivor(inCopy(isVetoed(quorum)), named), voided},
		"the copy fails after it":          {survivor(inCopy(isVetoed(quorum)), named, copyFails), voided},
		"the copy has a later epoch":       {survivor(named, copyHolds(charterOf(2, "x"))), "copy_has_later_epoch"},
		"one that a takeover left behind":  {survivor(copyHolds(charterOf(2, "x")), second(func(c *Copy) { c.Takeovers, c.TakenAt = 1, 1 })), survives},
		"a cold start beside it":           {ended(data(1), withCopy, copyHolds(charterOf(2, "x"))), "copy_has_later_epoch"},
		"etcd has only crashed":            {ended(data(1), withCopy, copyHolds(charterOf(2, "x")), func(o *Observation) { o.Sight.Seen = true }), resumes},
		"the others serve":                 {ended(data(1), withCopy, copyHolds(charterOf(2, "x")), leads("b", voters("a", "b", "c")...)), resumes},
		"the data has that epoch too":      {ended(data(2), withCopy, copyHolds(charterOf(2, "x"))), resumes},
		"an operator overrides it":         {survivor(inCopy(isVetoed(quorum)), named, overridden), survives},
		"the copy fails":                   {survivor(copyFails), "copy_unanswered"},
		"an operator does without it":      {survivor(copyFails, copyUnread, inCopy(noClaim), named), survives},
		"but not against a store's veto":   {survivor(copyFails, named, isVetoed(quorum)), voided},
		"an expired authorization":         {survivor(copyFails, lapsed), "copy_unanswered"},
		"the copy is unread":               {survivor(copyUnread), "copy_unread"},
		"an override waits for that too":   {survivor(copyUnread, named, overridden), "copy_unread"},
		"later writes may be in the copy":  {survivor(unpulled), "copy_unanswered"},
		"an operator gives them up":        {survivor(unpulled, named), survives},
		"every disk is lost, and the copy": {fresh(withCopy, copyFails), "copy_unanswered"},

		"the store was a copy":           {survivor(copiedList), "ledger_is_copy"},
		"and is the only store now":      {leftover(peers("a"), copiedList), "ledger_is_copy"},
		"an operator recovers there":     {survivor(copiedList, named), survives},
		"a leader writes the list again": {house3(copiedList), "store_member_list: WriteCheckpoint{3 members}"},

		"a first bootstrap":           {first(), bootstraps},
		"beside an unread copy":       {first(copyUnread), "copy_unread"},
		"beside a copy that fails":    {first(copyUnread, copyFails), "copy_unchecked"},
		"before the copy is created":  {first(copyUnread, copyFails, second(func(c *Copy) { c.Missing = true })), bootstraps},
		"beside a cluster's copy":     {first(copyHolds(charterOf(3, "x"))), "copy_has_cluster"},
		"which has failed since then": {first(copyHolds(charterOf(3, "x")), copyFails), "copy_has_cluster"},
	}
}

func copyDetailRows() map[string]row {
	return map[string]row{
		"the copy fails":               {fresh(withCopy, copyFails), "503"},
		"the pull failed":              {fresh(withCopy, unpulled), "timeout"},
		"an overtaken epoch":           {see(data(2), charter(2, "d"), afterTakeovers(1)), "epoch 2; if the other is lost, `quorate recover --lost d` quarantines this data and restores from the store"},
		"the other serves":             {see(data(2), charter(2, "d"), afterTakeovers(1), leads("d", voter("d"))), "epoch 2"},
		"the other's ledger is unread": {see(data(2), storeDown, second(func(c *Copy) { c.Takeovers, c.TakenAt = 1, 1 })), "epoch 2"},
		"it holds a cluster":           {see(empty("b", "c"), withCopy, copyHolds(charterOf(3, "x"))), "epoch 3"},
	}
}

func takeoverRows() map[string]row {
	const survives, resumes = "recover_from_survivor: WriteCharter{2 survivor a}", "data_usable: StartEtcd{resume}"
	justAlone := func(o *Observation) { o.UnhealthySince = o.Now.Add(-time.Second) }
	ordered := func(opts ...opt) Observation {
		return leftover(justStarted, justAlone, withCopy, copyFails, copiedList, lost("b", "c"), fromCopy, and(opts...))
	}
	replaced := func(opts ...opt) Observation { return see(charter(2, "d"), afterTakeovers(1), and(opts...)) }
	followed := func(n uint64, at cluster.Epoch) opt { return second(func(c *Copy) { c.Takeovers, c.TakenAt = n, at }) }
	rival := func(change func(*cluster.Charter)) opt {
		return and(holds("d", 1, 2, 5), says("d", func(r *cluster.Report) { r.Disk.Stamp.Charter.Takeovers = 1; change(&r.Disk.Stamp.Charter) }))
	}
	same := func(*cluster.Charter) {}
	serving := func(opts ...opt) Observation { return ended(data(1), following, withCopy, and(opts...)) }
	const stops, serves = "epoch_overtaken: StopEtcd{}", "serving_voter"
	restarted := func(opts ...opt) Observation {
		return ended(data(1), justStarted, holds("b", 1, 5, 100), holds("c", 1, 5, 100), withCopy, and(opts...))
	}
	return map[string]row{
		"a takeover skips the founding wait":   {ordered(), survives},
		"another authorization does not":       {ordered(lost("b", "c")), "etcd_not_ready"},
		"the peers are being asked":            {ordered(func(o *Observation) { o.Process.Surveying = true }), "etcd_not_ready"},
		"one peer has not been asked":          {ordered(untried("d")), "etcd_not_ready"},
		"a quorum vetoes after the takeover":   {ordered(isVetoed(vetoBy("b", true))), "authorization_vetoed: LapseVerdict{by }"},
		"standby machines restore at once":     {fresh(justStarted, copiedList, lost("a", "b", "c"), fromCopy), "all_disks_lost: WriteCharter{2 backup d+e+f}"},
		"data waits for the copy's first read": {restarted(copyUnread), "epoch_check"},
		"but not for long":                     {ended(data(1), withCopy, copyUnread), resumes},
		"nor for a copy that fails":            {restarted(copyUnread, copyFails), resumes},
		"the copy has been read":               {restarted(), resumes},

		"an epoch began in the former store": {serving(data(2), followed(1, 1)), stops},
		"and the new store is unread":        {serving(data(2), followed(1, 1), storeDown), stops},
		"the new store has it too":           {serving(data(2), followed(1, 1), charter(2, "a")), serves},
		"the new store has lost its record":  {serving(data(2), followed(1, 2)), serves},
		"the takeover's epoch is not known":  {serving(data(2), followed(1, 0)), serves},
		"it began after the takeover":        {serving(data(2), followed(1, 1), disk(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 })), serves},

		"an agent has the takeover's epoch":    {serving(copyFails, empty("c"), rival(same)), stops},
		"while the store is down":              {serving(second(func(c *Copy) { c.StoreDown = true }), rival(same)), stops},
		"while the ledger is unread":           {serving(unknownCharter, rival(same)), stops},
		"both stores answer, and know nothing": {serving(rival(same)), serves},
		"this node has no copy":                {ended(data(1), following, unknownCharter, rival(same)), serves},
		"that agent is another cluster's":      {serving(copyFails, rival(func(c *cluster.Charter) { c.Nonce = "x" })), serves},
		"that agent has this node's epoch":     {serving(copyFails, holds("b", 1, 5, 100)), serves},
		"this node has no data":                {see(withCopy, copyFails, rival(same)), "peer_has_data"},
		"an overtaken epoch is not a later one": {serving(unknownCharter, disk(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 }),
			says("d", func(r *cluster.Report) { r.Successor = cluster.Successor{Identity: "e1", Epoch: 2, By: "d"} })), serves},

		"an overtaken epoch stops":         {replaced(data(2), following), "epoch_overtaken: StopEtcd{}"},
		"its data stays in place":          {replaced(data(2)), "epoch_overtaken"},
		"also at the takeover's own order": {replaced(data(2), lost("d"), fromCopy, orderedAt("a")), "epoch_overtaken"},
		"until an operator recovers":       {replaced(data(2), lost("d"), orderedAt("a")), "epoch_overtaken: SetDataAside{epoch-2}"},
		"but not beyond a partition":       {replaced(data(2), lost("d"), orderedAt("x")), "epoch_overtaken"},
		"nor once that has lapsed":         {replaced(data(2), lost(), orderedAt("a")), "epoch_overtaken"},
		"but not on another agent's word":  {ended(data(1), withCopy, copyFails, rival(same), lost("b"), orderedAt("a")), "epoch_overtaken"},
		"so does that of a later epoch":    {replaced(data(3)), "epoch_overtaken"},
		"an unmanaged etcd keeps running":  {replaced(data(2), foreign), "epoch_overtaken"},
		"the epoch that was taken over":    {replaced(data(1)), "epoch_superseded: SetDataAside{epoch-1}"},
		"the takeover's own epoch":         {replaced(data(2), disk(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 })), resumes},
		"stores swapped during the epoch":  {ended(data(1), withCopy, second(func(c *Copy) { c.Takeovers = 1 })), resumes},
		"an overtaken log is not the restore source": {leftover(peers("a", "b"), afterTakeovers(1), disk(func(d *cluster.Disk) { d.Stamp.Charter.Takeovers = 1 }),
			holds("b", 1, 9, 900), lost("b", "c")), survives},
	}
}

func copyBackupRows() map[string]row {
	const takes, waits = "backup_due: TakeBackup{b}", "pause_unread"
	newest := func(age time.Duration) opt {
		return second(func(c *Copy) { c.Backup = cluster.Backup{Key: "k", Epoch: 1, At: noon.Add(-age)} })
	}
	unanswered := second(func(c *Copy) { c.StoreDown = true })
	outage := func(opts ...opt) Observation {
		return house3(withCopy, storeDown, unanswered, newest(time.Hour), and(opts...))
	}
	return map[string]row{
		"a backup is due":                {outage(), takes},
		"none is due":                    {outage(newest(time.Minute)), waits},
		"no backup is known":             {outage(second(func(c *Copy) { c.Backup = cluster.Backup{At: noon} })), takes},
		"the log needs a snapshot":       {outage(newest(time.Minute), ledger(func(l *Ledger) { l.FullWanted = true })), takes},
		"the copy fails too":             {outage(copyFails), waits},
		"the store is only unread":       {outage(second(func(c *Copy) { c.StoreDown = false })), waits},
		"maintenance was paused":         {outage(paused), "maintenance_paused"},
		"paused, and the log needs one":  {outage(paused, logNeedsSnapshot), takes},
		"no majority agrees on the keys": {outage(hashes(time.Second, "abc", "abc")), "hashes_no_majority"},
	}
}

func askTakeoverNumber(o Observation) string {
	c, _ := written(Decide(o))
	return fmt.Sprintf("epoch %d, takeover %d", c.Epoch, SuccessorIn(c, "a").Takeovers)
}

func takeoverNumberRows() map[string]row {
	return map[string]row{
		"none":                        {fresh(withCopy), "epoch 2, takeover 0"},
		"one that this node followed": {fresh(withCopy, afterTakeovers(1), second(func(c *Copy) { c.Takeovers = 2 })), "epoch 2, takeover 2"},
		"the copy has been removed":   {fresh(afterTakeovers(1)), "epoch 2, takeover 1"},
	}
}

func askOwnCharter(o Observation) string {
	b := BackupCharter(o)
	return fmt.Sprintf("own %d, backups %d, unread %t", OwnCharter(o).Epoch, b.Value().Epoch, b.Unknown())
}

func ownCharterRows() map[string]row {
	return map[string]row{
		"the ledger's record":       {see(data(1), charter(2, "b")), "own 2, backups 2, unread false"},
		"whatever the copy says":    {see(charter(2, "b"), copyHolds(cluster.Charter{Epoch: 1, Nonce: "e2"})), "own 2, backups 2, unread false"},
		"an empty ledger":           {see(data(1), copyHolds(charterOf(1))), "own 0, backups 0, unread false"},
		"an unread ledger":          {see(data(1), storeDown), "own 1, backups 0, unread true"},
		"the copy vouches for it":   {see(data(1), storeDown, copyHolds(charterOf(1))), "own 1, backups 1, unread false"},
		"the copy has a later one":  {see(data(1), storeDown, copyHolds(charterOf(2))), "own 1, backups 0, unread true"},
		"an empty copy":             {see(withCopy, storeDown), "own 0, backups 0, unread true"},
		"an empty disk":             {see(storeDown, copyHolds(charterOf(1))), "own 0, backups 0, unread true"},
		"data of a foreign cluster": {see(data(1), storeDown, disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "own 0, backups 0, unread true"},
	}
}

func askCopyConflict(o Observation) string {
	return CopyConflict(o.Ledger.Charter.Value(), o.Copy.Charter.Value(), o.Copy.Takeovers)
}

func copyConflictRows() map[string]row {
	record := func(e cluster.Epoch, nonce, lineage string, takeovers uint64) cluster.Charter {
		return cluster.Charter{Epoch: e, Nonce: nonce, Lineage: lineage, Takeovers: takeovers, By: "b"}
	}
	both := func(own, theirs cluster.Charter) Observation {
		return see(copyHolds(theirs), func(o *Observation) { o.Ledger.Charter, o.Copy.Takeovers = cluster.Known(own), own.Takeovers })
	}
	another := func(e int) string {
		return fmt.Sprintf("it holds another epoch %d, which b began and whose writes may be nowhere else; use another --backup-copy", e)
	}
	own := record(2, "n2", "n1", 1)
	return map[string]row{
		"the same record":              {both(own, own), ""},
		"an empty copy":                {both(own, cluster.Charter{}), ""},
		"a copy that lags":             {both(own, record(1, "n1", "", 0)), ""},
		"a later epoch":                {both(own, record(3, "n3", "n1", 1)), ""},
		"no record of our own":         {both(record(0, "", "", 1), record(1, "x", "", 0)), ""},
		"our record has no lineage":    {both(record(2, "n2", "", 0), record(1, "n1", "", 0)), ""},
		"another cluster":              {both(own, record(1, "x", "", 0)), "it holds epoch 1 of cluster x with token , but this is epoch 2 of cluster n1 with token ; its backups may be the ones that you need, so use another --backup-copy, or see `quorate manual second-store`"},
		"another epoch of that number": {both(own, record(2, "x", "n1", 0)), another(2)},
		"a rival's successor":          {both(own, cluster.Charter{Epoch: 3, Previous: "x", Takeovers: 1, By: "b"}), another(3)},
		"an overtaken later epoch":     {both(own, record(3, "x", "n1", 0)), another(3)},
	}
}

// askTakenOver previews a takeover. The copy's newest record is o.Copy.Charter. Unless that is of
// epoch 3, whose member list is unread, the copy lists a, b and x. It holds pause 2.
func askTakenOver(o Observation) string {
	l := Ledger{Charter: o.Copy.Charter, Lock: cluster.Known(cluster.Lock{Number: 2})}
	if l.Charter.Known() && l.Charter.Value().Epoch != 3 {
		l.Checkpoint = cluster.Known(cluster.Checkpoint{Members: voters("x", "a", "b")})
	}
	after, gone := AsTakenOver(o, l)
	l = after.Ledger
	return fmt.Sprintf("epoch %d, absent %t, list unread %t, lost %v, pause %d, takeover %d",
		after.epoch(), l.Charter.Absent(), l.Checkpoint.Unknown(), gone, l.Lock.Value().Number, after.Copy.Takeovers)
}

func takenOverRows() map[string]row {
	want := func(e int, lost string, pause int) string {
		return fmt.Sprintf("epoch %d, absent false, list unread false, lost [%s], pause %d, takeover 1", e, lost, pause)
	}
	first := copyHolds(charterOf(1, "a", "b", "c"))
	return map[string]row{
		"the store is lost":               {see(data(1), storeDown, first), want(1, "b x", 2)},
		"another member responds":         {see(data(1), storeDown, first, holds("b", 1, 5, 100)), want(1, "x", 2)},
		"a standby machine":               {see(as("d"), storeDown, first), want(1, "a b x", 2)},
		"the store's member list is read": {leftover(first), want(1, "b c", 2)},
		"only its record is read":         {leftover(first, unknownCheckpoint), want(1, "b x", 2)},
		"the store has a later epoch":     {see(charter(2, "d", "e"), unknownCheckpoint, first), want(2, "d e", 2)},
		"the copy has a later epoch":      {leftover(copyHolds(charterOf(2, "d"))), want(2, "a b x", 2)},
		"a disk has a later epoch":        {see(data(2), storeDown, first), want(2, "b c", 2)},
		"the copy's list is unread":       {see(storeDown, copyHolds(charterOf(3, "d"))), want(3, "d", 2)},
		"the store has a later pause":     {leftover(first, ledger(func(l *Ledger) { l.Lock = cluster.Known(cluster.Lock{Number: 3}) })), want(1, "b c", 3)},
		"nothing is known":                {see(withCopy, storeDown), "epoch 0, absent true, list unread false, lost [], pause 2, takeover 1"},
	}
}
