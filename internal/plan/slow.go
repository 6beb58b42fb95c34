package plan

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// What makes a disk slow, and well again. Etcd calls an election after a second
// of silence, and a leader's disk is silence to those who wait for their writes.
const (
	fsyncSlow = time.Second            // twice in a row: slow
	fsyncHung = 3 * time.Second        // once is enough
	fsyncWell = 100 * time.Millisecond // five in a row: well
	beatsSlow = 2
	beatsWell = 5
)

// Pulse judges a disk by how long it takes, again and again, to make a few bytes
// durable. It takes fewer beats to fall ill than to recover, so that a disk on
// the brink does not change its mind all the time. The zero Pulse is well.
type Pulse struct {
	Slow bool
	row  int // beats in a row that speak for the other state
}

// Beat is the pulse after one more measurement; one that is still under way
// counts with what it has taken so far.
func (p Pulse) Beat(took time.Duration) Pulse {
	speaks, needed := took >= fsyncSlow, beatsSlow
	if p.Slow {
		speaks, needed = took < fsyncWell, beatsWell
	}
	switch {
	case !speaks:
		p.row = 0
	case took >= fsyncHung:
		p.row = needed
	default:
		p.row++
	}
	if p.row >= needed {
		return Pulse{Slow: !p.Slow}
	}
	return p
}

// The kinds of ailment. None of them is a reason to remove anybody.
const (
	ailsPaused    = "paused"
	ailsSlow      = "slow"
	ailsHung      = "hung"
	ailsCutOff    = "cut off"
	ailsDown      = "down"
	ailsStarting  = "starting"
	ailsUnheard   = "unheard"
	ailsUncertain = "uncertain"
	ailsUnproven  = "unreached"
)

// lookedFor is how long a new leader looks for an etcd that is well by its own agent's
// word before it says that it does not reach it: two time-outs of a look.
const lookedFor = 2 * time.Second

// hearsayAge is how long after a machine's death other agents' reports may still say that they hear it.
const hearsayAge = 8 * time.Second

// Passes says that an ailment of that kind is over once the member's own agent
// says that its etcd is well, whoever else has not heard of it yet.
func Passes(kind string) bool {
	switch kind {
	case ailsStarting, ailsDown, ailsUnheard, ailsUncertain:
		return true
	}
	return false
}

// ailment is what is the matter with a voter, as far as is known; the zero value
// when nothing is. Of one that has fallen silent it is, for --dead-after, what was
// known last: reports are late where machines are busy.
func (s standing) ailment(o Observation) cluster.Ailment {
	f, last := s.finding(o), s.probe.Ailed
	if silent := f.Kind == ailsUnheard || f.Kind == ailsUncertain; silent && last.Kind != "" && s.probe.Silent < o.Settings.DeadAfter {
		last.Why += ", at its last report"
		return last
	}
	return f
}

// finding is what this observation tells of a voter, by its own agent's word and
// the others'. Its own word comes first: it sees the process and the disk.
func (s standing) finding(o Observation) cluster.Ailment {
	r, heard := o.reportOf(s.Member) // none is the zero report, in which nothing is the matter
	own := s.ID == o.Etcd.Value().MemberID
	care := r.Care
	if own {
		care, heard = o.Care.Own, true
	}
	is := func(kind string, why ...any) cluster.Ailment {
		return cluster.Ailment{Member: s.ID, Kind: kind, Why: fmt.Sprint(why...)}
	}
	switch {
	case care.Paused:
		return is(ailsPaused, "its etcd is stopped by a signal")
	case care.Slow:
		return is(ailsSlow, "an fsync takes ", care.Fsync.Round(time.Millisecond))
	case s.healthy:
		return cluster.Ailment{}
	case care.Hung:
		return is(ailsHung, "its etcd is running but does not respond to its own agent")
	case r.Restarting:
		return is(ailsStarting, "its etcd is doing a planned restart")
	case heard && !r.Etcd.Running:
		return is(ailsDown, "its etcd is not running")
	case r.Crashes >= crashLoop && r.Etcd.MemberID == 0:
		return is(ailsDown, "its etcd has exited ", r.Crashes, " times")
	case heard && r.Etcd.MemberID == 0:
		return is(ailsStarting, "its etcd is running but has not yet responded to its own agent")
	case heard && r.Etcd.MemberID != s.ID:
		return is(ailsUnheard, "another member's etcd is running at its address")
	case heard && !r.Etcd.Healthy:
		return is(ailsCutOff, "its etcd is running but has no leader")
	case heard && (s.probe.UnhealthySince.IsZero() || o.Now.Sub(s.probe.UnhealthySince) < lookedFor):
		return cluster.Ailment{}
	case heard:
		return is(ailsUnproven, "its agent reports a healthy etcd, but the leader cannot reach it")
	}
	switch by := o.hearers(s.Name); {
	case len(by) > 0 && o.Now.Sub(s.probe.UnhealthySince) < hearsayAge:
		return is(ailsUncertain, "its agent has just stopped responding")
	case len(by) > 0:
		return is(ailsCutOff, "the leader cannot reach it, but ", strings.Join(by, " "), " can reach its agent")
	case !s.certain(o):
		return is(ailsUncertain, "its agent is unresponsive, and too few other agents respond to confirm that it is down")
	}
	return is(ailsUnheard, "no agent can reach it")
}

// Ailment is a voter's, with its name.
type Ailment struct {
	Name string
	cluster.Ailment
}

// Ailments are those of all voters, in the keeper's eyes.
func Ailments(o Observation) (all []Ailment) {
	if !o.IsKeeper() {
		return nil
	}
	o = o.withAnswers()
	for _, s := range survey(o).voters {
		if a := s.ailment(o); a.Kind != "" {
			all = append(all, Ailment{s.Label(), a})
		}
	}
	return all
}

// slow says that the voter's disk is.
func (s standing) slow(o Observation) bool { return s.ailment(o).Kind == ailsSlow }

// comesBack says that the voter's etcd restarts, or that it is next: it may just have handed
// over for that. Where ours is to restart, too, it may be long until its turn.
func (s standing) comesBack(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	return r.Restarting || s.isToRestart(o) && o.Process.Stale.Why == ""
}

func (s standing) isToRestart(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	return r.Stale.Why != ""
}

// burdened is how long the lead stays, at least, after a slow leader has handed
// it over: where all disks are on the brink it would go round and round.
const burdened = time.Minute

// LeaderSlow is the reason of a leadership transfer away from a slow disk.
const LeaderSlow Code = "leader_slow"

// unburden moves the lead off a slow disk. Everybody stays a member.
func unburden(o Observation, h house) (Decision, bool) {
	if !o.Care.Own.Slow || within(o.Now.Sub(o.Care.Unburdened), burdened) {
		return Decision{}, false
	}
	to, ok := successor(o, h)
	if !ok || to.slow(o) || to.comesBack(o) {
		return do(VerbKeep, "leader_slow_no_successor", nil), true
	}
	d := do(VerbKeep, LeaderSlow, nil, TransferLeadership{To: to.ID, Name: to.Label()})
	return d.addingMeasured("", o.Care.Own.Fsync.Round(time.Millisecond).String()+" per fsync"), true
}

// withAilments adds to a reason what is known of those that are not well.
func withAilments(o Observation, d Decision) Decision {
	waits := len(joiners(o, survey(o))) > 0
	for _, a := range Ailments(o) {
		switch {
		case a.Kind == ailsUnheard || a.Kind == ailsDown: // the reason says so already
		case a.Kind == ailsUncertain && !waits: // nobody asks whether it is dead
		case a.Kind == ailsSlow:
			d = d.addingMeasured(a.Name+": "+a.Kind+", ", a.Why)
		default:
			d = d.adding(a.Name + ": " + a.Kind + ", " + a.Why)
		}
	}
	return d
}
