package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestRewind(t *testing.T) {
	check(t, rewindRows())
	checkAs(t, obstacleRows(), RewindObstacle)
}

var toRevision7 = cluster.Seed{Kind: cluster.SeedBackup, Backup: "k0", Rewind: cluster.Rewind{Revision: 7}}

// A second rewind to the same point must not reuse the revisions that followed the first.
func TestRewindRaisesTheRevision(t *testing.T) {
	o := see(keeping(voter("a")), etcd(func(e *cluster.EtcdState) { e.Revision = 3 * revisionBump }))
	if got := 7 + RewindCharter(o, toRevision7, "op").Seed.Bump; got != 4*revisionBump {
		t.Errorf("the new epoch begins at revision %d", got)
	}
}

func rewindRows() map[string]row {
	prepared := func(opts ...opt) Observation {
		return see(keeping(voters("a", "b", "c")...), empty("d"), noClaim, func(o *Observation) { o.Rewind = new(RewindCharter(*o, toRevision7, "op")) }, and(opts...))
	}
	after := func(opts ...opt) Observation {
		return fresh(charter(2, "a", "b", "c"), seed(toRevision7), and(opts...))
	}
	storedMore := func(o *Observation) { o.Stored = cluster.Stored{Epoch: 2, Index: 9} }
	const (
		switches = "rewind: every voter has prepared the rewind (op rewound the cluster to revision 7): WriteCharter{2 backup a+b+c}"
		well     = "keep: no membership change is needed (3 of 3 voters healthy)"
	)
	from := func(key string) string {
		return "recover: every member's disk is lost: starting a new epoch (restore source: " + key + "): WriteCharter{3 backup d+e+f}"
	}
	return map[string]row{
		"prepared":                         {prepared(), switches},
		"during a pause":                   {prepared(paused), switches},
		"for another epoch":                {prepared(func(o *Observation) { o.Rewind.Epoch = 1 }), well},
		"for other voters":                 {prepared(func(o *Observation) { o.Rewind.Founders = o.Rewind.Founders[1:] }), well},
		"an obstacle has come":             {prepared(says("b", func(r *cluster.Report) { r.Etcd.Foreign = true })), well},
		"all lost before the first backup": {after(), from("k0")},
		"all lost after it":                {after(snapshot("k2", 0)), from("k2")},
		"the first backup has gone":        {after(storedMore), "refuse: the store has lost data that it once held: run `quorate recover --backup KEY` to accept the loss (k1)"},
		"an operator accepts that":         {after(storedMore, lost("a")), from("k0")},
		"an operator names a backup":       {after(ledger(func(l *Ledger) { l.Verdict = cluster.Known(cluster.Verdict{Backup: "k1"}) })), from("k1")},
		"the seed cannot be restored":      {after(says("e", func(r *cluster.Report) { r.SeedFailed = 2 })), from("k1")},
		"a restore loses writes":           {after(snapshot("k2", 0), ledger(func(l *Ledger) { l.Loss = "30 are lost" })), from("k2; 30 are lost")},
		"an imported snapshot": {see(empty("b", "c"), ledger(func(l *Ledger) { l.Backup = cluster.Known(cluster.Backup{Key: "k", Imported: true}) })),
			"found: bootstrapping from the imported snapshot (k): WriteCharter{1 backup a+b+c}"},
	}
}

func obstacleRows() map[string]row {
	with := func(change opt) Observation { return see(keeping(voters("a", "b", "c")...), change) }
	const unread, absent = "the ledger has not been read yet, or is being updated: try again", "b or its agent is down: every voter must take part"
	return map[string]row{
		"none":               {with(and()), ""},
		"no store":           {with(noStore), "the cluster has no store: set --store"},
		"not ready":          {with(ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })), unread},
		"rolls are unread":   {with(ledger(func(l *Ledger) { l.Roll = cluster.Unknown[cluster.Roll]() })), unread},
		"an old member list": {with(checkpoint(voter("a"))), unread},
		"a roll":             {with(ledger(func(l *Ledger) { l.Roll = cluster.Known(cluster.Roll{Number: 1, State: cluster.RollOpen}) })), "a rolling restart or upgrade is in progress: wait for it or cancel it"},
		"a learner":          {see(keeping(voter("a"), learner("b"))), "b is joining: wait until it votes"},
		"an agent is down":   {with(silent("b")), absent},
		"an etcd is down":    {with(and(down("b", time.Second), empty("b"))), absent},
		"a foreign etcd":     {with(says("b", func(r *cluster.Report) { r.Etcd.Foreign = true })), "quorate did not start the etcd of b and will not stop it"},
		"a voter leaves":     {with(says("b", func(r *cluster.Report) { r.Leaving = true })), "b is leaving: wait until it is removed"},
	}
}
