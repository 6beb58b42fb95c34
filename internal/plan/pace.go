package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file estimates how fast a quorum commits. A change of leader or voter that is made for speed
// asks here first.

// One time is clearly shorter than another if paceFactor times it, plus paceMargin, is still no longer.
const (
	paceFactor = 3
	paceMargin = 25 * time.Millisecond
)

// isFaster reports that one member's slow times are clearly shorter than another's fast ones.
// What is not measured is never faster.
func isFaster(high, thanLow time.Duration) bool {
	return high > 0 && paceFactor*high+paceMargin <= thanLow
}

// fsyncs falls back on the last measurement until there are enough samples. That one shows a slow disk
// only if the agent says so itself.
func (v vitals) fsyncs() cluster.Timing {
	switch c := v.care; {
	case c.Fsyncs.High > 0:
		return c.Fsyncs
	case c.Slow:
		return cluster.Timing{Low: c.Fsync, Median: c.Fsync, High: c.Fsync}
	default:
		return cluster.Timing{Median: c.Fsync, High: c.Fsync}
	}
}

// delay is how late the member's etcd responds to all other voters. One observer is enough only if
// its own etcd responds to it at once: otherwise the cause could be at its end.
func (p panel) delay(v vitals) (least cluster.Timing) {
	var seen []cluster.Timing
	var own cluster.Timing
	for _, by := range p {
		if l := by.care.LinkTo(v.ID); by.ID != v.ID && l.Probes > 0 {
			seen, own = append(seen, l.Delay), by.care.LinkTo(by.ID).Delay
		}
	}
	if len(seen) == 0 || len(seen) == 1 && own.Median > 0 {
		return least
	}
	least = seen[0]
	for _, d := range seen {
		least = cluster.Timing{Low: min(least.Low, d.Low), Median: min(least.Median, d.Median), High: min(least.High, d.High)}
	}
	return least
}

// pace is what the member adds to a write that needs it: the wait for its etcd to run, and an fsync.
// It is zero until the disk is measured.
func (p panel) pace(v vitals) cluster.Timing {
	disk, delay := v.fsyncs(), p.delay(v)
	if disk.High == 0 {
		return disk
	}
	return cluster.Timing{Low: disk.Low + delay.Low, Median: disk.Median + delay.Median, High: disk.High + delay.High}
}

// isOutpaced reports that another voter is clearly faster.
func (p panel) isOutpaced(v vitals) bool {
	return slices.ContainsFunc(p, func(other vitals) bool { return isFaster(p.pace(other).High, p.pace(v).Low) })
}

// commitTime is how long a slow write would take under that leader: it waits for the leader, and for the
// fastest followers that make a quorum with it. It is 0 if too few of them are measured.
func (p panel) commitTime(leader vitals) time.Duration {
	var followers []time.Duration
	for _, v := range p {
		if high := p.pace(v).High; v.ID != leader.ID && high > 0 && !between(leader, v).down {
			followers = append(followers, high)
		}
	}
	needed := len(p) / 2
	if len(followers) < needed {
		return 0
	}
	slices.Sort(followers)
	return slices.Max(append(followers[:needed], p.pace(leader).High))
}

// losesQuorum reports that the voter would not stay the leader. Raft deposes a leader whose quorum
// needs an election timeout to respond. A leader that is as slow stays, because its clock stalls too.
func (p panel) losesQuorum(v vitals) bool { return p.commitTime(v) >= SlowFsync }

// commitsFaster reports that a quorum would commit clearly faster under that voter than under the leader.
func (p panel) commitsFaster(v, leader vitals) bool {
	if !p.outdoes(v, leader) || p.losesQuorum(v) {
		return false
	}
	return p.handicap(leader, v).kind == ailsBadLink || isFaster(p.commitTime(v), p.pace(leader).Low)
}

// slowPaces returns the usual times of the voters that are late, and clearly slower than another.
func slowPaces(o Observation) (usual []time.Duration) {
	p := measure(o)
	for _, v := range p {
		if o.isLate(v.Member) && p.isOutpaced(v) {
			usual = append(usual, p.pace(v).Median)
		}
	}
	return usual
}

// isAsSlow reports that the learner is little faster than a late voter. It would be late too, but
// that cannot be observed: a learner serves no linearizable reads.
func (s standing) isAsSlow(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	high := measure(o).pace(vitals{s.Member, r.Care}).High
	return slices.ContainsFunc(slowPaces(o), func(usual time.Duration) bool { return paceFactor*high > usual })
}

// describePace names the larger part of the voter's pace, and gives its median beside those of the others.
func (p panel) describePace(v vitals) string {
	text, part := "an fsync takes ", vitals.fsyncs
	if p.delay(v).Median > v.fsyncs().Median {
		text, part = "its etcd may be short of CPU or memory, because it responds after ", p.delay
	}
	text += roundPace(part(v).Median)
	joint := ", against "
	for _, other := range p {
		if other.ID != v.ID && other.fsyncs().Median > 0 {
			text, joint = text+joint+roundPace(part(other).Median)+" on "+other.Label(), ", "
		}
	}
	return text
}

func roundPace(d time.Duration) string {
	return max(d.Round(time.Millisecond), time.Millisecond).String()
}
