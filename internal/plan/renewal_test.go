package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// renewed gives a, which is this node, and the other voters new files. No etcd has restarted yet.
// The other agents' reports say so.
func renewed(names ...string) opt {
	return func(o *Observation) {
		o.Process.Stale = cluster.Stale{Why: StaleCA, Since: o.Now.Add(-turnAfter), Renewed: true}
		for _, name := range names {
			o.Process.Handshakes = append(o.Process.Handshakes, Handshake{voter(name), TrustRefused, o.Now.Add(-time.Hour)})
			if name != "a" {
				says(name, func(r *cluster.Report) { r.Stale = o.Process.Stale })(o)
			}
		}
	}
}

// shakes has a voter's etcd respond like that for so long, and its agent not at all.
func shakes(name string, trust Trust, ago time.Duration) opt {
	return func(o *Observation) {
		silent(name)(o)
		for i, h := range o.Process.Handshakes {
			if h.Member.Name == name {
				o.Process.Handshakes[i] = Handshake{h.Member, trust, o.Now.Add(-ago)}
			}
		}
	}
}

func TestRenewal(t *testing.T) { check(t, renewalRows()) }

func renewalRows() map[string]row {
	const (
		now     = "turn: restarting etcd (the CA has changed, and so has the certificate): StopEtcd{}"
		waits   = "turn: waiting to restart etcd: "
		awaited = waits + "other voters do not have the new CA and certificate yet "
	)
	three, five := renewed("a", "b", "c"), renewed("a", "b", "c", "d", "e")
	old := func(name string) opt { return shakes(name, TrustOtherCA, time.Hour) }
	done := func(name string) opt { return shakes(name, TrustMutual, 0) }
	down := func(name string) opt { return shakes(name, TrustUnknown, renewalPatience) }
	unmarked := ledger(func(l *Ledger) { l.Ready = cluster.Absent[cluster.ReadyMark]() })
	bFirst := func(o *Observation) { o.Process.Handshakes[1].Member.ID = 1 }
	justNow := func(o *Observation) { o.Process.Stale.Since = o.Now.Add(time.Second - turnAfter) }
	return map[string]row{
		"the files were changed back":    {ring("b", three, func(o *Observation) { o.Process.Stale = cluster.Stale{} }), "serve: voter: following the leader"},
		"all have the new files":         {ring("b", three), now},
		"the leader":                     {ring("a", three), now},
		"the files have just changed":    {ring("b", three, justNow), waits + "each restart is announced to the other agents for 10s first (a; the CA has changed)"},
		"the only voter":                 {see(keeping(voters("a")...), size(1), renewed("a"), justNow), now},
		"the agent cannot reach etcd":    {ring("b", three, sick(time.Hour), unknownEtcd), now},
		"only this node has them":        {ring("b", three, old("b"), old("c")), awaited + "(b c; the CA has changed)"},
		"only this node, without leader": {ring("b", three, old("b"), old("c"), sick(time.Hour)), awaited + "(b c; the CA has changed)"},
		"one voter serves old clients":   {ring("b", three, old("c")), awaited + "(c; the CA has changed)"},
		"and one has restarted":          {ring("c", three, done("b"), old("c")), awaited + "(c; the CA has changed)"},
		"and etcd cannot be asked":       {ring("b", three, old("c"), sick(time.Hour), unknownEtcd), awaited + "(c; the CA has changed)"},
		"and an election has begun":      {ring("b", three, old("c"), sick(time.Second)), awaited + "(c; the CA has changed)"},
		"and reads are slow":             {ring("b", three, old("c"), sick(time.Hour), etcd(func(e *cluster.EtcdState) { e.Leader = id("b") })), awaited + "(c; the CA has changed)"},
		"and the quorum is lost":         {ring("b", three, old("c"), sick(turnAfter)), now},
		"a quorum has restarted":         {ring("b", five, done("b"), done("c"), done("d"), old("e")), now},
		"the last to restart":            {ring("b", three, done("b"), done("c"), sick(time.Second)), now},
		"another comes first":            {ring("b", three, bFirst), waits + "another voter restarts first (b; the CA has changed)"},
		"another is stopping":            {ring("b", three, says("c", func(r *cluster.Report) { r.Restarting = true })), waits + "another voter is restarting (c; the CA has changed)"},
		"another may be starting":        {ring("b", three, shakes("c", TrustUnknown, renewalPatience-time.Second)), waits + "another voter is restarting (c; the CA has changed)"},
		"one is down":                    {ring("b", three, down("c")), now},
		"two of five are down":           {ring("b", five, down("d"), down("e")), now},
		"three of five are down":         {ring("b", five, down("c"), down("d"), down("e")), awaited + "(c d e; the CA has changed)"},
		"no other agent will restart":    {ring("b", three, shakes("b", TrustRefused, time.Hour), shakes("c", TrustRefused, time.Hour)), awaited + "(b c; the CA has changed)"},
		"the peer CA file is wrong":      {ring("b", three, caGap), waits + "a step of the CA replacement is missing (trust both; the CA has changed)"},
		"paused":                         {ring("b", three, paused), waits + "maintenance is paused, or the pause cannot be read (the CA has changed)"},
		"the store is down":              {ring("b", three, unknownLock), now},
		"not a voter":                    {ring("b", renewed("b", "c"), unknownLock), waits + "maintenance is paused, or the pause cannot be read (the CA has changed)"},
		"a refusal stands":               {ring("b", three, func(o *Observation) { o.Ledger.Foreign = "another" }), "refuse: the running etcd does not match the ledger's current bootstrap record: check --store and --cluster (another)"},
		"a fence comes first":            {ring("b", three, says("b", func(r *cluster.Report) { r.Members = voters("b", "c") })), "rejoin: this member was removed from the cluster (member a): StopEtcd{}"},
		"steps that may keep failing":    {ring("a", three, unmarked), now},
		"steps go on during the wait":    {ring("a", three, unmarked, old("c")), "keep: a majority of the initial members are healthy voters: marking the epoch ready: WriteReadyMark{1}"},
	}
}
