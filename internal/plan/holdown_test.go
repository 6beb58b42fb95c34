package plan

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Without a quorum nobody keeps the house: who holds data holds its own machine.
func TestHoldOwn(t *testing.T) { check(t, holdOwnRows()) }

func holdOwnRows() map[string]row {
	alone := func(opts ...opt) Observation {
		return see(append([]opt{data(1), leaderless, charter(1, "a", "b", "c"), cloud, ending("a")}, opts...)...)
	}
	const (
		waits = "no quorum, but enough members may return to restore it"
		hold  = "hold: " + waits + " (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"
		quiet = "wait: " + waits + " (waiting for b c)"
	)
	backOff := func(o *Observation) { o.Process = Process{NotBefore: o.Now.Add(time.Second)}; unknownEtcd(o) }
	return map[string]row{
		"its machine ends, and nobody leads":    {alone(), hold}, // both others had died, and its hook ran out
		"its machine ends, after a backup":      {alone(snapshot("k", time.Second), departs("a", time.Minute)), hold},
		"held a moment ago":                     {alone(handled("HoldMachine{a}", 59*time.Second)), quiet},
		"held a minute ago":                     {alone(handled("HoldMachine{a}", time.Minute)), hold},
		"another has been held":                 {alone(handled("HoldMachine{b}", 0)), hold},
		"nothing can be held":                   {alone(func(o *Observation) { o.Settings.HasCloud = false }), quiet},
		"its machine stays":                     {alone(peerIs("a", func(p *cluster.Peer) { p.State, p.Held = cluster.Running, false })), quiet},
		"its machine comes up":                  {alone(coming("a")), quiet},
		"its machine waits for nobody":          {alone(unheld("a")), quiet},
		"another's machine ends":                {alone(coming("a"), unheld("a"), ending("b")), quiet},
		"the source is down":                    {alone(sourceDown), quiet},
		"nobody leads, for a moment":            {alone(func(o *Observation) { o.UnhealthySince = o.Now }), "hold: etcd is starting or has no leader (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"it follows, and the keeper is silent":  {alone(following), "hold: voter: following the leader (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"it follows, and the keeper answers":    {alone(following, leads("b", voters("a", "b", "c")...)), "serve: voter: following the leader"},
		"two clusters answer":                   {alone(leads("b", voters("a", "b", "c")...), leads("c", voters("a", "b", "c")...), says("c", func(r *cluster.Report) { r.Etcd.ClusterID = 9 })), "wait: the cluster has quorum"},
		"its etcd has ended":                    {alone(backOff), "hold: etcd exited soon after it started: waiting before the next start (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"its etcd is to be started":             {alone(func(o *Observation) { o.Process = Process{}; unknownEtcd(o) }), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"it found the next epoch":               {alone(lost("b", "c")), "recover: quorum is permanently lost: recovering from this node's log, which is the newest (term 5 index 100; in the store nothing from this epoch): WriteCharter{2 survivor a}"},
		"it has been removed":                   {alone(removed("a"), func(o *Observation) { o.Process = Process{}; unknownEtcd(o) }), hold}, // its log may be the newest
		"paused":                                {alone(paused), "hold: no quorum, and maintenance is paused: run `quorate resume --force` to allow recovery (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"the ledger is unread":                  {alone(storeDown), "hold: no quorum: recovery waits until the ledger can be read (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"data of a newer epoch":                 {alone(data(2)), hold},
		"data of an older epoch":                {alone(charter(2, "b"), foreign), "refuse: an etcd that quorate did not start is serving an earlier epoch here: stop it (the local data is from epoch 1, the current epoch is 2)"},
		"data of another cluster":               {alone(disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" }), func(o *Observation) { o.Process = Process{}; unknownEtcd(o) }), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (the data directory says x, --cluster says test)"},
		"unstamped data of the adopted cluster": {alone(unstamped, seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77}), backOff), "hold: etcd exited soon after it started: waiting before the next start (this machine is terminating, and the leader's agent does not respond): HoldMachine{a}"},
		"unstamped data of another":             {alone(unstamped, backOff), "wait: etcd exited soon after it started: waiting before the next start (until 12:00:01)"},
		"an empty disk":                         {alone(func(o *Observation) { o.Disk = see().Disk; o.Process = Process{}; unknownEtcd(o) }, checkpoint(voters("a", "b", "c")...), mark("disk-a")), quiet},
		"the keeper, of another founding":       {house3(cloud, ending("a"), refounded), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (the data is of epoch 1 of cluster e1 with token test-1-t, but the ledger holds epoch 1 of cluster x with token test-1-t)"}, // it answers
	}
}

// orphaned is a without a keeper, whose machine may end.
func orphaned() space {
	stopped := func(o *Observation) { o.Process = Process{}; unknownEtcd(o) }
	return space{name: "orphaned", base: func() Observation { return see(data(1), leaderless, charter(1, "a", "b", "c"), cloud) }, axes: []axis{
		{"disk", []opt{asIs, data(2), unstamped, elsewhere, unread, blank, and(data(1), removed("a")), disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" }), func(o *Observation) { o.Disk = see().Disk }}},
		{"charter", []opt{asIs, unknownCharter, charter(2, "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77})}},
		{"self", []opt{asIs, ending("a"), state("a", cluster.Terminating), coming("a"), and(ending("a"), leaving), sourceDown, ending("b")}},
		mate("b"), mate("c"),
		{"etcd", []opt{asIs, stopped, following, foreign, keeping(voters("a", "b", "c")...)}},
		{"handled", []opt{asIs, handled("HoldMachine{a}", 0), handled("HoldMachine{a}", time.Minute)}},
		{"lock", []opt{asIs, paused, unknownLock}},
		{"cloud", []opt{asIs, func(o *Observation) { o.Settings.HasCloud = false }}},
	}}
}

// holdBreaks holds a hold against who may need it: the keeper a member, or a
// pause; whoever else, itself alone, for its data, while no keeper answers.
func holdBreaks(o Observation, p cluster.Peer, member bool) string {
	e := o.Etcd.Value()
	keeper := e.Healthy && e.Leader == e.MemberID && o.Members.Known()
	silent := !slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		return r.Keeper && r.Etcd.Healthy && (r.Disk.Stamp == nil || r.Disk.Stamp.Epoch >= max(o.Ledger.Charter.Value().Epoch, o.Disk.Epoch()))
	})
	d := o.Disk
	ours := d.State == cluster.DiskData && (d.Stamp == nil && d.ClusterID == o.Ledger.Charter.Value().Seed.ClusterID ||
		d.Stamp != nil && d.Stamp.Cluster == "test" && d.Stamp.Epoch >= o.Ledger.Charter.Value().Epoch)
	at, asked := o.Machines.Handled["HoldMachine{"+p.Name+"}"]
	switch {
	case !p.Held, keeper && !member && !isPaused(o) && o.Ledger.Lock.Known():
		return "a machine is held that nobody needs"
	case asked && o.Now.Sub(at) < time.Minute:
		return "a machine is held twice in a minute"
	case !keeper && (p.Name != "a" || p.State != cluster.Terminating || !ours || !silent):
		return "a machine is held that is a keeper's to hold, or nobody's"
	}
	return ""
}
