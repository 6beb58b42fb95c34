package plan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestPlacement(t *testing.T)     { check(t, placementRows()) }
func TestMisplaced(t *testing.T)     { checkAs(t, misplacedRows(), askMisplaced) }
func TestNextPlacement(t *testing.T) { checkAs(t, nextPlacementRows(), askNextPlacement) }

// inRegions puts the discovered peers, in order, in these regions. Peer b of region 2 is in zone 2b.
func inRegions(regions ...string) opt {
	return func(o *Observation) {
		v := o.View.Value()
		v.Peers = machines([]string{"a", "b", "c", "d", "e"}[:len(regions)]...)
		for i, r := range regions {
			v.Peers[i].Region, v.Peers[i].Zone = r, r+v.Peers[i].Name
		}
		o.View = cluster.Known(v)
	}
}

// leaderZones sets --leader-zones on every node.
func leaderZones(zones ...string) opt {
	return func(o *Observation) {
		o.Settings.LeaderZones, o.Reports = zones, slices.Clone(o.Reports)
		for i := range o.Reports {
			o.Reports[i].Care.LeaderZones = zones
		}
	}
}

func applied(name string, index uint64) opt {
	return probe(name, func(_ *Observation, p *Probe) { p.State.Applied = index })
}

func misplacedFor(d time.Duration) opt {
	return func(o *Observation) { o.Care.Misplaced = o.Now.Add(-d) }
}

// undone has a transfer to a faster voter follow the last placement.
func undone(after time.Duration) opt {
	return func(o *Observation) { o.Care.Relief.At = o.Care.Placed.At.Add(after) }
}

func triedPlacing(ago time.Duration, inARow int) opt {
	return func(o *Observation) { o.Care.Placed = cluster.Placement{At: o.Now.Add(-ago), InARow: inARow} }
}

// farLeader is a in a region of its own, and b and c in another. All agents follow a.
func farLeader(opts ...opt) Observation {
	follow := func(o *Observation) {
		for i := range o.Reports {
			r := &o.Reports[i]
			r.Zone, r.Etcd.MemberID, r.Etcd.Leader, r.Etcd.Term = "", id(r.Name), id("a"), 5
		}
	}
	return house3(follow, inRegions("1", "2", "2"), misplacedFor(placeAfter), and(opts...))
}

func placementRows() map[string]row {
	const (
		moves = "keep: transferring leadership to a preferred zone or region ("
		toB   = moves + "b is in 2b): TransferLeadership{b}"
		toC   = moves + "c is in 2c): TransferLeadership{c}"
		stays = "keep: no membership change is needed (3 of 3 voters healthy)"
		cDown = "keep: a voter is unhealthy; it stays a member because it is not known to be lost (2 of 3 voters healthy"
	)
	c := func(f func(*cluster.Report)) opt { return says("c", f) }
	foreign := func(r *cluster.Report) { r.Etcd.Foreign = true }
	adopting := and(inRegions("", "", ""), says("b", foreign), func(o *Observation) { o.Process.Foreign = true })
	return map[string]row{
		"an adopted leader":             {farLeader(adopting), "keep: transferring leadership to an etcd that quorate started, so that this one can be stopped: TransferLeadership{c}"},
		"every etcd is adopted":         {farLeader(adopting, c(foreign)), stays},
		"adopted, in the larger region": {farLeader(adopting, inRegions("1", "1", "2")), stays},
		"adopted, only for a moment":    {farLeader(adopting, misplacedFor(placeAfter-time.Second)), stays},

		"the smaller region":            {farLeader(), toB},
		"the longer log of that region": {farLeader(applied("c", 1001)), toC},
		"the larger region":             {farLeader(inRegions("1", "1", "2")), stays},
		"a tie":                         {farLeader(inRegions("1", "2", "3")), stays},
		"no regions":                    {farLeader(inRegions("", "", "")), stays},
		"one region is unknown":         {farLeader(inRegions("", "2", "2")), stays},
		"only for a moment":             {farLeader(misplacedFor(placeAfter - time.Second)), stays},

		"a listed zone":             {farLeader(leaderZones("2c")), toC},
		"a listed region":           {farLeader(leaderZones("1")), stays},
		"the first that is listed":  {farLeader(leaderZones("2c", "1", "2")), toC},
		"the first has no voter":    {farLeader(leaderZones("9", "2", "1")), toB},
		"nothing listed has one":    {farLeader(leaderZones("9")), stays},
		"a node's own zone":         {farLeader(leaderZones("x"), c(func(r *cluster.Report) { r.Zone = "x" })), moves + "c is in x): TransferLeadership{c}"},
		"the leader's own zone":     {farLeader(leaderZones("x", "2"), func(o *Observation) { o.Self.Zone = "x" }), stays},
		"the listed one is behind":  {farLeader(leaderZones("2c"), applied("b", 5000)), stays},
		"another list at the voter": {farLeader(leaderZones("2c"), c(func(r *cluster.Report) { r.Care.LeaderZones = nil })), "keep: leadership stays outside the preferred zones: the voter that should lead has a different --leader-zones (c)"},

		"44 s after an attempt":          {farLeader(triedPlacing(44*time.Second, 1)), stays},
		"45 s after the second":          {farLeader(triedPlacing(45*time.Second, 2)), toB},
		"89 s after the third":           {farLeader(triedPlacing(89*time.Second, 3)), stays},
		"11 minutes after very many":     {farLeader(triedPlacing(11*time.Minute, 99)), stays},
		"12 minutes after very many":     {farLeader(triedPlacing(12*time.Minute, 99)), toB},
		"a slow disk sent it here":       {farLeader(unburdened(4 * time.Minute)), stays},
		"a placement was undone at once": {farLeader(triedPlacing(time.Hour, 1), undone(burdened-1)), stays},
		"a day ago":                      {farLeader(triedPlacing(setbackCounts, 1), undone(time.Second)), toB},
		"it held for a while":            {farLeader(triedPlacing(time.Hour, 1), undone(burdened)), toB},
		"that was long ago":              {farLeader(unburdened(5 * time.Minute)), toB},
		"one disk there is slow":         {farLeader(slow("b")), toC},

		"paused":                    {farLeader(paused), "keep: maintenance is paused (ann: upgrade)"},
		"a voter is to restart":     {farLeader(isStale("c")), stays},
		"a voter has restarted":     {farLeader(c(func(r *cluster.Report) { r.Reconnecting = true })), stays},
		"a defragmentation":         {farLeader(func(o *Observation) { o.Care.Busy = "defragmenting c" }), stays},
		"an agent cannot hold":      {farLeader(silent("c")), stays},
		"a voter has just failed":   {farLeader(down("c", 19*time.Second)), cDown + ")"},
		"a voter has long failed":   {farLeader(down("c", 20*time.Second)), toB},
		"an unreached voter serves": {farLeader(unwell("c", func(r *cluster.Report) { r.Etcd.Healthy = true })), cDown + "; c: unreached, its agent reports a healthy etcd, but the leader cannot reach it)"},
	}
}

// askMisplaced also says whether other work holds the transfer back.
func askMisplaced(o Observation) string {
	switch {
	case !Misplaced(o):
		return "no"
	case !undisturbed(o, survey(o)):
		return "later"
	}
	return "yes"
}

func misplacedRows() map[string]row {
	onlyC := leaderZones("2c")
	joining := func(o *Observation) { o.Members = cluster.Known(append(voters("a", "b", "c"), learner("d"))) }
	full := etcd(func(e *cluster.EtcdState) { e.Alarms = []cluster.Alarm{{Member: id("b"), Kind: cluster.NoSpace}} })
	adopted := and(inRegions("1", "2", "1"), func(o *Observation) { o.Process.Foreign = true })
	return map[string]row{
		"an adopted leader":         {farLeader(adopted), "yes"},
		"its reliever is slow":      {farLeader(adopted, slow("c")), "no"},
		"its reliever has no agent": {farLeader(adopted, silent("c")), "no"},
		"the smaller region":        {farLeader(), "yes"},
		"a follower":                {farLeader(etcd(func(e *cluster.EtcdState) { e.Leader = id("b") })), "no"},
		"discovery fails":           {farLeader(leaderZones("1", "x"), says("c", func(r *cluster.Report) { r.Zone = "x" }), sourceDown), "no"},
		"the voter is down":         {farLeader(onlyC, down("c", time.Hour)), "no"},
		"its disk is slow":          {farLeader(onlyC, slow("c")), "no"},
		"it may be interrupted":     {farLeader(onlyC, func(o *Observation) { o.Machines.Uneasy = []string{"i-c"} }), "no"},
		"a voter departs":           {farLeader(state("c", cluster.Terminating)), "later"},
		"a voter is drained":        {farLeader(func(o *Observation) { o.Drain = Drain{ID: id("c"), At: o.Now} }), "later"},
		"a removal is planned":      {farLeader(func(o *Observation) { o.Drain = Drain{Since: o.Now} }), "later"},
		"a learner":                 {farLeader(joining), "later"},
		"the leader is to restart":  {farLeader(func(o *Observation) { o.Process.Stale.Why = StaleDefrag }), "later"},
		"no space":                  {farLeader(full), "later"},
	}
}

func askNextPlacement(o Observation) string {
	p := NextPlacement(o.Care.Placed, o.Now)
	return fmt.Sprint(p.InARow, " ", o.Now.Sub(p.At))
}

func nextPlacementRows() map[string]row {
	return map[string]row{
		"the first":          {see(), "1 0s"},
		"in a row":           {see(triedPlacing(29*time.Minute, 4)), "5 0s"},
		"after a long pause": {see(triedPlacing(30*time.Minute, 4)), "1 0s"},
	}
}
