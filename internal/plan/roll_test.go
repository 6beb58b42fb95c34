package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRoll(t *testing.T)     { check(t, rollRows()) }
func TestRollBack(t *testing.T) { check(t, rollBackRows()) }
func TestRollTurns(t *testing.T) {
	check(t, rollTurnRows())
}

var (
	v35 = cluster.Version{Major: 3, Minor: 5, Patch: 33}
	v36 = cluster.Version{Major: 3, Minor: 6, Patch: 14}
	v37 = cluster.Version{Major: 3, Minor: 7, Patch: 3}
)

// ordered is a roll of entry 4 that everybody knows.
func ordered(kind cluster.RollKind, hop, to cluster.Version) opt {
	r := cluster.Roll{Number: 4, ID: "r", Epoch: 1, Nonce: "r4", Kind: kind, State: cluster.RollOpen, Hop: hop, To: to}
	return known(r)
}

func known(r cluster.Roll) opt {
	return func(o *Observation) {
		o.Ledger.Roll = cluster.Known(r)
		for i := range o.Reports {
			mine := r
			o.Reports[i].Roll = &mine
		}
	}
}

// orderedAs has the newest entry be one of the roll that people know as n.
func orderedAs(n uint64) opt {
	return func(o *Observation) {
		r := o.Ledger.Roll.Value()
		r.First = n
		known(r)(o)
	}
}

func cancelled(o *Observation) {
	r := o.Ledger.Roll.Value()
	r.State = cluster.RollCancelled
	o.Ledger.Roll = cluster.Known(r)
}

// run has an etcd say its version; ours with "a".
func run(name string, v cluster.Version) opt {
	return etcdOf(name, func(e *cluster.EtcdState) { e.Version = v.String() })
}

func etcdOf(name string, change func(*cluster.EtcdState)) opt {
	if name != "a" {
		return says(name, func(r *cluster.Report) { change(&r.Etcd) })
	}
	return func(o *Observation) {
		e := o.Etcd.Value()
		change(&e)
		o.Etcd = cluster.Known(e)
	}
}

func allRun(v cluster.Version) opt { return and(run("a", v), run("b", v), run("c", v)) }

// offered has every node offer all versions.
func offered(o *Observation) {
	all := []cluster.Version{v35, v36, v37}
	o.Process.Offers = all
	for i := range o.Reports {
		o.Reports[i].Offers = all
	}
}

// only is all that our own --etcd offers.
func only(v cluster.Version) opt {
	return func(o *Observation) { o.Process.Offers = []cluster.Version{v} }
}

func rolled(name string, n uint64) opt {
	if name == "a" {
		return func(o *Observation) { o.Process.Rolled.Number, o.Process.Rolled.Up = n, true }
	}
	return says(name, func(r *cluster.Report) { r.Rolled = n })
}

func failedAt(name string, n uint64) opt {
	f := &cluster.RollFailure{Number: n, Why: "it ended"}
	if name == "a" {
		return func(o *Observation) { o.Process.Rolled.Failed = f }
	}
	return says(name, func(r *cluster.Report) { r.RollFailed = f })
}

// stale has our etcd wait for its turn in entry 4.
func stale(ago time.Duration) opt {
	return func(o *Observation) {
		o.Process.Stale = cluster.Stale{Why: "roll 4", Roll: 4, Since: o.Now.Add(-ago)}
	}
}

func staleAt(name string, ago time.Duration) opt {
	return says(name, func(r *cluster.Report) {
		r.At = noon.Add(time.Hour)
		r.Stale = cluster.Stale{Why: "roll 4", Roll: 4, Since: r.At.Add(-ago)}
	})
}

func agreed(v cluster.Version) opt {
	return etcdOf("a", func(e *cluster.EtcdState) { e.ClusterVersion = minor(v) })
}

func newestBackup(key string) opt {
	return func(o *Observation) { o.Ledger.Backup = cluster.Known(cluster.Backup{Key: key, Epoch: 1, At: o.Now}) }
}

func rollTurnRows() map[string]row {
	restart := ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{})
	down := ordered(cluster.RollDowngrade, v36, v36)
	const turn = "turn: restarting etcd (roll 4): TakeTurn{entry 4}, StopEtcd{}"
	const waits = "turn: waiting to restart etcd: "
	base := func(opts ...opt) Observation {
		return ring("b", append([]opt{restart, stale(turnAfter), offered}, opts...)...)
	}
	storage := func(name string, v cluster.Version) opt {
		return etcdOf(name, func(e *cluster.EtcdState) { e.Storage = v })
	}
	low := func(opts ...opt) Observation {
		return base(append([]opt{down, allRun(v37), storage("a", v36), storage("b", v36), storage("c", v36)}, opts...)...)
	}
	return map[string]row{
		"all know of it":                  {base(), turn},
		"it defragments":                  {base(ordered(cluster.RollDefragment, cluster.Version{}, cluster.Version{})), turn + ", DefragmentData{}"},
		"the only member":                 {see(keeping(voters("a")...), size(1), restart, stale(0)), "turn: restarting etcd (roll 4, the only member): TakeTurn{entry 4}, StopEtcd{}"},
		"another comes first":             {base(func(o *Observation) { o.Self.Name = "d" }, staleAt("c", time.Hour)), waits + "another voter restarts first (c; roll 4)"},
		"the one before has restarted":    {base(func(o *Observation) { o.Self.Name = "d" }, rolled("c", 4)), turn},
		"one has not heard of it":         {base(says("c", func(r *cluster.Report) { r.Roll = nil })), waits + "a voter has not yet seen this rolling restart or upgrade (c; roll 4)"},
		"one knows an older one":          {base(says("c", func(r *cluster.Report) { r.Roll.Number = 3 })), waits + "a voter has not yet seen this rolling restart or upgrade (c; roll 4)"},
		"one knows that it is cancelled":  {base(says("c", func(r *cluster.Report) { r.Roll.Number = 5 })), waits + "a voter has not yet seen this rolling restart or upgrade (c; roll 4)"},
		"one knows another of its number": {base(says("c", func(r *cluster.Report) { r.Roll.Nonce = "other" })), waits + "a voter has not yet seen this rolling restart or upgrade (c; roll 4)"},
		"it has failed at one":            {base(failedAt("c", 4)), waits + "another voter failed to start after its restart (c; roll 4)"},
		"another has failed at one":       {base(failedAt("c", 3)), turn},
		"a new CA asks nobody for a roll": {ring("b", restart, newCA(turnAfter), says("c", func(r *cluster.Report) { r.Roll = nil }), failedAt("c", 4)), "turn: restarting etcd (the CA has changed): StopEtcd{}"},
		"paused":                          {base(paused), waits + "maintenance is paused, or the pause cannot be read (roll 4)"},
		"sick":                            {base(sick(time.Hour)), "wait: the cluster has a leader, but this etcd is not following it (b leads; etcd must restart: roll 4)"},
		"down: the data is ready":         {low(), turn},
		"down: ours is not":               {low(storage("a", v37)), waits + "the data is not ready for the target version (a; roll 4)"},
		"down: another's is not":          {low(storage("c", v37)), waits + "another voter's data is not ready for the target version (c; roll 4)"},
		"down: another is there":          {low(storage("c", cluster.Version{}), run("c", v36)), turn},
		"up: its format is no matter":     {base(ordered(cluster.RollUpgrade, v37, v37), allRun(v36), storage("a", v36)), turn},
		"it has not what the roll wants":  {base(ordered(cluster.RollUpgrade, v37, v37), allRun(v36), only(v36)), waits + "--etcd does not provide the target version (3.7.3; roll 4)"},
		"it has, and nothing else":        {base(ordered(cluster.RollUpgrade, v37, v37), allRun(v36), only(v37)), turn},
		"alone, without what it wants":    {see(keeping(voters("a")...), size(1), ordered(cluster.RollUpgrade, v37, v37), stale(0)), waits + "--etcd does not provide the target version (3.7.3; roll 4)"},
		"up: v2 content came since":       {base(ordered(cluster.RollUpgrade, v36, v36), allRun(v35), says("c", func(r *cluster.Report) { r.V2 = "a key" })), waits + "the data is not ready for the target version (etcd 3.6.14 would panic: c has v2 store data: a key; roll 4)"},
		"a new CA wants no hop":           {ring("b", ordered(cluster.RollUpgrade, v36, v36), newCA(turnAfter), allRun(v35), says("c", func(r *cluster.Report) { r.V2 = "a key" })), "turn: restarting etcd (the CA has changed): StopEtcd{}"},
		"a new CA wants no other":         {ring("b", ordered(cluster.RollUpgrade, v37, v37), newCA(turnAfter), allRun(v36), only(v36)), "turn: restarting etcd (the CA has changed): StopEtcd{}"},
		"down: a new CA does not wait":    {ring("b", down, newCA(turnAfter), allRun(v37), storage("a", v37)), "turn: restarting etcd (the CA has changed): StopEtcd{}"},
	}
}

func rollRows() map[string]row {
	up := func(opts ...opt) Observation {
		return house3(append([]opt{newestBackup("k1"), ordered(cluster.RollUpgrade, v36, v37), allRun(v35), offered}, opts...)...)
	}
	order := func(opts ...opt) Observation {
		return up(append([]opt{ordered(cluster.RollUpgrade, cluster.Version{}, v37)}, opts...)...)
	}
	ofBackup := func(key string) opt {
		return func(o *Observation) {
			r := o.Ledger.Roll.Value()
			r.Backup = key
			o.Ledger.Roll = cluster.Known(r)
		}
	}
	restart := func(opts ...opt) Observation {
		return up(append([]opt{ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{}), rolled("a", 4), rolled("b", 4), rolled("c", 4)}, opts...)...)
	}
	lower := func(opts ...opt) Observation {
		return up(append([]opt{ordered(cluster.RollDowngrade, v36, v36), allRun(v37), agreed(v37)}, opts...)...)
	}
	older := func(opts ...opt) Observation { // a leads, which does not tell; b does
		return lower(append([]opt{ordered(cluster.RollDowngrade, v35, v35), run("a", v35), says("b", func(r *cluster.Report) { r.Etcd.DowngradeTo = v35 }), cancelled}, opts...)...)
	}
	cancelledAgo := func(ago time.Duration) opt { return func(o *Observation) { o.Care.CancelTried = o.Now.Add(-ago) } }
	downTo := func(v cluster.Version) opt {
		return etcdOf("a", func(e *cluster.EtcdState) { e.DowngradeTo = minor(v) })
	}
	unfit := func(_ *Observation, p *Probe) { p.Healthy = false }
	const done = "roll: every member has restarted (roll 4): WriteRoll{entry 5: restart done}"
	const open = "roll: the members are restarting one at a time "
	return map[string]row{
		"a restart, and the leader's disk is slow":   {restart(slow("a")), "keep: transferring leadership because the leader is slow (an fsync takes 2s, against 2ms on b, 2ms on c): TransferLeadership{b}"},
		"a restart, and the keys are to be compared": {restart(hourly), "keep: comparing the members' key hashes: CompareHashes{}"},
		"a restart is done":                          {restart(), done},
		"a later entry's is":                         {restart(orderedAs(2)), "roll: every member has restarted (roll 2): WriteRoll{entry 5: restart done}"},
		"by more than this one":                      {restart(rolled("b", 9)), done},
		"we have not":                                {restart(rolled("a", 3)), open + "(a has not restarted yet)"},
		"a learner that has rolled": {restart(peers("a", "b", "c", "d"), func(o *Observation) {
			o.Members = cluster.Known(of(o.Members.Value(), learner("d")))
			checkpoint(o.Members.Value()...)(o)
		}, asks("d"), says("d", func(r *cluster.Report) {
			r.Etcd, r.Rolled = cluster.EtcdState{Running: true, Healthy: true, MemberID: id("d"), Learner: true}, 4
		}), probe("d", func(o *Observation, p *Probe) { lagging(o, p); p.Healthy, p.State.MemberID = true, id("d") })), "roll: the members are restarting one at a time (d has not restarted yet)"},
		"one has not":                  {restart(rolled("b", 3)), open + "(b has not restarted yet)"},
		"a corrupt member is replaced": {restart(rolled("b", 3), hashes(time.Second, "aab", "aab")), "keep: replacing a member whose key hash differs from the majority's, and keeping its data: waiting up to 15s for the other voters to be healthy, to move its clients first (c; at revision 8: a 00000061, b 00000061, c 00000062): PlanRemoval{c}"},
		"etcd has no space":            {restart(rolled("b", 3), noSpace("b"), db("a", 100, 90), db("b", 100, 90), db("c", 999, 100)), "keep: etcd is out of space: defragmenting a member (c: 100.0 MB used of 999.0 MB): Defragment{c}"},
		"nothing more can be freed":    {restart(noSpace("b"), db("a", 100, 90), db("b", 100, 90), db("c", 999, 990), freed(0, "c")), done},
		"old revisions are forgotten":  {restart(rolled("b", 3), keepsAnHour, was(5, time.Hour)), "keep: compacting old revisions (up to 5): Compact{5}"},
		"no space, and one is lost":    {restart(down("c", 0), noSpace("b"), db("a", 100, 90), db("b", 100, 90)), "keep: the NOSPACE alarm stays until every member's database size is known (c)"},
		"the log wants a backup":       {restart(rolled("b", 3), func(o *Observation) { o.Ledger.FullWanted = true }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"a backup is due by its time":  {restart(rolled("b", 3), snapshot("k1", 29*time.Minute)), open + "(b has not restarted yet)"},
		"no backup is scheduled": {restart(rolled("b", 3), func(o *Observation) {
			o.Settings.BackupEvery, o.Settings.ShipEvery, o.Ledger.Backup = 0, time.Second, cluster.Absent[cluster.Backup]()
		}), open + "(b has not restarted yet)"},
		"a backup is long overdue":       {restart(rolled("b", 3), snapshot("k1", 30*time.Minute)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"}, // none came while a roll waited
		"the newest is by a key of old":  {restart(rolled("b", 3), snapshot("k1", time.Minute), ledger(func(l *Ledger) { l.Untrusted = true })), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"one does not answer us":         {restart(probe("b", unfit)), open + "(b has not restarted yet)"},
		"a restart, of any version":      {restart(agreed(v35)), done},
		"there is room, and no limit":    {restart(size(0), peers("a", "b", "c", "d"), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{4 members}, AddLearner{d}"},
		"order, one does not answer us":  {order(probe("b", unfit)), "roll: the next version change is not safe yet (b is unhealthy)"},
		"order, another etcd is there":   {order(says("b", func(r *cluster.Report) { r.Etcd.MemberID = 0x99 })), "roll: the next version change is not safe yet (b is unhealthy)"},
		"order, no store, no backups":    {order(func(o *Observation) { o.Settings.HasStore, o.Ledger.Backup = false, cluster.Unknown[cluster.Backup]() }), "roll: starting the next version change (etcd 3.6.14): WriteRoll{entry 5: upgrade to 3.6.14 open}"},
		"order, without a store":         {order(func(o *Observation) { o.Settings.HasStore = false }), "roll: starting the next version change (etcd 3.6.14): WriteRoll{entry 5: upgrade to 3.6.14 open}"},
		"order, its backup has gone":     {order(ofBackup("k0"), newestBackup("")), "roll: taking a backup before the next version change (by b): TakeBackup{b}"},
		"up, run, of a downgrade before": {up(ordered(cluster.RollUpgrade, v37, v37), allRun(v37), agreed(v37), downTo(v36)), "roll: every member has restarted (roll 4): WriteRoll{entry 5: upgrade to 3.7.3 done}"},
		"down, run, agreed, not ended":   {lower(allRun(v36), agreed(v36), downTo(v36)), "roll: waiting for etcd to finish the downgrade (to 3.6.0)"},
		"down, run, not agreed on yet":   {lower(allRun(v36), agreed(v37), downTo(v36)), "roll: waiting for etcd to agree on the new cluster version (it is 3.7.0)"},
		"down, run, and not agreed on":   {lower(allRun(v36)), "roll: waiting for etcd to agree on the new cluster version (it is 3.7.0)"},
		"down, cancelled before a hop":   {house3(ordered(cluster.RollDowngrade, cluster.Version{}, v36), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"one is silent":                  {restart(silent("b")), open + "(b has not restarted yet)"},
		"one is unhealthy":               {restart(down0("b")), open + "(b has not restarted yet)"},
		"one says that it is unhealthy":  {restart(says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })), open + "(b has not restarted yet)"},
		"another etcd is there":          {restart(says("b", func(r *cluster.Report) { r.Etcd.MemberID = 0x99 })), open + "(b has not restarted yet)"},
		"one did not come up":            {restart(failedAt("b", 4)), "roll: ending the rolling restart or upgrade because a member failed to start (b: it ended): WriteRoll{entry 5: restart failed}"},
		"we did not":                     {restart(failedAt("a", 4)), "roll: ending the rolling restart or upgrade because a member failed to start (a: it ended): WriteRoll{entry 5: restart failed}"},
		"one did not, another time":      {restart(failedAt("b", 3)), done},
		"it rests while paused":          {restart(paused), "keep: maintenance is paused (ann: upgrade)"},
		"whether there is one is unread": {house3(unknownRoll), "wait: cannot read from the store whether a rolling restart or upgrade is running: membership changes are suspended"},
		"its cluster is over":            {restart(func(o *Observation) { r := o.Ledger.Roll.Value(); r.Epoch = 0; o.Ledger.Roll = cluster.Known(r) }), "roll: ending the rolling restart or upgrade because a new epoch has begun (of epoch 0): WriteRoll{entry 5: restart failed}"},
		"it is cancelled":                {restart(cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"too many voters may wait":       {restart(size(1)), done},
		"a lost one goes":                {restart(down0("c"), disowns("c", id("c"))), "keep: removing a voter whose disk is lost: RemoveMember{c}"},
		"a newcomer gets room":           {restart(size(4), peers("a", "b", "c", "d"), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{4 members}, AddLearner{d}"},
		"or a dead voter's place":        {restart(peers("a", "b", "c", "d"), asks("d"), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"}, // the roll waited for it, and it for the roll
		"and nobody's who lives":         {restart(peers("a", "b", "c", "d"), asks("d"), ending("c")), done},
		"a learner":                      {restart(func(o *Observation) { o.Members = cluster.Known(of(o.Members.Value(), learner("d"))) }), "keep: updating the member list in the store: WriteCheckpoint{4 members}"},
		"an order: a backup first":       {order(ofBackup("k1")), "roll: taking a backup before the next version change (by b): TakeBackup{b}"},
		"an order: none is there":        {order(func(o *Observation) { o.Ledger.Backup, o.Settings.BackupEvery = cluster.Absent[cluster.Backup](), 0 }), "roll: taking a backup before the next version change (by b): TakeBackup{b}"},
		"an order: it is being taken":    {order(ofBackup("k1"), func(o *Observation) { o.Ledger.BackupTried = o.Now.Add(-time.Second) }), "roll: waiting for a backup before the next version change (by b)"},
		"an order: which there are":      {order(unknownBackup), "roll: waiting for a backup before the next version change (the list of backups has not been read)"},
		"an order: it has been taken":    {order(ofBackup("k0")), "roll: starting the next version change (etcd 3.6.14): WriteRoll{entry 5: upgrade to 3.6.14 open}"},
		"an order: without a store":      {order(noStore), "roll: starting the next version change (etcd 3.6.14): WriteRoll{entry 5: upgrade to 3.6.14 open}"},
		"an order: one is unhealthy":     {order(ofBackup("k0"), says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })), "roll: the next version change is not safe yet (b is unhealthy)"},
		"an order: one is silent":        {order(ofBackup("k0"), silent("c")), "roll: the next version change is not safe yet (c is unhealthy: it does not report its etcd version)"},
		"an order: v2 content":           {order(ofBackup("k0"), says("c", func(r *cluster.Report) { r.V2 = "a key" })), "roll: the next version change is not safe yet (c has v2 store data, on which etcd 3.6 refuses to start: a key)"},
		"an order: all are there":        {order(ofBackup("k0"), allRun(v37)), "roll: every member has restarted (all run 3.7.3): WriteRoll{entry 5: upgrade done}"},
		"an order: it would go down":     {order(ofBackup("k0"), ordered(cluster.RollUpgrade, cluster.Version{}, v36), allRun(v37)), "roll: ending the version change because its direction is no longer the one requested (the members' versions have changed since it was requested): WriteRoll{entry 5: upgrade failed}"},
		"an order: it would go up":       {order(ordered(cluster.RollDowngrade, cluster.Version{}, v36), allRun(v35)), "roll: ending the version change because its direction is no longer the one requested (the members' versions have changed since it was requested): WriteRoll{entry 5: downgrade failed}"},
		"a hop: nobody runs it":          {up(), open + "(a has not restarted yet)"},
		"a hop: one runs another":        {up(run("a", v36), run("c", v36)), open + "(b has not restarted yet)"},
		"a hop: one is beyond it":        {up(run("a", v36), run("b", v37), run("c", v36)), "roll: starting the next version change (etcd 3.7.3): WriteRoll{entry 5: upgrade to 3.7.3 open}"},
		"a hop: started is not enough":   {up(rolled("b", 4), run("a", v36), run("c", v36)), open + "(b has not restarted yet)"},
		"a hop: etcd has not agreed":     {up(allRun(v36), agreed(v35)), "roll: waiting for etcd to agree on the new cluster version (it is 3.5.0)"},
		"a hop: the next":                {up(allRun(v36), agreed(v36)), "roll: starting the next version change (etcd 3.7.3): WriteRoll{entry 5: upgrade to 3.7.3 open}"},
		"a hop: etcd does not tell":      {up(allRun(v36)), "roll: starting the next version change (etcd 3.7.3): WriteRoll{entry 5: upgrade to 3.7.3 open}"},
		"a hop: the next wants a backup": {up(allRun(v36), agreed(v36), ofBackup("k1")), "roll: taking a backup before the next version change (by b): TakeBackup{b}"},
		"the last hop":                   {up(ordered(cluster.RollUpgrade, v37, v37), allRun(v37), agreed(v37)), "roll: every member has restarted (roll 4): WriteRoll{entry 5: upgrade to 3.7.3 done}"},
		"down: enabled first":            {lower(), "roll: asking etcd to convert its data to the older version's format (3.6.14): EnableDowngrade{3.6.14}"},
		"down: it is enabled":            {lower(downTo(v36)), open + "(a has not restarted yet)"},
		"down: another minor is":         {lower(downTo(v35)), "roll: asking etcd to convert its data to the older version's format (3.6.14): EnableDowngrade{3.6.14}"},
		"down: it is at the older one":   {lower(agreed(v36)), open + "(a has not restarted yet)"},
		"down: done":                     {lower(allRun(v36), agreed(v36)), "roll: every member has restarted (roll 4): WriteRoll{entry 5: downgrade to 3.6.14 done}"},
		"down: cancelled":                {lower(downTo(v36), cancelled), "roll: cancelling a downgrade that did not complete (to 3.6.0): CancelDowngrade{}"},
		"down: failed": {lower(downTo(v36), func(o *Observation) {
			r := o.Ledger.Roll.Value()
			r.State = cluster.RollFailed
			o.Ledger.Roll = cluster.Known(r)
		}), "roll: cancelling a downgrade that did not complete (to 3.6.0): CancelDowngrade{}"},
		"down: done, and etcd not yet": {lower(downTo(v36), func(o *Observation) {
			r := o.Ledger.Roll.Value()
			r.State = cluster.RollDone
			o.Ledger.Roll = cluster.Known(r)
		}), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled, and an older one leads": {older(),
			"roll: cancelling a downgrade that did not complete (to 3.5.33): CancelDowngrade{}"},
		"down: cancelled, an older one leads, and the newer is cut off":         {older(says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled, an older one leads, and it is cancelled just now":     {older(cancelledAgo(cancelAgain - 1)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled, an older one leads, and it was cancelled a while ago": {older(cancelledAgo(cancelAgain)), "roll: cancelling a downgrade that did not complete (to 3.5.33): CancelDowngrade{}"},
		"down: cancelled, and one has not heard":                                {lower(run("a", v36), says("b", func(r *cluster.Report) { r.Etcd.DowngradeTo = v36 }), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled, nothing enabled":                                      {lower(cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled before its hop, after one that was too":                {lower(ordered(cluster.RollDowngrade, cluster.Version{}, v35), downTo(v36), cancelled), "roll: cancelling a downgrade that did not complete (to 3.6.0): CancelDowngrade{}"},
		"down: cancelled before its hop, after one that went lower":             {lower(ordered(cluster.RollDowngrade, cluster.Version{}, v36), downTo(v35), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"down: cancelled, another's":                                            {lower(downTo(v35), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"up: cancelled beside one as far":                                       {up(ordered(cluster.RollUpgrade, v36, v36), downTo(v36), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"up: cancelled beside a downgrade":                                      {up(downTo(v36), cancelled), "keep: no membership change is needed (3 of 3 voters healthy)"},
	}
}

func down0(name string) opt { return down(name, 0) }

// beginning is our etcd, started for entry 4 as that version so long ago.
func beginning(ago time.Duration, opts ...opt) Observation {
	o := see(data(1), charter(1, "a", "b", "c"), ordered(cluster.RollUpgrade, v37, v37))
	o.Process.Rolled = Rolled{Number: 4, At: o.Now.Add(-ago), Runs: v37, Before: v36}
	for _, f := range opts {
		f(&o)
	}
	return o
}

func crashed(n int) opt { return func(o *Observation) { o.Process.Crashes = n } }

func rollBackRows() map[string]row {
	runs := func(o *Observation) {
		o.Process.Running = true
		o.Etcd = cluster.Known(cluster.EtcdState{Running: true, MemberID: id("a")})
	}
	of := func(change func(*Rolled)) opt { return func(o *Observation) { change(&o.Process.Rolled) } }
	large := of(func(r *Rolled) { r.Size = 4000 << 20 })
	const start = "start: starting etcd on the existing data: StartEtcd{resume}"
	const again = "start: starting etcd on the existing data: StartEtcd{resume 3.7.3}"
	const gaveUp = "roll: etcd failed to start after a planned restart: going back to the previous version and flags "
	return map[string]row{
		"it ends and ends":             {beginning(crashedLimit, crashed(2)), gaveUp + "(it exited 2 times; 3.6.14 ran before): GiveUpRoll{entry 4}"},
		"not for long enough":          {beginning(crashedLimit-1, crashed(2)), again},
		"it ends with new flags":       {beginning(time.Second, crashed(flagsEnd), of(func(r *Rolled) { r.Flags = true })), gaveUp + "(it exited 5 times; 3.6.14 ran before): GiveUpRoll{entry 4}"},
		"it ends often, for a second":  {beginning(time.Second, crashed(9)), again},
		"not often enough":             {beginning(time.Second, crashed(flagsEnd-1), of(func(r *Rolled) { r.Flags = true })), again},
		"once":                         {beginning(crashedLimit, crashed(1)), again},
		"it runs and is not well":      {beginning(upLimit, runs), gaveUp + "(it was not healthy within 2m0s; 3.6.14 ran before): StopEtcd{}, GiveUpRoll{entry 4}"},
		"a restart, likewise":          {beginning(upLimit, runs, of(func(r *Rolled) { r.Before = r.Runs })), gaveUp + "(it was not healthy within 2m0s; 3.7.3 ran before): GiveUpRoll{entry 4}"},
		"a restart with new flags":     {beginning(upLimit, runs, of(func(r *Rolled) { r.Before, r.Flags = r.Runs, true })), gaveUp + "(it was not healthy within 2m0s; 3.7.3 ran before): StopEtcd{}, GiveUpRoll{entry 4}"},
		"it reads a large database":    {beginning(upLimit+400*time.Second-1, runs, large), "wait: etcd is starting or has no leader"}, // it could never be upgraded
		"it has had time to read it":   {beginning(upLimit+400*time.Second, runs, large), gaveUp + "(it was not healthy within 8m40s; 3.6.14 ran before): StopEtcd{}, GiveUpRoll{entry 4}"},
		"it has ended over it":         {beginning(upLimit, large), gaveUp + "(it was not healthy within 2m0s; 3.6.14 ran before): GiveUpRoll{entry 4}"},
		"it may yet be well":           {beginning(upLimit-1, runs), "wait: etcd is starting or has no leader"},
		"while paused":                 {beginning(upLimit, runs, paused), gaveUp + "(it was not healthy within 2m0s; 3.6.14 ran before): StopEtcd{}, GiveUpRoll{entry 4}"},
		"it was well once":             {beginning(time.Hour, crashed(9), of(func(r *Rolled) { r.Up = true })), start},
		"no roll started it":           {beginning(time.Hour, crashed(9), of(func(r *Rolled) { *r = Rolled{Runs: v37} })), start},
		"a newcomer loads":             {beginning(time.Hour, runs, ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{}), of(func(r *Rolled) { r.Before = cluster.Version{} })), "wait: etcd is starting or has no leader"},
		"not ours":                     {beginning(time.Hour, runs, foreign), "wait: etcd is starting or has no leader"},
		"it is well":                   {beginning(time.Hour, following), "serve: voter: following the leader"},
		"the disk is unread":           {beginning(time.Hour, crashed(9), unread), "wait: waiting until the data directory can be read (permission denied)"},
		"the data is gone":             {beginning(time.Hour, crashed(9), func(o *Observation) { o.Disk.State = cluster.DiskElsewhere }), "wait: the etcd that quorate did not start is down, and its data is in another directory: start it, or set --etcd-data-dir"},
		"something else is refused":    {beginning(time.Hour, crashed(9), func(o *Observation) { o.Settings.Cluster = "other" }), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (the data directory says test, --cluster says other)"},
		"given up: what ran before":    {beginning(time.Hour, crashed(9), failedAt("a", 4)), "start: starting etcd on the existing data: StartEtcd{resume 3.6.14}"},
		"given up, and gone back":      {beginning(time.Hour, failedAt("a", 4), of(func(r *Rolled) { r.Runs = r.Before })), start},
		"given up another time":        {beginning(0, failedAt("a", 3)), start},
		"its turn":                     {beginning(0, of(func(r *Rolled) { *r = Rolled{Turn: 4, Runs: v36} })), "start: starting etcd on the existing data: StartEtcd{resume 3.7.3}"},
		"its turn in one that is over": {beginning(0, cancelled, of(func(r *Rolled) { *r = Rolled{Turn: 4, Runs: v36} })), start},
		"its turn in another":          {beginning(0, of(func(r *Rolled) { *r = Rolled{Turn: 3, Runs: v36} })), start},
		"out of turn":                  {beginning(0, of(func(r *Rolled) { *r = Rolled{Runs: v36} })), start},
	}
}

// wayBackBreaks is the judge's word on an etcd that goes back to what ran before.
func wayBackBreaks(o Observation) string {
	p := o.Process.Rolled
	if p.Number == 0 || p.Before.Zero() || p.Up || p.Failed != nil || o.Etcd.Value().Healthy || o.Now.Sub(p.At) < time.Minute {
		return "an etcd goes back that is up, or may yet be"
	}
	return ""
}

// rolling is three voters and a roll, that one may know otherwise, or have begun.
func rolling() space {
	mate := func(n string) axis {
		return axis{n, []opt{
			asIs, silent(n), staleAt(n, 0), staleAt(n, time.Hour), and(staleAt(n, time.Hour), yielding(n)), newCAAt(n, time.Hour), rolled(n, 4), failedAt(n, 4), follows(n, n, 5),
			says(n, func(r *cluster.Report) { r.Roll = nil }), says(n, func(r *cluster.Report) { r.Roll.Number = 5 }), says(n, func(r *cluster.Report) { r.Roll.Nonce = "x" }),
			says(n, func(r *cluster.Report) { r.Etcd.Healthy = false }), says(n, func(r *cluster.Report) { r.Restarting = true }),
		}}
	}
	led := func(leader string) opt {
		return func(o *Observation) {
			*o = ring(leader, ordered(cluster.RollUpgrade, v37, v37), stale(turnAfter), allRun(v36), offered)
		}
	}
	return space{name: "rolling", base: func() Observation { return ring("b") }, axes: []axis{
		{"leader", []opt{led("a"), led("b"), led("c")}},
		{"self", []opt{asIs, stale(0), yielding("a"), func(o *Observation) { o.Process.Stale = cluster.Stale{} }, failedAt("a", 4), rolled("a", 4), only(v36),
			func(o *Observation) {
				o.Process.Rolled = Rolled{Number: 4, At: o.Now.Add(-time.Hour), Runs: v37, Before: v36}
			}}},
		{"kind", []opt{asIs, ordered(cluster.RollRestart, cluster.Version{}, cluster.Version{}), ordered(cluster.RollDowngrade, v36, v36)}},
		mate("b"), mate("c"),
		{"name", []opt{asIs, func(o *Observation) { o.Self.Name = "d" }}},
		{"etcd", []opt{asIs, sick(0), sick(time.Hour), foreign, unknownEtcd}},
		{"members", []opt{asIs, unknownMembers}},
		{"lock", []opt{asIs, paused, unknownLock, unknownRoll}},
	}}
}
