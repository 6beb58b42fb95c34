package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// house3 is a the keeper of a, b and c, all well.
func house3(opts ...opt) Observation {
	return see(append([]opt{keeping(voters("a", "b", "c")...)}, opts...)...)
}

func house5(opts ...opt) Observation {
	return see(append([]opt{size(5), peers("a", "b", "c", "d", "e"), keeping(voters("a", "b", "c", "d", "e")...)}, opts...)...)
}

func of(members []cluster.Member, more ...cluster.Member) []cluster.Member {
	return append(append([]cluster.Member{}, members...), more...)
}

func bareLedger(o *Observation) { o.Ledger = see().Ledger }

// backedUp is that the store holds a backup of our etcd's cluster, or of another.
func backedUp(ours bool) opt {
	return func(o *Observation) {
		b := cluster.Backup{Key: "k", Epoch: 1, ClusterID: 99}
		if ours {
			b.ClusterID = o.Etcd.Value().ClusterID
		}
		o.Ledger.Backup = cluster.Known(b)
	}
}

// rewritten is a ledger that has been given its first charter back, and no later one.
func rewritten(o *Observation) {
	o.Ledger.Charter = cluster.Known(cluster.Charter{Cluster: "test", Epoch: 1, Seed: cluster.Seed{Kind: cluster.SeedLost}, Nonce: "first"})
}

func TestDeclare(t *testing.T) { check(t, declareRows()) }

func declareRows() map[string]row {
	return map[string]row{
		"all is well":                             {house3(), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"not yet ready":                           {house3(ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "keep: a majority of the initial members are healthy voters: marking the epoch ready: WriteReadyMark{1}"},
		"not ready with one of three founders":    {see(keeping(voters("a")...), ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "keep: there are fewer voters than the cluster size, and no node is waiting to join (1 of 1 voters healthy)"},
		"not ready, and nobody says how many":     {see(size(0), keeping(voters("a")...), ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "keep: no membership change is needed (1 of 1 voters healthy)"},
		"ready with one, and no more are wanted":  {see(size(1), keeping(voters("a")...), ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "keep: a majority of the initial members are healthy voters: marking the epoch ready: WriteReadyMark{1}"}, // simulated schedule 26964: adopted, and shrunk before it was ready
		"ready when a majority of founders is":    {see(keeping(voters("a", "b")...), ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), "keep: a majority of the initial members are healthy voters: marking the epoch ready: WriteReadyMark{1}"},
		"not ready alone":                         {house3(ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() }), down("b", 0), down("c", 0)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (1 of 3 voters healthy)"},
		"the source cannot be read":               {house3(func(o *Observation) { o.View = cluster.Unknown[cluster.View]() }), "keep: the discovery provider is failing: no node is added or treated as gone (3 of 3 voters healthy)"},
		"ready mark unread":                       {house3(ledger(func(l *Ledger) { l.Ready = cluster.Unknown[cluster.ReadyMark]() })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the list is old":                         {house3(checkpoint(voters("a", "b")...)), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the list has another address":            {house3(checkpoint(of(voters("a", "b"), cluster.Member{ID: id("c"), Name: "c", PeerURLs: []string{at("x")}})...)), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the list has another name":               {house3(checkpoint(of(voters("a", "b"), unstarted(voter("c")))...)), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the list differs only in a name":         {house3(checkpoint(voters("a", "b", "c")...), ledger(func(l *Ledger) { l.Checkpoint.Value().Members[2].Name = "x" })), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the list has another role":               {house3(checkpoint(of(voters("a", "b"), learner("c"))...)), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the list is of another order":            {house3(checkpoint(voters("c", "b", "a")...)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"no list yet":                             {house3(ledger(func(l *Ledger) { l.Checkpoint = cluster.Absent[cluster.Checkpoint]() })), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"the ledger is lost":                      {house3(ledger(func(l *Ledger) { *l = see().Ledger })), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{1 empty a+b+c}"},
		"the ledger is lost, in epoch 2":          {house3(data(2), ledger(func(l *Ledger) { *l = see().Ledger })), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{2 empty a+b+c}"}, // a new store was refused for ever
		"it is lost, and old revisions are there": {house3(data(2), rewritten, keepsAnHour, was(5, time.Hour)), "keep: compacting old revisions (up to 5): Compact{5}"},                                                                        // a rewriting that fails, for ever, keeps no database growing
		"it is lost, and nothing can be freed":    {house3(data(2), rewritten, noSpace("b"), db("a", 100, 90), db("b", 100, 90), db("c", 999, 990), freed(0, "c")), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{2 empty a+b+c}"},
		"likewise, while paused":                  {house3(data(2), rewritten, keepsAnHour, was(5, time.Hour), paused), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{2 empty a+b+c}"},
		"likewise, and no two keys agree":         {house3(data(2), rewritten, keepsAnHour, was(5, time.Hour), hashes(time.Second, "abc", "abc")), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{2 empty a+b+c}"},
		"only the newest is lost":                 {house3(data(3), charter(2, "a", "b", "c")), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{3 empty a+b+c}"}, // a store that went back: it was refused
		"it is being written again":               {house3(data(2), rewritten), "keep: the ledger has lost the current bootstrap record: rewriting it from the local copy: RewriteCharter{2 empty a+b+c}"},
		"it is, and our data has no stamp":        {house3(unstamped, rewritten), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (current epoch 1, the local data is from epoch 0)"},
		"one as new as our data was lost":         {house3(rewritten), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (the data is of epoch 1 of cluster e1 with token test-1-t, but the ledger holds epoch 1 of cluster first with token )"},
		"the ledger is unread, and no stamp":      {house3(unstamped, storeDown), "wait: cannot read from the store whether maintenance is paused: membership changes are suspended"},
		"the ledger is unread":                    {house3(storeDown), "wait: cannot read from the store whether maintenance is paused: membership changes are suspended"},
		"a cluster without a charter":             {house3(unstamped, ledger(func(l *Ledger) { *l = see().Ledger })), "adopt: adopting a running cluster that has no bootstrap record: WriteCharter{1 adopted a+b+c}"}, // adoption
		"likewise, before the others have agents": {house3(unstamped, bareLedger, local(voters("a", "b", "c")...), func(o *Observation) { o.Reports, o.Strangers = nil, []string{at("b"), at("c")} }), "adopt: adopting a running cluster that has no bootstrap record: WriteCharter{1 adopted a+b+c}"},
		"likewise, beside its own backups":        {house3(unstamped, bareLedger, backedUp(true)), "adopt: adopting a running cluster that has no bootstrap record: WriteCharter{1 adopted a+b+c}"},
		"likewise, beside another's backups":      {house3(unstamped, bareLedger, backedUp(false)), "refuse: the store has another cluster's backups: use a different --cluster or --store (k)"}, // their logs were mixed
		"likewise, and the backups are unread":    {house3(unstamped, bareLedger, unknownBackup), "wait: checking the store for backups before adopting the running cluster"},
		"likewise, and there is no store":         {house3(unstamped, bareLedger, unknownBackup, noStore), "adopt: adopting a running cluster that has no bootstrap record: WriteCharter{1 adopted a+b+c}"},
		"paused, but not yet declared":            {house3(paused, checkpoint()), "keep: updating the member list in the store: WriteCheckpoint{3 members}"},
		"paused":                                  {house3(paused, peers("a", "b"), down("c", time.Hour)), "keep: maintenance is paused (ann: upgrade)"},
		"paused, and a snapshot is due":           {house3(paused, snapshot("k", 5*time.Hour)), "keep: maintenance is paused (ann: upgrade)"},
		"paused, and the log needs a snapshot":    {house3(paused, logNeedsSnapshot), "keep: taking a scheduled full backup (by b): TakeBackup{b}"},
		"paused, and the history has diverged":    {house3(paused, ledger(func(l *Ledger) { l.Diverged = true })), "keep: the cluster's history differs from the stored one: taking a full snapshot: TakeBackup{a}"},
		"paused, with a CORRUPT alarm":            {house3(paused, logNeedsSnapshot, alarmed(2)), "keep: maintenance is paused (ann: upgrade)"},
		"a lock that has expired":                 {house3(paused, func(o *Observation) { o.Now = o.Now.Add(2 * time.Hour) }, snapshot("k", 0)), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the lock is unread":                      {house3(peers("a", "b"), down("c", time.Hour), ledger(func(l *Ledger) { l.Lock = cluster.Unknown[cluster.Lock]() })), "wait: cannot read from the store whether maintenance is paused: membership changes are suspended"},
		"not of the charter in force":             {house3(refounded), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (the data is of epoch 1 of cluster e1 with token test-1-t, but the ledger holds epoch 1 of cluster x with token test-1-t)"},
		"foreign, and a charter of another":       {house3(elsewhere, foreign), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (current epoch 1, the local data is from epoch 0)"},
		"a word that was wrong":                   {house3(word(time.Hour, "b", "c")), "keep: the cluster has quorum, so the operator's recovery authorization has expired ([b c]): LapseVerdict{by op}"},
		"a word of a minute":                      {house3(word(time.Minute, "b")), "keep: the cluster has quorum, so the operator's recovery authorization has expired ([b]): LapseVerdict{by op}"},
		"a word of a moment ago":                  {house3(word(time.Minute-1, "b")), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"a word, by a clock that is ahead":        {house3(word(-time.Hour, "b")), "keep: the cluster has quorum, so the operator's recovery authorization has expired ([b]): LapseVerdict{by op}"},
		"a word, paused":                          {house3(word(time.Hour, "b"), paused), "keep: the cluster has quorum, so the operator's recovery authorization has expired ([b]): LapseVerdict{by op}"},
		"a word that has lapsed":                  {house3(lapsed), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the stamp is another cluster's":          {house3(disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (the data directory says x, --cluster says test)"},
		"another cluster answers":                 {house3(says("b", func(r *cluster.Report) { r.Keeper, r.Members, r.Etcd.ClusterID = true, voters("b"), 9 })), "refuse: two different clusters are responding: stop one of them"},
		"another keeper of our cluster":           {house3(says("b", func(r *cluster.Report) { r.Keeper, r.Members = true, voters("a", "b", "c") })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"two other clusters answer":               {house3(says("b", func(r *cluster.Report) { r.Keeper, r.Members, r.Etcd.ClusterID = true, voters("b"), 9 }), says("c", func(r *cluster.Report) { r.Keeper, r.Members = true, voters("b") })), "refuse: two different clusters are responding: stop one of them"},
	}
}

func TestRemove(t *testing.T) { check(t, removeRows()) }

func removeRows() map[string]row {
	return map[string]row{
		"gone and down":                           {house3(peers("a", "b"), down("c", 0)), "keep: removing a voter whose machine is gone: RemoveMember{c}"},
		"terminated and down":                     {house3(state("c", cluster.Terminated), down("c", 0)), "keep: removing a voter whose machine is gone: RemoveMember{c}"},
		"terminating and down":                    {house3(state("c", cluster.Terminating), down("c", 0)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"down for long, in the source":            {house3(down("c", time.Hour)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"}, // time alone proves nothing
		"down, the source is down":                {house3(sourceDown, down("c", time.Hour)), "keep: the discovery provider is failing: no node is added or treated as gone (2 of 3 voters healthy)"},
		"down, missing from a mere list":          {house3(peers("a", "b"), listOnly, down("c", time.Hour)), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"the source has lost two of three":        {house3(peers("a"), down("b", 0), down("c", 0)), "keep: discovery dropped more than a minority of the voters at once: none is treated as gone (1 of 3 voters healthy)"},
		"the source has lost all":                 {house3(peers()), "keep: discovery dropped more than a minority of the voters at once: none is treated as gone (3 of 3 voters healthy)"},
		"gone, but well: nobody waits":            {house3(peers("a", "b")), "keep: removing a voter that discovery no longer lists; no node is waiting to replace it: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{c}"},
		"gone, but well: one waits":               {house3(peers("a", "b", "d"), asks("d")), "keep: adding a node as a learner (d): WriteCheckpoint{4 members}, AddLearner{d}"},                     // adds before it removes
		"terminating, but well":                   {house3(state("c", cluster.Terminating)), "keep: a departing voter stays until its replacement votes, within the limit set by --surge-wait (c)"}, // adds before it removes
		"terminating, its replacement votes":      {see(peers("a", "b", "c", "d"), state("c", cluster.Terminating), keeping(voters("a", "b", "c", "d")...)), "keep: removing a departing voter that is no longer needed: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{c}"},
		"gone, but well: its replacement votes":   {see(peers("a", "b", "c", "e"), keeping(voters("a", "b", "c", "d")...), asks("e")), "keep: removing a departing voter that is no longer needed: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{d}"},
		"its disk is lost":                        {house3(disowns("c", id("c")), down("c", 0), disowns("c", id("c"))), "keep: removing a voter whose disk is lost: RemoveMember{c}"},
		"it answers: an old report is wrong":      {house3(disowns("b", id("c"))), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"another answers at its address":          {house3(disowns("c", id("c")), probe("c", func(_ *Observation, p *Probe) { p.State.MemberID = 77 })), "keep: removing a voter whose disk is lost: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{c}"},
		"it leaves":                               {house3(says("c", func(r *cluster.Report) { r.Leaving = true })), "keep: removing a voter that asked to leave: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{c}"},
		"it leaves, with its etcd down":           {house3(probe("c", func(_ *Observation, p *Probe) { p.Healthy = false }), says("c", func(r *cluster.Report) { r.Leaving, r.Etcd = true, cluster.EtcdState{} })), "keep: removing a voter that asked to leave: RemoveMember{c}"},
		"it leaves, a learner is on its way":      {see(peers("a", "b", "c", "d"), keeping(of(voters("a", "b", "c"), learner("d"))...), probe("d", lagging), says("c", func(r *cluster.Report) { r.Leaving = true })), "keep: waiting for the learner to catch up (d)"},
		"the leader leaves":                       {house3(leaving), "keep: transferring leadership before the leader is removed: TransferLeadership{b}"},
		"the leader leaves, nobody else is well":  {house3(leaving, down("b", 0), down("c", 0)), "keep: a voter must be removed, but the remaining voters would have no quorum (a)"},
		"the leader's machine terminates":         {house3(state("a", cluster.Terminating)), "keep: transferring leadership before the leader is removed: TransferLeadership{b}"},
		"the leader's machine is gone":            {house3(peers("b", "c")), "keep: transferring leadership before the leader is removed: TransferLeadership{b}"},
		"the lead goes to the most caught-up":     {house3(leaving, probe("b", func(_ *Observation, p *Probe) { p.State.Applied = 10 })), "keep: transferring leadership before the leader is removed: TransferLeadership{c}"},
		"the lead goes to one that stays":         {house3(leaving, state("b", cluster.Terminating)), "keep: transferring leadership before the leader is removed: TransferLeadership{c}"},
		"two of five gone":                        {house5(peers("a", "b", "c"), down("d", 0), down("e", 0)), "keep: removing a voter whose machine is gone: RemoveMember{d}"},
		"three of five gone at once":              {house5(peers("a", "b"), down("c", 0), down("d", 0), down("e", 0)), "keep: discovery dropped more than a minority of the voters at once: none is treated as gone (2 of 5 voters healthy)"},
		"a leaving one blocks, a dead one goes":   {house3(says("b", func(r *cluster.Report) { r.Leaving = true }), peers("a", "b"), down("c", 0)), "keep: removing a voter whose machine is gone: RemoveMember{c}"}, // it hid the dead one for ever
		"a leaving one, one down":                 {house3(says("b", func(r *cluster.Report) { r.Leaving = true }), down("c", 0)), "keep: a voter must be removed, but the remaining voters would have no quorum (b)"},
		"a lone voter leaves":                     {see(size(1), peers("a"), keeping(voters("a")...), leaving), "keep: a voter must be removed, but the remaining voters would have no quorum (a)"},
		"a leaving one, and a terminating leader": {house3(says("b", func(r *cluster.Report) { r.Leaving = true }), state("a", cluster.Terminating)), "keep: transferring leadership before the leader is removed: TransferLeadership{c}"},
		"an unstarted voter, gone":                {see(keeping(of(voters("a", "b"), unstarted(voter("c")))...), peers("a", "b"), probe("c", func(_ *Observation, p *Probe) { p.Healthy = false })), "keep: removing a voter whose machine is gone: RemoveMember{http://c:2380}"}, // phantom voters
		"an unstarted voter, gone, just added":    {see(keeping(of(voters("a", "b"), unstarted(voter("c")))...), peers("a", "b"), probe("c", func(o *Observation, p *Probe) { p.Healthy, p.FirstSeen = false, o.Now })), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"an unstarted voter of a living machine":  {see(keeping(of(voters("a", "b"), unstarted(voter("c")))...), probe("c", func(_ *Observation, p *Probe) { p.Healthy = false })), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"gone, but moved with its data":           {house3(peers("a", "b", "c"), movedTo("c", "y"), silent("c"), holds("c", 1, 5, 100), says("c", func(r *cluster.Report) { r.PeerURL = at("y") }), probe("c", func(_ *Observation, p *Probe) { p.Healthy = false })), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"moved, with its data, says so":           {house3(movedTo("c", "y"), says("c", func(r *cluster.Report) { r.PeerURL, r.Moved = at("y"), true })), "keep: updating the peer URL of a member that moved with its data: UpdateMember{c http://y:2380}"},
		"moved onto another's address":            {house3(says("c", func(r *cluster.Report) { r.PeerURL, r.Moved = at("b"), true })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"moved, data of another cluster":          {house3(says("c", func(r *cluster.Report) { r.PeerURL, r.Moved, r.Disk.ClusterID = at("y"), true, 9 })), "keep: no membership change is needed (3 of 3 voters healthy)"},
		"the leader has moved":                    {house3(func(o *Observation) { o.Self.PeerURL = at("y") }, movedTo("a", "y")), "keep: updating the peer URL of a member that moved with its data: UpdateMember{a http://y:2380}"},
		"another cluster's agent disowns":         {house3(down("c", 0), disowns("x", id("c")), says("x", func(r *cluster.Report) { r.Cluster = "x" }), afterGossip), "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy)"},
		"more voters than wanted":                 {see(peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...)), "keep: removing a voter in excess of the cluster size: waiting up to 15s for the other voters to be healthy, to move its clients first (4 of 3): PlanRemoval{d}"},
		"more than wanted, one down":              {see(peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...), down("b", 0)), "keep: removing a voter in excess of the cluster size (4 of 3): RemoveMember{b}"},
		"more than wanted, one terminating":       {house5(size(4), state("c", cluster.Terminating)), "keep: removing a departing voter that is no longer needed: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{c}"},
		"more than wanted, others down":           {see(peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...), down("b", 0), down("c", 0), down("d", 0)), "keep: there are more voters than the cluster size, but removing one would risk quorum (d)"},
		"more than wanted, a learner":             {see(peers("a", "b", "c", "d", "e"), keeping(of(voters("a", "b", "c", "d"), learner("e"))...), probe("e", lagging)), "keep: waiting for the learner to catch up (e)"},
		"no limit":                                {see(size(0), peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...)), "keep: no membership change is needed (4 of 4 voters healthy)"},
		"no limit, one terminates":                {see(size(0), peers("a", "b", "c", "d"), keeping(voters("a", "b", "c", "d")...), state("d", cluster.Terminating)), "keep: removing a departing voter that is no longer needed: waiting up to 15s for the other voters to be healthy, to move its clients first: PlanRemoval{d}"},
		"5 to 3, says the source":                 {house5(auto(3)), "keep: removing a voter in excess of the cluster size: waiting up to 15s for the other voters to be healthy, to move its clients first (5 of 3): PlanRemoval{e}"},
		"5 to 3, said a source that is down":      {house5(auto(3), sourceDown), "keep: the discovery provider is failing: no node is added or treated as gone (5 of 5 voters healthy)"},
		"5 to 3, of the fullest zone":             {house5(size(3), placed("1", "1", "1", "2", "3")), "keep: removing a voter in excess of the cluster size: waiting up to 15s for the other voters to be healthy, to move its clients first (5 of 3): PlanRemoval{c}"},
		"5 to 3":                                  {house5(size(3)), "keep: removing a voter in excess of the cluster size: waiting up to 15s for the other voters to be healthy, to move its clients first (5 of 3): PlanRemoval{e}"},
		"2 to 1":                                  {see(size(1), peers("a", "b"), keeping(voters("a", "b")...)), "keep: removing a voter in excess of the cluster size (2 of 1): RemoveMember{b}"},
		"fewer than wanted":                       {see(peers("a", "b"), keeping(voters("a", "b")...)), "keep: there are fewer voters than the cluster size, and no node is waiting to join (2 of 2 voters healthy)"},
	}
}

func lagging(_ *Observation, p *Probe) { p.State.Applied = 1 }
