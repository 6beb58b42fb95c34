package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// roomy is a house of a and b with room for the newcomer d.
func roomy(opts ...opt) Observation {
	return see(append([]opt{peers("a", "b", "d"), keeping(voters("a", "b")...), asks("d")}, opts...)...)
}

func wants(name string, j cluster.JoinStrategy) opt {
	return says(name, func(r *cluster.Report) { r.Joining, r.Join = true, j })
}

func TestAdmit(t *testing.T) { check(t, admitRows()) }

func admitRows() map[string]row {
	abcd := peers("a", "b", "c", "d")
	return map[string]row{
		"room":                                 {roomy(), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"a lone voter grows":                   {see(peers("a", "d"), keeping(voters("a")...), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{2 members}, AddLearner{d}"}, // etcd lets it; 1 to 3 never happened
		"no limit":                             {see(size(0), peers("a", "b", "d"), keeping(voters("a", "b")...), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"room by the source's size":            {roomy(auto(3)), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"the source of the size is down":       {roomy(auto(3), sourceDown), "keep: the discovery provider is failing: no node is added or treated as gone (2 of 2 voters healthy)"},
		"full by the source's size":            {roomy(auto(2)), "keep: no membership change is needed (2 of 2 voters healthy)"},
		"full":                                 {house3(abcd, asks("d")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"full, one departs":                    {house3(abcd, asks("d"), state("c", cluster.Terminating)), "keep: adding a node as a learner (d): WriteCheckpoint{4 members}, AddLearner{d}"},
		"full, one dead: replace":              {house3(abcd, asks("d"), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"full, one down, not long enough":      {house3(abcd, asks("d"), down("c", time.Second)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"full, one dead: add":                  {house3(abcd, wants("d", cluster.JoinAdd), down("c", time.Hour)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"full, one dead: prune":                {house3(abcd, wants("d", cluster.JoinPrune), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"room, one dead: prune":                {house5(peers("a", "b", "c", "d", "e", "f"), size(7), wants("f", cluster.JoinPrune), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (f for c): RemoveMember{c}"},
		"room, one dead: replace adds first":   {house5(peers("a", "b", "c", "d", "e", "f"), size(7), asks("f"), down("c", time.Hour)), "keep: adding a node as a learner (f): WriteCheckpoint{6 members}, AddLearner{f}"},
		"room, but etcd would refuse: replace": {house3(size(5), abcd, asks("d"), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"room, but etcd would refuse: add":     {house3(size(5), abcd, wants("d", cluster.JoinAdd), down("c", time.Hour)), "keep: a joining node waits for more healthy voters: etcd refuses to add a member until then (d)"},
		"replacing would risk the quorum":      {house5(peers("a", "b", "c", "d", "e", "f"), asks("f"), down("b", time.Hour), unwell("c", noEtcd), unwell("d", noEtcd), unwell("e", noEtcd)), "keep: cannot replace a dead voter: the remaining voters would have no quorum (b)"},
		"two ask: the older":                   {roomy(peers("a", "b", "d", "e"), asks("e"), says("d", func(r *cluster.Report) { r.Launched = noon }), says("e", func(r *cluster.Report) { r.Launched = noon.Add(-time.Hour) })), "keep: adding a node as a learner (e): WriteCheckpoint{3 members}, AddLearner{e}"},
		"two ask: by name":                     {roomy(peers("a", "b", "d", "e"), asks("e")), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"two ask, in the other order":          {see(peers("a", "b", "d", "e"), keeping(voters("a", "b")...), asks("e"), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"two ask: the emptier zone":            {roomy(peers("a", "b", "d", "e"), asks("e"), says("d", func(r *cluster.Report) { r.Zone = "z-b" })), "keep: adding a node as a learner (e): WriteCheckpoint{3 members}, AddLearner{e}"},
		"two ask: the leader's zone is full":   {roomy(peers("a", "b", "d", "e"), asks("e"), says("d", func(r *cluster.Report) { r.Zone = "z-a" }), func(o *Observation) { v := o.View.Value(); v.Peers[0].Zone = "z-a" }), "keep: adding a node as a learner (e): WriteCheckpoint{3 members}, AddLearner{e}"},
		"the list is unread":                   {roomy(ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), "keep: a joining node waits until the member list in the store can be read (d)"},
		"without a store":                      {roomy(noStore, ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"not in the source":                    {roomy(peers("a", "b")), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"not in a mere list: a guest":          {roomy(peers("a", "b"), listOnly), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"the source is down":                   {roomy(sourceDown), "keep: the discovery provider is failing: no node is added or treated as gone (2 of 2 voters healthy)"},
		"terminating":                          {roomy(state("d", cluster.Terminating)), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"under another name":                   {roomy(peers("a", "b", "x"), movedTo("x", "d")), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"it leaves":                            {roomy(says("d", func(r *cluster.Report) { r.Leaving = true })), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"its disk has no id":                   {roomy(says("d", func(r *cluster.Report) { r.Disk.ID = "" })), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"its disk holds data":                  {roomy(says("d", func(r *cluster.Report) { r.Disk.State = cluster.DiskData })), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"another cluster's":                    {roomy(says("d", func(r *cluster.Report) { r.Cluster = "x" }), afterGossip), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"it does not ask":                      {roomy(says("d", func(r *cluster.Report) { r.Joining = false })), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
		"an old entry at its address":          {house3(asks("c"), down("c", 0), asks("c")), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"a learner is on its way":              {see(keeping(of(voters("a", "b"), learner("e"))...), probe("e", lagging), asks("d"), peers("a", "b", "d", "e")), "keep: waiting for the learner to catch up (e)"},
	}
}

func TestAdmitVersions(t *testing.T) { check(t, admitVersionsRows()) }

// admitVersionsRows: an entry that no etcd answers for keeps the members from
// agreeing on the next version, and so its own etcd from starting: none is made.
func admitVersionsRows() map[string]row {
	runs := func(agreed, each string) opt {
		return func(o *Observation) {
			e := o.Etcd.Value()
			e.Healthy, e.Version, e.ClusterVersion = true, each, version(agreed)
			o.Etcd = cluster.Known(e)
			for i := range o.Reports {
				o.Reports[i].Etcd.Version = each
			}
		}
	}
	offers := func(name, text string) opt {
		return says(name, func(r *cluster.Report) { r.Offers = versions(text) })
	}
	elder := says("b", func(r *cluster.Report) { r.Elder = "old entries" })
	ours := func(o *Observation) { o.Process.Elder = "old entries" }
	const joins = "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"
	waits := func(why string) string {
		return "keep: cannot add a node: it has no etcd version that can join this cluster (d: " + why + ")"
	}
	lacks := func(runs, offers string) string {
		return "the cluster runs etcd " + runs + ", and --etcd provides " + offers + ": a joining node needs the cluster's minor version or the next; install etcd 3.5, and name it in --etcd"
	}
	yet := "keep: a joining node waits for the members to agree on a cluster version that its etcd supports (d: " + lacks("3.5.32", "3.7.3") + ")"
	older := says("b", func(r *cluster.Report) { r.Etcd.Version = "3.5.33" })
	abcd := peers("a", "b", "c", "d")
	down36 := func(o *Observation) {
		e := o.Etcd.Value()
		e.DowngradeTo = version("3.6.0")
		o.Etcd = cluster.Known(e)
	}
	return map[string]row{
		// The downgrade's turns waited for the dead one, and its successor for their end.
		"a downgrade, and one is dead":       {house3(runs("3.6.0", "3.6.14"), down36, abcd, asks("d"), offers("d", "3.6.14"), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"a downgrade, one of four is dead":   {see(size(5), peers("a", "b", "c", "e", "f"), keeping(voters("a", "b", "c", "e")...), runs("3.6.0", "3.6.14"), down36, down("e", time.Hour), asks("f"), offers("f", "3.6.14")), "keep: removing a dead voter so that a joining node can replace it (f for e): RemoveMember{e}"},
		"a downgrade, and it replaces none":  {house3(runs("3.6.0", "3.6.14"), down36, abcd, wants("d", cluster.JoinAdd), offers("d", "3.6.14"), down("c", time.Hour)), waits("etcd accepts no new member during its downgrade to 3.6.0")},
		"a downgrade, and a spare":           {house3(runs("3.6.0", "3.7.3"), down36, abcd, asks("d"), offers("d", "3.6.14")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"a downgrade, and none could join":   {house3(runs("3.6.0", "3.6.14"), down36, abcd, asks("d"), offers("d", "3.4.23"), down("c", time.Hour)), waits("etcd accepts no new member during its downgrade to 3.6.0")},
		"the next minor":                     {roomy(runs("3.6.0", "3.6.14"), offers("d", "3.7.3")), joins},
		"the members have not agreed yet":    {roomy(runs("3.5.0", "3.6.14"), offers("d", "3.7.3")), yet},
		"two minors above":                   {roomy(runs("3.5.0", "3.5.33"), offers("d", "3.7.3")), waits(lacks("3.5.33", "3.7.3"))},
		"two minors above one of them":       {roomy(runs("3.5.0", "3.6.14"), older, offers("d", "3.7.3")), waits(lacks("3.5.33", "3.7.3"))},
		"two minors above us":                {roomy(runs("", "3.5.33"), says("b", func(r *cluster.Report) { r.Etcd.Version = "3.6.14" }), offers("d", "3.7.3")), waits(lacks("3.5.33", "3.7.3"))},
		"another newcomer may":               {roomy(runs("3.5.0", "3.6.14"), peers("a", "b", "d", "e"), offers("d", "3.7.3"), asks("e"), offers("e", "3.6.14")), "keep: adding a node as a learner (e): WriteCheckpoint{3 members}, AddLearner{e}"},
		"another newcomer may soon":          {roomy(runs("3.5.0", "3.6.14"), peers("a", "b", "d", "e"), offers("d", "3.5.33"), asks("e"), offers("e", "3.7.3")), "keep: adding a node as a learner (d): WriteCheckpoint{3 members}, AddLearner{d}"},
		"it does not say what it has":        {roomy(runs("3.5.0", "3.6.14")), joins},
		"a downgrade is enabled":             {roomy(runs("3.6.0", "3.7.3"), offers("d", "3.6.14"), down36), waits("etcd accepts no new member during its downgrade to 3.6.0")},
		"etcd would panic over a log":        {roomy(runs("3.6.0", "3.6.14"), offers("d", "3.7.3"), elder), waits("etcd 3.7.3 would panic: b: old entries")},
		"etcd would panic over our log":      {roomy(runs("3.6.0", "3.6.14"), offers("d", "3.7.3"), ours), waits("etcd 3.7.3 would panic: a: old entries")},
		"full: a spare, whatever it has":     {house3(abcd, asks("d"), runs("3.5.0", "3.5.33"), offers("d", "3.7.3")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"full: a spare, whatever is agreed":  {house3(abcd, asks("d"), runs("3.5.0", "3.6.14"), offers("d", "3.7.3")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"full, one departs":                  {house3(abcd, asks("d"), runs("3.5.0", "3.6.14"), offers("d", "3.7.3"), state("c", cluster.Terminating)), "keep: a departing voter stays until its replacement votes, within the limit set by --surge-wait (c)"},
		"full, one dead: who can never join": {house3(abcd, asks("d"), runs("3.5.0", "3.5.33"), offers("d", "3.7.3"), down("c", time.Hour)), waits(lacks("3.5.33", "3.7.3"))},
		// The dead one is what keeps them from agreeing.
		"full, one dead: who can once it is gone": {house3(abcd, asks("d"), runs("3.5.0", "3.6.14"), offers("d", "3.7.3"), down("c", time.Hour)), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
	}
}

func TestLearner(t *testing.T) { check(t, learnerRows()) }

func learnerRows() map[string]row {
	house := func(l cluster.Member, opts ...opt) Observation {
		return see(append([]opt{peers("a", "b", "d"), keeping(of(voters("a", "b"), l)...)}, opts...)...)
	}
	stale := func(o *Observation, p *Probe) { p.ProgressAt = o.Now.Add(-2 * time.Minute); p.State.Applied = 1 }
	runs := says("d", func(r *cluster.Report) { r.Etcd.Running = true })
	loads := says("d", func(r *cluster.Report) { r.Care.Catching.Whole = true })
	never := func(o *Observation, p *Probe) {
		*p = Probe{FirstSeen: o.Now.Add(-2 * time.Minute)}
	}
	justAdded := func(o *Observation, p *Probe) { *p = Probe{FirstSeen: o.Now} }
	invite := func(o *Observation) { o.Invitations = map[cluster.MemberID]string{id("d"): "disk-d"} }
	return map[string]row{
		"caught up":                             {house(learner("d")), "keep: promoting the learner, which has caught up: PromoteLearner{d}"},
		"caught up, its machine terminates":     {house(learner("d"), state("d", cluster.Terminating)), "keep: removing a learner whose machine is leaving the group: RemoveMember{d}"},
		"caught up, its machine is gone":        {house(learner("d"), peers("a", "b")), "keep: removing a learner whose machine is leaving the group: RemoveMember{d}"},
		"caught up, the source is not believed": {house(learner("d"), peers()), "keep: promoting the learner, which has caught up: PromoteLearner{d}"},
		"on its way":                            {house(learner("d"), probe("d", lagging)), "keep: waiting for the learner to catch up (d)"},
		"nearly there":                          {house(learner("d"), probe("d", func(_ *Observation, p *Probe) { p.State.Applied = 890 })), "keep: promoting the learner, which has caught up: PromoteLearner{d}"},
		"not quite there":                       {house(learner("d"), probe("d", func(_ *Observation, p *Probe) { p.State.Applied = 889 })), "keep: waiting for the learner to catch up (d)"},
		"has applied nothing":                   {house(learner("d"), probe("d", behind)), "keep: waiting for the learner to catch up (d)"},
		"stalled":                               {house(learner("d"), probe("d", stale), silent("d")), "keep: removing a learner that has stopped catching up: RemoveMember{d}"},
		"stalled, though its etcd runs":         {house(learner("d"), probe("d", stale), runs), "keep: removing a learner that has stopped catching up: RemoveMember{d}"},
		"loading a large database":              {house(learner("d"), probe("d", stale), runs, loads), "keep: waiting for the learner to catch up (d)"},
		"loaded one once, and its etcd is down": {house(learner("d"), probe("d", stale), loads, says("d", func(r *cluster.Report) { r.Etcd.Running = false })), "keep: removing a learner that has stopped catching up: RemoveMember{d}"},
		"loading for ever":                      {house(learner("d"), runs, loads, probe("d", func(o *Observation, p *Probe) { stale(o, p); p.ProgressAt = o.Now.Add(-time.Hour) })), "keep: removing a learner that has stopped catching up: RemoveMember{d}"},
		"never started, just added":             {house(unstarted(learner("d")), probe("d", justAdded), invite), "keep: waiting for the learner to catch up (http://d:2380)"},
		"never started":                         {house(unstarted(learner("d")), probe("d", never), invite), "keep: removing a learner that has stopped catching up: RemoveMember{http://d:2380}"},
		"never started, a new keeper":           {house(unstarted(learner("d")), probe("d", never)), "keep: removing a learner that has stopped catching up: RemoveMember{http://d:2380}"}, // it outlived its inviter
		"never started, prepared":               {house(unstarted(learner("d")), probe("d", never), strategy(cluster.JoinPrepared)), "keep: waiting for the learner to catch up (http://d:2380)"},
		"prepared, invited all the same":        {house(unstarted(learner("d")), probe("d", never), strategy(cluster.JoinPrepared), invite), "keep: removing a learner that has stopped catching up: RemoveMember{http://d:2380}"},
		"prepared, started, stalled":            {house(learner("d"), probe("d", stale), silent("d"), strategy(cluster.JoinPrepared)), "keep: removing a learner that has stopped catching up: RemoveMember{d}"},
		"its disk is lost":                      {house(learner("d"), probe("d", never), silent("d"), disowns("d", id("d"))), "keep: removing a learner whose disk is lost: RemoveMember{d}"},
		"it leaves":                             {house(learner("d"), says("d", func(r *cluster.Report) { r.Leaving = true })), "keep: removing a learner that asked to leave: RemoveMember{d}"},
		"its machine is gone":                   {house(learner("d"), peers("a", "b"), down("d", 0)), "keep: removing a learner whose machine is gone: RemoveMember{d}"},
		"its machine is gone, just invited":     {house(unstarted(learner("d")), peers("a", "b"), probe("d", justAdded), invite), "keep: removing a learner whose machine is gone: RemoveMember{http://d:2380}"},
		"unstarted, gone, just added by hand":   {house(unstarted(learner("d")), peers("a", "b"), probe("d", justAdded)), "keep: waiting for the learner to catch up (http://d:2380)"},
		"on its way, a voter is down":           {house(learner("d"), probe("d", lagging), down("b", 0)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (1 of 2 voters healthy)"},
		"on its way, a terminating leader":      {house(learner("d"), probe("d", lagging), state("a", cluster.Terminating)), "keep: transferring leadership before the leader is removed: TransferLeadership{b}"}, // the lead was kept until the learner was done
	}
}

func TestBackUp(t *testing.T) { check(t, backUpRows()) }

func backUpRows() map[string]row {
	const takes, rests = "keep: taking a scheduled full backup (by b): TakeBackup{b}", "keep: no membership change is needed (3 of 3 voters healthy)"
	unscheduled := func(o *Observation) { o.Settings.BackupEvery, o.Settings.ShipEvery = 0, cluster.ShipEvery }
	none := ledger(func(l *Ledger) { l.Backup = cluster.Absent[cluster.Backup]() })
	tried := func(ago time.Duration) opt { return ledger(func(l *Ledger) { l.BackupTried = noon.Add(-ago) }) }
	return map[string]row{
		"unscheduled, the log needs a first": {house3(unscheduled, none), takes},
		"unscheduled, tried just now":        {house3(unscheduled, none, tried(29*time.Second)), rests},
		"unscheduled, tried before":          {house3(unscheduled, none, tried(30*time.Second)), takes},
		"unscheduled, an old one will do":    {house3(unscheduled, snapshot("k", 1000*time.Hour)), rests},
		"unscheduled, and no log":            {house3(unscheduled, none, func(o *Observation) { o.Settings.ShipEvery = 0 }), rests},
		"none yet":                           {house3(ledger(func(l *Ledger) { l.Backup = cluster.Absent[cluster.Backup]() })), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"due":                                {house3(snapshot("k", 15*time.Minute)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"not due":                            {house3(snapshot("k", 14*time.Minute)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the raft log waits for one":         {house3(snapshot("k", time.Minute), func(o *Observation) { o.Ledger.FullWanted = true }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"and one was tried just now":         {house3(snapshot("k", time.Minute), func(o *Observation) { o.Ledger.FullWanted, o.Ledger.BackupTried = true, o.Now.Add(-29*time.Second) }), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"and one was tried before":           {house3(snapshot("k", time.Minute), func(o *Observation) { o.Ledger.FullWanted, o.Ledger.BackupTried = true, o.Now.Add(-31*time.Second) }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"of a minor that has been left":      {house3(takenBy("3.7.3"), allRun(v36)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"}, // etcd 3.6 refuses it, and the log goes on from it
		"of one that a member still runs":    {house3(takenBy("3.7.3"), allRun(v36), says("c", func(r *cluster.Report) { r.Etcd.Version = "3.7.3" })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"likewise, a minute after a failure": {house3(takenBy("3.7.3"), allRun(v36), tried(time.Minute)), takes},
		"of an older minor":                  {house3(takenBy("3.6.14"), allRun(v37)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"}, // who restores may not have etcd 3.6 for the log behind it
		"of an older one that a member runs": {house3(takenBy("3.6.14"), allRun(v37), says("c", func(r *cluster.Report) { r.Etcd.Version = "3.6.14" })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"of an older one that we run":        {house3(takenBy("3.6.14"), allRun(v37), run("a", v36)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"by a key that has been replaced":    {house3(snapshot("k", time.Minute), ledger(func(l *Ledger) { l.Untrusted = true })), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"of an older epoch":                  {house3(func(o *Observation) { o.Ledger.Backup = cluster.Known(cluster.Backup{Key: "k", At: o.Now}) }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"dated in the future":                {house3(snapshot("k", -time.Hour)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"tried a moment ago":                 {house3(snapshot("k", time.Hour), func(o *Observation) { o.Ledger.BackupTried = o.Now.Add(-time.Second) }), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"tried a while ago":                  {house3(snapshot("k", time.Hour), func(o *Observation) { o.Ledger.BackupTried = o.Now.Add(-2 * time.Minute) }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"tried a minute ago":                 {house3(snapshot("k", time.Hour), func(o *Observation) { o.Ledger.BackupTried = o.Now.Add(-time.Minute) }), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"tried in the future":                {house3(snapshot("k", time.Hour), func(o *Observation) { o.Ledger.BackupTried = o.Now.Add(time.Hour) }), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"backups unread":                     {house3(ledger(func(l *Ledger) { l.Backup = cluster.Unknown[cluster.Backup]() })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"not ready":                          {house3(snapshot("k", time.Hour), ledger(func(l *Ledger) { l.Ready = cluster.Unknown[cluster.ReadyMark]() })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"none wanted":                        {house3(snapshot("k", time.Hour), func(o *Observation) { o.Settings.BackupEvery = 0 }), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"no store":                           {house3(noStore, snapshot("k", time.Hour)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"by a follower that is well":         {house3(snapshot("k", time.Hour), down("b", 0)), "keep: taking a scheduled full backup (by c): TakeBackup{c}"},
		"by a follower whose agent answers":  {house3(snapshot("k", time.Hour), silent("b")), "keep: taking a scheduled full backup (by c): TakeBackup{c}"},
		"by one that reads well":             {house3(snapshot("k", time.Hour), says("b", func(r *cluster.Report) { r.Etcd.Healthy = false })), "keep: taking a scheduled full backup (by c): TakeBackup{c}"},
		"by one that stays":                  {house3(snapshot("k", time.Hour), state("b", cluster.Terminating)), "keep: taking a scheduled full backup (by c): TakeBackup{c}"},
		"by the leader at last":              {house3(snapshot("k", time.Hour), silent("b"), silent("c")), "keep: taking a scheduled full backup (by a): TakeBackup{a}"},
		"while a newcomer cannot come in":    {house3(size(5), peers("a", "b", "c", "d"), wants("d", cluster.JoinAdd), down("c", time.Hour), snapshot("k", time.Hour)), "keep: taking a scheduled full backup (by b): TakeBackup{b}"}, // it hid the backups
	}
}

// backupByRows are who takes a backup that somebody has asked for.
func backupByRows() map[string]row {
	failed := func(names ...string) opt { return ledger(func(l *Ledger) { l.BackupFailed = names }) }
	return map[string]row{
		"a follower":                         {house3(), "b"},
		"not who failed last":                {house3(failed("b")), "c"}, // it was asked again for ever
		"the leader, if the others failed":   {house3(failed("c", "b")), "a"},
		"who failed first, if all have":      {house3(failed("c", "a", "b")), "c"},
		"not one whose keys differ":          {house3(hashes(0, "aba", "aba")), "c"},
		"not the leader whose keys differ":   {house3(hashes(0, "baa", "baa"), silent("b"), state("c", cluster.Terminating)), "c"},
		"the leader before one that goes":    {house3(silent("b"), state("c", cluster.Terminating)), "a"},
		"the leader, if nobody else answers": {house3(hashes(0, "baa", "baa"), silent("b"), silent("c")), "a"},
	}
}

func TestBackupBy(t *testing.T) { checkAs(t, backupByRows(), BackupBy) }

// takenBy is a fresh snapshot of an etcd of that version.
func takenBy(version string) opt {
	return func(o *Observation) {
		o.Ledger.Backup = cluster.Known(cluster.Backup{Key: "k", Epoch: o.epoch(), At: o.Now, Etcd: version})
	}
}
