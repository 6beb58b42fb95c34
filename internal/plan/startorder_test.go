package plan

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func movedDiskTables() []table {
	return []table{{startOrderRows(), askCode}, {startAdviceRows(), askDetail}, {startPreviewRows(), askStartPreview}, {startOverrideRows(), askStartOverride},
		{startEndsRows(), askStartEnds}, {startPermitRows(), askPermit}, {lostStampRows(), askLostStamp}}
}

func TestMovedDisks(t *testing.T) {
	for _, each := range movedDiskTables() {
		checkAs(t, each.rows, each.ask)
	}
}

// movedThree is three stopped copies that cannot read the store.
func movedThree(opts ...opt) Observation {
	return stoppedThree(copied("a", "b", "c"), storeDown, and(opts...))
}

// startOrdered has this agent hold an order that covers it.
func startOrdered(o *Observation) {
	o.StartOrder = &cluster.StartOrder{Agents: map[string]time.Time{at("a"): o.Self.Since}, At: o.Now}
}

// unwritableThree is three stopped copies that read the store, but have failed so often to write a claim.
func unwritableThree(failures int, opts ...opt) Observation {
	return stoppedThree(copied("a", "b", "c"), and(opts...), fence(func(f *Fence) { f.FailedClaims = failures }))
}

func startOrderRows() map[string]row {
	const waits, starts = "departure_ledger_unread", "data_usable: StartEtcd{resume}"
	viaB := func(o *Observation) {
		says("b", func(r *cluster.Report) { r.StartOrder, o.StartOrder = o.StartOrder, nil })(o)
	}
	override := func(o *Observation) { o.StartOrder.OverrideVeto = true }
	vetoStands := wasVetoed(vetoBy("b", true))
	return map[string]row{
		"no order":                     {movedThree(), waits},
		"an order":                     {movedThree(startOrdered), starts},
		"another agent took it":        {movedThree(startOrdered, viaB), starts},
		"a later copy hears of it":     {movedThree(startOrdered, viaB, func(o *Observation) { o.Self.Since = o.Self.Since.Add(time.Second) }), waits},
		"it is for another address":    {movedThree(startOrdered, func(o *Observation) { o.StartOrder.Agents = map[string]time.Time{at("b"): o.Self.Since} }), waits},
		"the original has vetoed":      {movedThree(startOrdered, vetoStands), waits},
		"and that is overridden":       {movedThree(startOrdered, vetoStands, override), starts},
		"the store has returned":       {stoppedThree(copied("a", "b", "c"), startOrdered), "departure_pending"},
		"it takes no claim":            {unwritableThree(3), waits},
		"an order, and it takes none":  {unwritableThree(3, startOrdered), starts},
		"a claim has failed twice":     {unwritableThree(2, startOrdered), "departure_pending"},
		"an earlier claim is open":     {unwritableThree(3, startOrdered, claimLists(), openFor(time.Second)), "departure_pending"},
		"the original ships its log":   {unwritableThree(3, startOrdered, grewThenStill(time.Second)), "log_still_shipping"},
		"the second store is asked":    {movedThree(startOrdered, withCopy, inCopy(noClaim)), "departure_pending"},
		"nobody has answered there":    {movedThree(startOrdered, withCopy), starts},
		"it fails too":                 {movedThree(startOrdered, withCopy, inCopy(noClaim), copyFails), starts},
		"it holds a later epoch":       {movedThree(startOrdered, withCopy, func(o *Observation) { o.Copy.Charter = cluster.Known(charterOf(2, "b")) }), "copy_has_later_epoch"},
		"a newer disk is unresponsive": {movedThree(startOrdered, storeAhead, silent("c")), "reverted_member_unresponsive"},
	}
}

func startPermitRows() map[string]row {
	return map[string]row{"the member list is unread": {stoppedThree(copied("a", "b", "c"), unknownCheckpoint, startOrdered), "none"}}
}

func startAdviceRows() map[string]row {
	return map[string]row{
		"the command and its risk": {movedThree(), "if the original members are permanently off, `quorate recover --lost a,b,c` starts etcd without the store; if they still run, that makes two clusters"},
		"none after a veto":        {movedThree(wasVetoed(vetoBy("b", true))), "b answered through the store at 2026-01-02T12:00:00Z that epoch 1 has quorum"},
	}
}

func describeStart(p StartPreview) string {
	return cmp.Or(p.Obstacle, fmt.Sprint(p.Starts, p.Missing, " lacks ", p.Lacks))
}

func askStartPreview(o Observation) string {
	o.Reports = slices.Clone(o.Reports)
	for i := range o.Reports {
		o.Reports[i].Launched = o.Self.Since.Add(time.Second)
	}
	p := PreviewStart(o, []string{"c", "a", "b"}, false)
	if p.Obstacle == "" && !p.Order.Covers(at("b"), o.Self.Since.Add(time.Second)) {
		return "it does not cover b's agent"
	}
	if p.Obstacle == "" && !p.Order.Covers(o.Self.PeerURL, o.Self.Since) {
		return "it does not cover its own agent"
	}
	return describeStart(p)
}

func askStartOverride(o Observation) string {
	return describeStart(PreviewStart(o, []string{"a", "b", "c"}, true))
}

func startOverrideRows() map[string]row {
	return map[string]row{"a veto": {movedThree(wasVetoed(vetoBy("b", true))), "[a b c] [] lacks 0"}}
}

func startPreviewRows() map[string]row {
	const (
		needless = "no copied disks are waiting for the store; see `quorate status`"
		seen     = "the original cluster was seen running after these disks were copied. Restore access to the store. If that cluster has since been lost, add --override-veto"
	)
	bWaits := says("b", func(r *cluster.Report) { r.Code = string(CodeCopiesAwaitStore) })
	listing := func(members ...cluster.Member) opt { return disk(func(d *cluster.Disk) { d.Members = members }) }
	return map[string]row{
		"all respond":             {movedThree(), "[a b c] [] lacks 0"},
		"the store is read-only":  {unwritableThree(3), "[a b c] [] lacks 0"},
		"one does not":            {movedThree(silent("c")), "[a b] [c] lacks 0"},
		"one is damaged":          {movedThree(diskAt("c", func(d *cluster.Disk) { d.Damage = "x" })), "[a b] [c] lacks 0"},
		"a learner":               {movedThree(listing(voter("a"), voter("b"), voter("c"), learner("d"))), "[a b c] [] lacks 0"},
		"the store held more":     {movedThree(storeAhead), "[a b c] [] lacks 50"},
		"this etcd has begun":     {movedThree(leaderless, bWaits), "[a b c] [] lacks 0"},
		"and has quorum":          {movedThree(following, bWaits), needless},
		"the disks are no copies": {stoppedThree(storeDown), needless},
		"the store answers":       {stoppedThree(copied("a", "b", "c"), bWaits), needless},
		"two do not respond":      {movedThree(silent("b"), silent("c")), "a quorum needs 2 members that respond with their data: start the agents on b, c"},
		"this node is vetoed":     {movedThree(wasVetoed(vetoBy("b", true))), seen},
		"another node is":         {movedThree(says("b", func(r *cluster.Report) { r.Stranger = true })), seen},
		"this node has no data":   {see(storeDown, holds("b", 1, 5, 100), bWaits), "the store is failing, and a has no data: ask the agent of a member that has, with --agent"},
		"a newer disk may exist":  {movedThree(storeAhead, silent("c")), "these disks lack committed writes that c may hold: start the agents there, or restore access to the store"},
		"a voter is not named": {movedThree(listing(voters("a", "b", "c", "d")...)),
			"the store is failing, so no recovery can start. If every original member is permanently off, `quorate recover --lost a,b,c,d` starts etcd on the copied disks"},
	}
}

func askStartEnds(o Observation) string { return fmt.Sprint(StartOrderEnds(o)) }

func startEndsRows() map[string]row {
	ago := func(d time.Duration) opt { return func(o *Observation) { o.StartOrder.At = o.Now.Add(-d) } }
	return map[string]row{
		"there is none":  {movedThree(following), "false"},
		"it stands":      {movedThree(startOrdered, ago(90*time.Second)), "false"},
		"it has expired": {movedThree(startOrdered, ago(91*time.Second)), "true"},
		"a quorum":       {movedThree(startOrdered, following), "true"},
	}
}

func askLostStamp(o Observation) string {
	if c, found := LostStamp(o); found {
		return fmt.Sprint("epoch ", c.Epoch, " ", Decide(o).Code)
	}
	return string(Decide(o).Code)
}

func lostStampRows() map[string]row {
	const stamps, unknown, other = "epoch 1 data_moved", "data_owner_unknown", "data_other_cluster"
	bare := func(opts ...opt) Observation {
		return ended(data(1), disk(func(d *cluster.Disk) { d.Stamp = nil }), and(opts...))
	}
	led := leads("b", voters("a", "b", "c")...)
	return map[string]row{
		"the stored list has the member": {bare(), stamps},
		"the leader's list has it":       {bare(storeDown, led), stamps},
		"the bootstrap record is unread": {bare(ledger(func(l *Ledger) { l.Charter = cluster.Unknown[cluster.Charter]() })), unknown},
		"the disk is unread":             {bare(disk(func(d *cluster.Disk) { d.State = cluster.DiskUnread })), "disk_unread"},
		"no list is known":               {bare(storeDown), unknown},
		"the leader has no stamp":        {bare(storeDown, led, diskAt("b", func(d *cluster.Disk) { d.Stamp = nil })), unknown},
		"the leader has removed it":      {bare(leads("b", voters("b", "c")...)), other},
		"another cluster leads":          {bare(led, disk(func(d *cluster.Disk) { d.ClusterID = 9 })), other},
		"another member's data":          {bare(disk(func(d *cluster.Disk) { d.MemberID = id("b") })), other},
		"an earlier epoch's":             {bare(disk(func(d *cluster.Disk) { d.MemberID = 99 })), other},
		"the list is a second store's":   {bare(storedList(func(c *cluster.Checkpoint) { c.Copied = true })), other},
		"restored by hand":               {bare(disk(func(d *cluster.Disk) { d.Term = 1 })), "data_restored_by_hand"},
		"adopted":                        {bare(seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0xc1})), "data_usable"},
		"it has its stamp":               {ended(data(1)), "data_usable"},
	}
}
