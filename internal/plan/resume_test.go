package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestResume(t *testing.T) { check(t, resumeRows()) }

func resumeRows() map[string]row {
	abc := voters("a", "b", "c")
	return map[string]row{
		"data, store down, peers silent":        {see(data(1), storeDown, sourceDown), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"data, a charter, nobody answers":       {see(data(1), charter(1, "a", "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"data, and a backup":                    {see(data(1), charter(1, "a", "b", "c"), snapshot("k1", 0)), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"data, the cluster lives":               {see(data(1), charter(1, "a", "b", "c"), leads("b", abc...)), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"data of an older epoch":                {see(data(1), charter(2, "b")), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): SetDataAside{epoch-1}"},
		"data of an older epoch, serving":       {see(data(1), charter(2, "b"), following), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): StopEtcd{}"},
		"data of an older epoch, backing off":   {see(data(1), charter(2, "b"), func(o *Observation) { o.Process.NotBefore = o.Now.Add(time.Hour) }), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): SetDataAside{epoch-1}"},
		"data of an older epoch, foreign etcd":  {see(data(1), charter(2, "b"), foreign), "refuse: an etcd that quorate did not start is serving an earlier epoch here: stop it (the local data is from epoch 1, the current epoch is 2)"},
		"data of a newer epoch than the ledger": {see(data(2), charter(1, "a", "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"this disk seeds the next epoch":        {see(data(1), charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")})), "recover: restoring the new epoch from this node's data (the local data is from epoch 1, the current epoch is 2): SeedFromSurvivor{2}"},
		"this disk seeds: staged":               {see(data(1), charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}), staged(2)), "recover: restoring the new epoch from this node's data (the local data is from epoch 1, the current epoch is 2): SetDataAside{epoch-1}, WriteStartedMark{2}, InstallSeed{2}"},
		"this disk seeds: stop first":           {see(data(1), charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}), running), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): StopEtcd{}"},
		"another member's disk under our name":  {see(data(1), charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: 99})), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): SetDataAside{epoch-1}"},
		"another survivor seeds":                {see(data(1), charter(2, "b"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "b", Member: id("a")})), "fence: a newer epoch has begun, so the local data is no longer served (the local data is from epoch 1, the current epoch is 2): SetDataAside{epoch-1}"},
		"stamped with another cluster":          {see(data(1), charter(2, "b"), disk(func(d *cluster.Disk) { d.Stamp.Cluster = "x" })), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (the data directory says x, --cluster says test)"},
		"unstamped, no charter":                 {see(unstamped), "start: starting etcd on the existing data: StartEtcd{resume}"}, // adoption
		"unstamped, store down":                 {see(unstamped, storeDown), "wait: waiting to read the ledger: nothing else shows which cluster the local data belongs to (" + stampRemedy + ")"},
		"the ledger has not answered yet":       {see(data(1), storeDown, asking(time.Second)), "wait: checking the ledger for up to 3s to see if the local data is from an earlier epoch"},
		"the ledger does not answer for long":   {see(data(1), storeDown, asking(3*time.Second)), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"unstamped, of the adopted cluster":     {see(unstamped, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77})), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"restored by hand":                      {see(unstamped, charter(1, "a", "b", "c"), func(o *Observation) { o.Disk.Term = 1 }), "refuse: " + CodeRestoredByHand.Text() + " (" + byHandRemedy[true] + ")"},
		"term 1 of this epoch":                  {see(data(1), charter(1, "a", "b", "c"), func(o *Observation) { o.Disk.Term = 1 }), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"term 1, and no ledger entry":           {see(unstamped, func(o *Observation) { o.Disk.Term = 1 }), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"restored by hand, and adopted":         {see(unstamped, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77}), func(o *Observation) { o.Disk.Term = 1 }), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"unstamped, of an unknown cluster":      {see(unstamped, charter(1, "a", "b", "c")), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (etcd cluster id 77, not that of epoch 1; " + stampRemedy + ")"},
		"the same epoch, another founding":      {see(data(1), charter(1, "a", "b", "c"), refounded), "refuse: the data directory belongs to another cluster of the same name: check --store and --data-dir (the data is of epoch 1 of cluster e1 with token test-1-t, but the ledger holds epoch 1 of cluster x with token test-1-t)"},
		"another cluster lives":                 {see(data(1), charter(1, "a", "b", "c"), leads("b", abc...), says("b", func(r *cluster.Report) { r.Etcd.ClusterID = 9 })), "refuse: the data directory belongs to another cluster: check --cluster and --data-dir (etcd cluster id c1, b leads 9)"},
		"removed":                               {see(data(1), charter(1, "a", "b", "c"), leads("b", voters("b", "c")...)), "rejoin: this member was removed from the cluster (member a): SetDataAside{removed}"},
		"removed, says an old keeper":           {see(data(1), charter(1, "a", "b", "c"), leads("b", voters("b", "c")...), says("b", func(r *cluster.Report) { r.Etcd.Term = 4 })), "start: starting etcd on the existing data: StartEtcd{resume}"},
		// The old majority came back before the store did, and served what was over.
		"store down, another has later data":     {see(data(1), storeDown, lives(2, "e1")), "wait: another agent reports a newer epoch: etcd stays stopped until the ledger can be read; if that epoch began in another store, restart this agent with that --store (b)"},
		"store down, another knows a later one":  {see(data(1), storeDown, knows(2, "e1")), "wait: another agent reports a newer epoch: etcd stays stopped until the ledger can be read; if that epoch began in another store, restart this agent with that --store (b)"},
		"store down, who told is silent":         {see(data(1), storeDown, func(o *Observation) { o.ToldOver = "b" }), "wait: another agent reports a newer epoch: etcd stays stopped until the ledger can be read; if that epoch began in another store, restart this agent with that --store (b)"},
		"store down, later data of another":      {see(data(1), storeDown, lives(2, "x"), knows(2, "x")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"store down, another has data as ours":   {see(data(1), storeDown, lives(1, "e1"), knows(1, "e1")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"later data, and the ledger knows none":  {see(data(1), charter(1, "a", "b", "c"), lives(2, "e1")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"store down, our charter says not whose": {see(data(2), storeDown, lives(3, "")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"store down, what is over leads":         {see(data(2), storeDown, leads("b", abc...), lives(1, "e1"), says("b", func(r *cluster.Report) { r.Etcd.ClusterID = 9 })), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"backing off":                            {see(data(1), func(o *Observation) { o.Process.NotBefore = o.Now.Add(time.Second) }), "wait: etcd exited soon after it started: waiting before the next start (until 12:00:01)"},
		"it leaves, not yet removed":             {see(data(1), leaving), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"its machine is going away":              {see(data(1), charter(1, "a", "b", "c"), state("a", cluster.Terminating)), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"an orphan entry, and the quorum lost":   {see(data(1), charter(1, "a", "b", "c"), checkpoint(abc...), peers("a", "b")), "start: starting etcd on the existing data: StartEtcd{resume}"},
	}
}

func TestServe(t *testing.T) { check(t, serveRows()) }

func serveRows() map[string]row {
	abc := voters("a", "b", "c")
	healthyLearner := func(o *Observation) { e := o.Etcd.Value(); e.Learner = true; o.Etcd = cluster.Known(e) }
	return map[string]row{
		"a voter":                               {see(data(1), charter(1, "a", "b", "c"), following), "serve: voter: following the leader"},
		"a learner":                             {see(data(1), charter(1, "a", "b", "c"), following, healthyLearner), "serve: learner: catching up"},
		"just started":                          {see(data(1), charter(1, "a", "b", "c"), running), "wait: etcd is starting or has no leader"},
		"without a leader for a moment":         {see(data(1), charter(1, "a", "b", "c"), leaderless, func(o *Observation) { o.UnhealthySince = o.Now }), "wait: etcd is starting or has no leader"},
		"another leads, ours does not follow":   {see(data(1), charter(1, "a", "b", "c"), leaderless, leads("b", abc...)), "wait: the cluster has a leader, but this etcd is not following it (b leads)"},
		"removed":                               {see(data(1), charter(1, "a", "b", "c"), leaderless, leads("b", voters("b", "c")...)), "rejoin: this member was removed from the cluster (member a): StopEtcd{}"},
		"removed, says an old keeper":           {see(data(1), charter(1, "a", "b", "c"), leaderless, leads("b", voters("b", "c")...), says("b", func(r *cluster.Report) { r.Etcd.Term = 4 })), "wait: the cluster has a leader, but this etcd is not following it (b leads)"},
		"removed, but not ours to stop":         {see(data(1), charter(1, "a", "b", "c"), leaderless, foreign, leads("b", voters("b", "c")...)), "wait: the cluster has a leader, but this etcd is not following it (b leads)"},
		"removed, on a directory of its own":    {see(elsewhere, charter(1, "a", "b", "c"), leaderless, leads("b", voters("b", "c")...)), "wait: the cluster has a leader, but this etcd is not following it (b leads)"},
		"another cluster's list is not ours":    {see(data(1), charter(1, "a", "b", "c"), leaderless, leads("b", voters("b", "c")...), says("b", func(r *cluster.Report) { r.Etcd.ClusterID = 9 })), "wait: the cluster has a leader, but this etcd is not following it (b leads)"},
		"no leader, nobody lost":                {see(data(1), charter(1, "a", "b", "c"), leaderless, holds("b", 1, 5, 1), holds("c", 1, 5, 1)), "wait: no quorum, but enough members may return to restore it (every remaining member responds)"},
		"adopted, its data unstamped":           {see(unstamped, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x77}), following), "adopt: recording that the local data belongs to the adopted cluster: WriteStartedMark{1}, AdoptData{1}"},
		"unstamped, not of the adopted cluster": {see(unstamped, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 0x78}), following), "serve: voter: following the leader"},
		"unstamped, charter of another seed":    {see(unstamped, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedEmpty, ClusterID: 0x77}), following), "serve: voter: following the leader"},
		"running foreign, nothing to stamp":     {see(elsewhere, charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted}), following), "serve: voter: following the leader"},
		"status unread for long":                {see(data(1), charter(1, "a", "b", "c"), leaderless, func(o *Observation) { o.Etcd = cluster.Unknown[cluster.EtcdState]() }), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"store down, another has later data":    {see(data(1), storeDown, following, lives(2, "e1")), "fence: stopping etcd: another agent reports a newer epoch (b): StopEtcd{}"},
		"the same, not ours to stop":            {see(data(1), storeDown, following, foreign, lives(2, "e1")), "serve: voter: following the leader"},
		"the disk is unread while etcd runs":    {see(unread, charter(1, "a", "b", "c"), following), "wait: waiting until the data directory can be read (permission denied)"},
	}
}

// lives has b's data be of an epoch, in the cluster whose first charter is of; knows has b
// have read such a charter.
func lives(e cluster.Epoch, of string) opt {
	return says("b", func(r *cluster.Report) {
		c := charterOf(e)
		if e > 1 {
			c.Lineage = of
		}
		r.Disk = diskOf("b", e, 5, 100)
		r.Disk.Stamp.Charter = c
	})
}
func knows(e cluster.Epoch, of string) opt {
	return says("b", func(r *cluster.Report) {
		c := charterOf(e)
		if e > 1 {
			c.Lineage = of
		}
		r.Charter = &c
	})
}

// asking is an agent that runs for so long, and whose store is at its first answer.
func asking(since time.Duration) func(*Observation) {
	return func(o *Observation) { o.Ledger.Asking, o.Self.Since = true, o.Now.Add(-since) }
}
