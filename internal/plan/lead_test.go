package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestLead(t *testing.T)    { check(t, leadRows()) }
func TestElect(t *testing.T)   { check(t, electRows()) }
func TestOutdone(t *testing.T) { checkAs(t, outdoneRows(), askOutdone) }

// cares changes what a node has measured.
func cares(name string, f func(*cluster.Care)) opt {
	if name == "a" {
		return func(o *Observation) { f(&o.Care.Own) }
	}
	return says(name, func(r *cluster.Report) { f(&r.Care) })
}

// fsyncs gives a disk its low and high milliseconds.
func fsyncs(name string, low, high time.Duration) opt {
	return cares(name, func(c *cluster.Care) {
		c.Fsyncs = cluster.Timing{Low: low * time.Millisecond, Median: (low + high) / 2 * time.Millisecond, High: high * time.Millisecond}
	})
}

// measured has every voter's disk fast, and its links clean.
func measured(o *Observation) {
	for _, m := range o.Members.Value() {
		fsyncs(m.Name, 2, 2)(o)
		for _, to := range o.Members.Value() {
			cares(m.Name, func(c *cluster.Care) { c.Links = append(c.Links, cluster.Link{Member: to.ID, Probes: 100}) })(o)
		}
	}
}

// finds changes one end's measurement of a link.
func finds(name, to string, l cluster.Link) opt {
	return cares(name, func(c *cluster.Care) {
		l.Member = id(to)
		c.Links[slices.IndexFunc(c.Links, func(x cluster.Link) bool { return x.Member == l.Member })] = l
	})
}

// linked has both ends of each link, such as "ab", measure the same.
func linked(l cluster.Link, pairs ...string) opt {
	return func(o *Observation) {
		for _, p := range pairs {
			and(finds(p[:1], p[1:], l), finds(p[1:], p[:1], l))(o)
		}
	}
}

var (
	cutLink   = cluster.Link{Probes: 100, Failed: cluster.LinkDownAfter}
	smallMTU  = cluster.Link{Probes: 100, Failed: cluster.LinkDownAfter, LargeOnly: true}
	faltering = cluster.Link{Probes: 100, Failed: 1}
	newLink   = cluster.Link{Probes: 4, New: true}
	hearsB    = cares("a", func(c *cluster.Care) { c.Hears = []string{"b"} })
)

func late(n int) cluster.Link { return cluster.Link{Probes: 100, Late: n} }

// olderAgent reports one fsync, and whom it hears.
func olderAgent(name string, fsync time.Duration, hears ...string) opt {
	return cares(name, func(c *cluster.Care) { *c = cluster.Care{Fsync: fsync, Hears: hears} })
}

func outdoneSince(ago time.Duration) opt {
	return func(o *Observation) { o.Care.Outdone = o.Now.Add(-ago) }
}

func compared(opts ...opt) Observation {
	return house3(append([]opt{measured, outdoneSince(outdoneFor)}, opts...)...)
}

func comparedFive(opts ...opt) Observation {
	five := []string{"a", "b", "c", "d", "e"}
	return see(append([]opt{size(5), peers(five...), keeping(voters(five...)...), measured, outdoneSince(outdoneFor)}, opts...)...)
}

func leadRows() map[string]row {
	const (
		stays   = "keep: no membership change is needed (3 of 3 voters healthy)"
		forDisk = "keep: transferring leadership because the leader is slow (an fsync takes "
		forLink = "keep: transferring leadership to a voter with better links ("
		named   = "keep: a voter is slow; it stays a member (3 of 3 voters healthy; "
		badLink = "keep: a voter's links drop packets; it stays a member (3 of 3 voters healthy; "
		slowA   = "a: slow, an fsync takes 300ms, against 2ms on b, 2ms on c)"
	)
	a300 := fsyncs("a", 300, 300)
	return map[string]row{
		"all are equal":            {compared(), stays},
		"a slow disk":              {compared(a300), forDisk + "300ms, against 2ms on b, 2ms on c): TransferLeadership{b}"},
		"only just slow enough":    {compared(fsyncs("a", 31, 31)), forDisk + "31ms, against 2ms on b, 2ms on c): TransferLeadership{b}"},
		"not slow enough":          {compared(fsyncs("a", 30, 900)), stays},
		"not for long enough":      {compared(a300, outdoneSince(outdoneFor-1)), named + slowA},
		"very slow, not for long":  {compared(slow("a"), outdoneSince(time.Second)), named + "a: slow, an fsync takes 2s, against 2ms on b, 2ms on c)"},
		"all are equally slow":     {compared(a300, fsyncs("b", 300, 300), fsyncs("c", 300, 300)), stays},
		"the others are erratic":   {compared(a300, fsyncs("b", 2, 92), fsyncs("c", 2, 92)), stays},
		"the others are unknown":   {compared(a300, fsyncs("b", 0, 0), fsyncs("c", 0, 0)), stays},
		"one other is known":       {compared(a300, fsyncs("b", 0, 0)), named + "a: slow, an fsync takes 300ms, against 2ms on c)"},
		"an older agent is faster": {compared(a300, olderAgent("c", time.Millisecond)), forDisk + "300ms, against 2ms on b, 1ms on c): TransferLeadership{b}"},
		"an older agent's outlier": {compared(olderAgent("c", 900*time.Millisecond)), stays},
		"all are very slow":        {compared(slow("a"), slow("b"), slow("c"), func(o *Observation) { o.Care.Outdone = time.Time{} }), "keep: the leader's disk is slow, but no other voter can take over and commit faster"},
		"a pause":                  {compared(a300, paused), "keep: maintenance is paused (ann: upgrade)"},

		"cut from b":                  {compared(linked(cutLink, "ab")), forLink + "packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"only we see the small MTU":   {compared(finds("a", "b", smallMTU)), forLink + "large packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"only b sees the small MTU":   {compared(finds("b", "a", smallMTU)), forLink + "large packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"the link has just failed":    {compared(linked(faltering, "ab")), stays},
		"c begins to miss b too":      {compared(linked(cutLink, "ab"), finds("c", "b", faltering)), badLink + "b: bad link, packets between it and a are dropped; c reaches 1 of the 1 remaining voters)"},
		"cut from b, c is slow":       {compared(linked(cutLink, "ab"), fsyncs("c", 300, 300), unburdened(0)), named + "a: bad link, packets between it and b are dropped; c reaches 1 of the 1 remaining voters; b: bad link, packets between it and a are dropped; c reaches 1 of the 1 remaining voters; c: slow, an fsync takes 300ms, against 2ms on a, 2ms on b)"},
		"older agents hear another":   {compared(finds("a", "b", cutLink), olderAgent("b", 0, "c"), olderAgent("c", 0)), forLink + "packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"likewise, the other way":     {compared(finds("a", "b", cutLink), olderAgent("b", 0), olderAgent("c", 0, "b")), forLink + "packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"we hear that agent too":      {compared(finds("a", "b", cutLink), olderAgent("b", 0, "c"), olderAgent("c", 0, "b"), hearsB), badLink + "b: bad link, packets between it and a are dropped; c reaches 1 of the 1 remaining voters)"},
		"a measured link counts then": {compared(finds("a", "b", cutLink), hearsB), forLink + "packets between it and b are dropped; c reaches 1 of the 1 remaining voters): TransferLeadership{c}"},
		"b is back, c sees it first":  {compared(finds("a", "b", cutLink), olderAgent("b", 0), finds("c", "b", newLink)), badLink + "b: bad link, packets between it and a are dropped; c reaches 1 of the 1 remaining voters)"},
		"b is back, and says so":      {compared(finds("a", "b", cutLink), finds("b", "a", newLink)), stays},
		"b is back, we reach only c":  {compared(finds("a", "b", cutLink), finds("b", "c", newLink)), badLink + "b: bad link, packets between it and a are dropped; c reaches 1 of the 1 remaining voters)"},
		"older agents say nothing":    {compared(olderAgent("b", 0), olderAgent("c", 0)), stays},
		"older agents hear all":       {compared(olderAgent("b", 0, "a", "c"), olderAgent("c", 0, "a", "b")), stays},
		"one end measures, as up":     {compared(olderAgent("b", 0, "a"), cares("c", func(c *cluster.Care) { c.Hears = []string{"a"} })), stays},
		"two followers are cut":       {compared(linked(cutLink, "bc")), badLink + "b: bad link, packets between it and c are dropped; a reaches 1 of the 1 remaining voters; c: bad link, packets between it and b are dropped; a reaches 1 of the 1 remaining voters)"},
		"five, e is down, cut from b": {comparedFive(linked(cutLink, "ae", "be", "ce", "de", "ab")), forLink + "packets between it and b, e are dropped; c reaches 2 of the 3 remaining voters): TransferLeadership{c}"},

		"it loses packets":        {compared(linked(late(8), "ab", "ac")), forLink + "8% of the probes on its links are lost or late, against 0% for b): TransferLeadership{b}"},
		"it loses few":            {compared(linked(late(7), "ab", "ac")), stays},
		"all lose some":           {compared(linked(late(27), "ab", "ac"), linked(late(5), "bc")), stays},
		"its machine is busy":     {compared(linked(late(40), "ab", "ac"), finds("a", "a", late(20))), stays},
		"the others hardly probe": {compared(linked(late(40), "ab", "ac"), linked(cluster.Link{Probes: 30}, "bc")), stays},
		"a follower loses some":   {compared(linked(late(20), "ac", "bc")), badLink + "c: bad link, 20% of the probes on its links are lost or late, against 0% for a)"},

		"only small packets reach an unheard voter": {compared(down("c", time.Hour), finds("a", "c", smallMTU), finds("b", "c", smallMTU), peers("a", "b", "c", "d"), asks("d")),
			"keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy; c: bad link, its etcd responds to the leader's small packets, but large ones are dropped)"},
		"at risk, and the others are slow": {compared(cloud, fsyncs("b", 300, 300), fsyncs("c", 300, 300), func(o *Observation) { o.Machines.Uneasy = []string{"i-a"} }),
			named + "b: slow, an fsync takes 300ms, against 2ms on a, 300ms on c; c: slow, an fsync takes 300ms, against 2ms on a, 300ms on b)"},
	}
}

// underB is node a as a follower, whose agent does not hear the leader's.
func underB(opts ...opt) Observation {
	mute := func(o *Observation) {
		o.Reports = slices.DeleteFunc(o.Reports, func(r cluster.Report) bool { return r.Name == "b" })
	}
	base := []opt{func(o *Observation) { o.Process.Stale = cluster.Stale{} }, measured, linked(smallMTU, "ab", "bc"), outdoneSince(electAfter)}
	return ring("b", append(append(base, opts...), mute)...)
}

func electRows() map[string]row {
	const (
		follows = "serve: voter: following the leader"
		elects  = "serve: starting an election: the leader's links do not reach a quorum, and this node's do (b): ForceElection{}"
	)
	longerLog := says("c", func(r *cluster.Report) { r.Disk.Index++ })
	return map[string]row{
		"the leader reaches nobody":  {underB(), elects},
		"not for long enough":        {underB(outdoneSince(electAfter - 1)), follows},
		"c has a longer log":         {underB(longerLog), follows},
		"and has not acted":          {underB(longerLog, outdoneSince(2*electAfter)), elects},
		"the leader reaches c":       {underB(linked(late(0), "bc")), follows},
		"the leader reaches us":      {underB(linked(late(0), "ab")), follows},
		"we reach nobody either":     {underB(linked(smallMTU, "ac")), follows},
		"an older agent misses it":   {underB(olderAgent("c", 0, "a")), elects},
		"an older agent hears it":    {underB(olderAgent("c", 0, "a", "b")), follows},
		"an older agent hears none":  {underB(olderAgent("c", 0)), follows},
		"a pause":                    {underB(paused), follows},
		"the pause is unread":        {underB(ledger(func(l *Ledger) { l.Lock = cluster.Unknown[cluster.Lock]() })), elects},
		"our reads hang":             {underB(sick(time.Second), func(o *Observation) { o.Local, o.Members = voters("a", "b", "c"), cluster.Unknown[[]cluster.Member]() }, ledBy("b")), elects},
		"etcd must stop":             {underB(storeDown, func(o *Observation) { o.ToldOver = "c" }), "fence: stopping etcd: another agent reports a newer epoch (c): StopEtcd{}"},
		"etcd is of another cluster": {underB(ledger(func(l *Ledger) { l.Foreign = "x" })), "refuse: " + Code("etcd_wrong_epoch").Text() + " (x)"},
	}
}

func ledBy(name string) opt {
	return func(o *Observation) {
		e := o.Etcd.Value()
		e.Leader, e.MemberID = id(name), id("a")
		o.Etcd = cluster.Known(e)
	}
}

func askOutdone(o Observation) string { return fmt.Sprint(Outdone(o)) }

func outdoneRows() map[string]row {
	return map[string]row{
		"a leader like the others":          {compared(), "false"},
		"a slow leader":                     {compared(fsyncs("a", 300, 300)), "true"},
		"better links, but a slower disk":   {compared(linked(cutLink, "ab"), fsyncs("c", 300, 300)), "false"},
		"an older agent's link is measured": {compared(linked(cutLink, "ac"), olderAgent("b", 0)), "true"},
		"five, its own probe fails too":     {comparedFive(ledBy("b"), linked(cutLink, "ab", "bc", "bb")), "false"},
		"a leader that reaches nobody":      {compared(linked(smallMTU, "ab", "ac")), "false"},
		"a follower of such a leader":       {underB(), "true"},
		"five, one follower reaches it":     {comparedFive(ledBy("b"), linked(cutLink, "ab", "bc", "bd")), "true"},
		"five, two followers reach it":      {comparedFive(ledBy("b"), linked(cutLink, "ab", "bc")), "false"},
		"five, we are the one that does":    {comparedFive(ledBy("b"), linked(cutLink, "bc", "bd", "be")), "false"},
		"five, we reach too few ourselves":  {comparedFive(ledBy("b"), linked(cutLink, "ab", "bc", "bd", "ac", "ad")), "false"},
	}
}
