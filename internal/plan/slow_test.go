package plan

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestSlow(t *testing.T) { check(t, slowRows()) }

// slow gives a member's disk 2 s for each fsync, and the disks that had no measurement 2 ms.
func slow(name string) opt {
	return func(o *Observation) {
		fast := func(c *cluster.Care) { c.Fsync = cmp.Or(c.Fsync, 2*time.Millisecond) }
		fast(&o.Care.Own)
		for i := range o.Reports {
			fast(&o.Reports[i].Care)
		}
		cares(name, func(c *cluster.Care) { c.Slow, c.Fsync, c.Fsyncs = true, 2*time.Second, cluster.Timing{} })(o)
		outdoneSince(outdoneFor)(o)
	}
}

// unwell has a member's etcd not answer the keeper, while its agent does.
func unwell(name string, f func(*cluster.Report)) opt {
	return and(probe(name, func(o *Observation, p *Probe) {
		p.Healthy, p.UnhealthySince, p.Silent = false, o.Now.Add(-time.Hour), time.Hour
	}),
		says(name, func(r *cluster.Report) {
			r.Etcd = cluster.EtcdState{Running: true, MemberID: id(name)}
			f(r)
		}))
}

func hearsOf(name, other string) opt {
	return says(name, func(r *cluster.Report) { r.Care.Hears = append(r.Care.Hears, other) })
}

func unburdened(ago time.Duration) opt {
	return func(o *Observation) { o.Care.Unburdened = o.Now.Add(-ago) }
}

func isStale(name string) opt { return says(name, func(r *cluster.Report) { r.Stale.Why = "x" }) }

func slowRows() map[string]row {
	const noFaster = "keep: the leader's disk is slow, but no other voter can take over and commit faster"
	const (
		proves = "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy"
	)
	hands := func(b, c, to string) string {
		return "keep: transferring leadership because the leader is slow (an fsync takes 2s, against " + b + " on b, " + c + " on c): TransferLeadership{" + to + "}"
	}
	nothing := func(*cluster.Report) {}
	pausedEtcd := func(r *cluster.Report) { r.Care.Paused = true }
	fullAndOne := and(peers("a", "b", "c", "d"), asks("d"))
	return map[string]row{
		"a slow follower":                        {house3(slow("c")), "keep: a voter is slow; it stays a member (3 of 3 voters healthy; c: slow, an fsync takes 2s, against 2ms on a, 2ms on b)"},
		"a slow leader":                          {house3(slow("a")), hands("2ms", "2ms", "b")},
		"a slow leader, b is slow too":           {house3(slow("a"), slow("b")), noFaster},
		"a slow leader, c is slow too":           {house3(slow("a"), slow("c"), probe("b", lagging)), noFaster},
		"a slow leader, all may be interrupted":  {house3(cloud, slow("a"), func(o *Observation) { o.Machines.Uneasy = []string{"i-b", "i-c"} }), hands("2ms", "2ms", "b")},
		"all disks are slow":                     {house3(slow("a"), slow("b"), slow("c")), noFaster},
		"the leader departs, all are slow":       {house3(cloud, slow("b"), slow("c"), state("a", cluster.Terminating)), "keep: transferring leadership before the leader is removed: TransferLeadership{b}"},
		"a slow leader, the next one restarts":   {house3(slow("a"), says("b", func(r *cluster.Report) { r.Restarting = true })), noFaster},
		"a slow leader, the next one is to":      {house3(slow("a"), says("b", func(r *cluster.Report) { r.Stale.Why = "x" })), hands("2ms", "2ms", "c")},
		"a slow leader, all others are to":       {house5(slow("a"), isStale("b"), isStale("c"), isStale("d"), isStale("e")), noFaster},
		"a slow leader, all are to restart":      {house3(slow("a"), isStale("b"), isStale("c"), func(o *Observation) { o.Process.Stale.Why = "x" }), hands("2ms", "2ms", "b")},
		"a slow leader alone":                    {see(size(1), peers("a"), keeping(voters("a")...), slow("a")), noFaster},
		"a slow leader, paused house":            {house3(slow("a"), paused), "keep: maintenance is paused (ann: upgrade)"},
		"a slow leader, the lead moved just now": {house3(slow("a"), unburdened(59*time.Second)), "keep: a voter is slow; it stays a member (3 of 3 voters healthy; a: slow, an fsync takes 2s, against 2ms on b, 2ms on c)"},
		"a slow leader, it moved a minute ago":   {house3(slow("a"), unburdened(time.Minute)), hands("2ms", "2ms", "b")},
		"a slow leader, all others depart":       {house3(slow("a"), state("b", cluster.Terminating), state("c", cluster.Terminating)), noFaster},
		"paused":                                 {house3(unwell("c", pausedEtcd)), proves + "; c: paused, its etcd is stopped by a signal)"},
		"paused for an hour, a newcomer waits":   {house3(unwell("c", pausedEtcd), fullAndOne), proves + "; c: paused, its etcd is stopped by a signal)"},
		"hung for an hour, a newcomer waits":     {house3(unwell("c", func(r *cluster.Report) { r.Etcd, r.Care.Hung = cluster.EtcdState{Running: true}, true }), fullAndOne), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"hung":                                   {house3(unwell("c", func(r *cluster.Report) { r.Etcd, r.Care.Hung = cluster.EtcdState{Running: true}, true })), proves + "; c: hung, its etcd is running but does not respond to its own agent)"},
		"cut off from its peers":                 {house3(unwell("c", nothing), fullAndOne), proves + "; c: cut off, its etcd is running but has no leader)"},
		"a new leader has not reached it yet":    {house3(unwell("c", func(r *cluster.Report) { r.Etcd.Healthy = true }), probe("c", func(o *Observation, p *Probe) { p.UnhealthySince = o.Now.Add(time.Millisecond - 2*time.Second) })), proves + ")"},
		"a new leader has looked for a while":    {house3(unwell("c", func(r *cluster.Report) { r.Etcd.Healthy = true }), probe("c", func(o *Observation, p *Probe) { p.UnhealthySince = o.Now.Add(-2 * time.Second) })), proves + "; c: unreached, its agent reports a healthy etcd, but the leader cannot reach it)"},
		"well, by its own word":                  {house3(unwell("c", func(r *cluster.Report) { r.Etcd.Healthy = true })), proves + "; c: unreached, its agent reports a healthy etcd, but the leader cannot reach it)"},
		"cut off from here, b hears it":          {house3(down("c", time.Hour), hearsOf("b", "c"), fullAndOne), proves + "; c: cut off, the leader cannot reach it, but b can reach its agent)"},
		"silent, and a newcomer waits":           {house3(down("c", time.Hour), hearsOf("b", "d"), fullAndOne), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"its etcd is down, a newcomer waits":     {house3(unwell("c", func(r *cluster.Report) { r.Etcd = cluster.EtcdState{} }), fullAndOne), "keep: removing a dead voter so that a joining node can replace it (d for c): RemoveMember{c}"},
		"slow and silent to us":                  {house3(unwell("c", nothing), slow("c"), fullAndOne), proves + "; c: slow, an fsync takes 2s, against 2ms on a, 2ms on b)"},
	}
}

// ailmentRows are what is told of the voters beside the keeper's reason.
func ailmentRows() map[string]row {
	nothing := func(*cluster.Report) {}
	return map[string]row{
		"all is well":          {house3(), ""},
		"a follower says none": {ring("b", slow("a")), ""},
		"all disks are slow":   {house3(slow("a"), slow("b"), slow("c")), ""},
		"our own is paused":    {house3(cares("a", func(c *cluster.Care) { c.Paused = true })), "a paused"},
		"slower, and cut off":  {house3(unwell("c", nothing), measured, fsyncs("c", 300, 300)), "c cut off"},
		"its etcd is down":     {house3(unwell("c", func(r *cluster.Report) { r.Etcd = cluster.EtcdState{} })), "c down"},
		"it runs no more":      {house3(unwell("c", func(r *cluster.Report) { r.Etcd.Running = false })), "c down"},
		"its etcd runs":        {house3(unwell("c", nothing)), "c cut off"},
		"another etcd runs":    {house3(unwell("c", func(r *cluster.Report) { r.Etcd.MemberID = 0x99 })), "c unheard"},
		"another etcd is well": {house3(unwell("c", func(r *cluster.Report) { r.Etcd.MemberID, r.Etcd.Healthy = 0x99, true })), "c unheard"},
		"another, and b hears": {house3(unwell("c", func(r *cluster.Report) { r.Etcd.MemberID = 0x99 }), hearsOf("b", "c")), "c unheard"},
		"it is silent, lately": {house3(down("c", 0)), "c unheard"},
		"silent, was paused":   {house3(down("c", time.Minute-1), ailed("c", ailsPaused)), "c paused"},
		"long silent":          {house3(down("c", time.Minute), ailed("c", ailsPaused)), "c unheard"},
		"it is silent":         {house3(down("c", time.Hour)), "c unheard"},
	}
}

func TestAilments(t *testing.T) { checkAs(t, ailmentRows(), askAilments) }

func askAilments(o Observation) string {
	var all []string
	for _, a := range Ailments(o) {
		all = append(all, a.Name+" "+a.Kind)
	}
	return strings.Join(all, "; ")
}

// tornRows are why nothing may be let go, in the keeper's eyes and in the others'.
func tornRows() map[string]row {
	return map[string]row{
		"nobody differs":     {house3(), ""},
		"three differ":       {house3(hashes(time.Second, "abc", "abc")), "at revision 8: a 00000061, b 00000062, c 00000063"},
		"by the keeper":      {ring("b", says("b", func(r *cluster.Report) { r.Care.Torn = "a 1, b 2" })), "a 1, b 2"},
		"by the last keeper": {ring("b", hashes(time.Second, "abc", "abc")), ""},
	}
}

func TestTorn(t *testing.T) { checkAs(t, tornRows(), Torn) }
