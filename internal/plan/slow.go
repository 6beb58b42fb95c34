package plan

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The kinds of ailment. None of them is a reason to remove anybody.
const (
	ailsPaused    = "paused"
	ailsSlow      = "slow"
	ailsSlowToo   = "slow too" // no other voter is clearly faster, so it is not named
	ailsBadLink   = "bad link"
	ailsHung      = "hung"
	ailsCutOff    = "cut off"
	ailsDown      = "down"
	ailsStarting  = "starting"
	ailsStopped   = "stopped"
	ailsUnheard   = "unheard"
	ailsUncertain = "uncertain"
	ailsUnproven  = "unreached"
)

// BadLink is the kind of ailment of a voter whose links drop packets.
const BadLink = ailsBadLink

// SlowVoter is the kind of ailment of a voter that is clearly slower than another.
const SlowVoter = ailsSlow

// lookedFor is how long a new leader looks for an etcd that is well by its own agent's
// word before it says that it does not reach it: two time-outs of a look.
const lookedFor = 2 * time.Second

// hearsayAge is how long after a machine's death other agents' reports may still say that they hear it.
const hearsayAge = 8 * time.Second

// Passes says that an ailment of that kind is over once the member's own agent
// says that its etcd is well, whoever else has not heard of it yet.
func Passes(kind string) bool {
	switch kind {
	case ailsStarting, ailsStopped, ailsDown, ailsUnheard, ailsUncertain:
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
	if f.Kind == "" || f.Kind == ailsSlowToo {
		f = s.handicapped(o)
	}
	return f
}

// handicapped names a voter that is clearly worse than another. That is no sign of
// life or of death, so it is no finding.
func (s standing) handicapped(o Observation) cluster.Ailment {
	p := measure(o)
	h := p.worst(p.of(s.ID))
	return cluster.Ailment{Member: s.ID, Kind: h.kind, Why: h.why}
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
	case care.Slow && measure(o).isOutpaced(vitals{s.Member, care}):
		return is(ailsSlow, measure(o).describePace(vitals{s.Member, care}))
	case care.Slow:
		return is(ailsSlowToo)
	case s.healthy:
		return cluster.Ailment{}
	case care.Hung && care.Loading:
		return is(ailsHung, "its etcd has not responded since it started; it may still be loading its database")
	case care.Hung:
		return is(ailsHung, "its etcd is running but does not respond to its own agent")
	case r.Restarting && r.Stale.Why != "":
		return is(ailsStarting, "its etcd is doing a planned restart")
	case r.Restarting:
		return is(ailsStopped, "its agent has stopped its etcd")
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
	case o.Care.Own.LinkTo(s.ID).LargeOnly:
		return is(ailsBadLink, "its etcd responds to the leader's small packets, but large ones are dropped")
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

// hampered says that the voter's pace or links make it a poor leader.
func (s standing) hampered(o Observation) bool {
	kind := s.ailment(o).Kind
	return kind == ailsSlow || kind == ailsBadLink
}

// isImpaired reports that the voter is hampered, late for any other reason, or cannot use the ledger.
func (s standing) isImpaired(o Observation) bool {
	return s.hampered(o) || o.isLate(s.Member) || s.isStoreless(o)
}

// leadsPoorly reports that no transfer that could wait should choose the voter.
func (s standing) leadsPoorly(o Observation) bool {
	p := measure(o)
	return s.isImpaired(o) || p.losesQuorum(p.of(s.ID))
}

// comesBack says that the voter's etcd restarts, or that it is next: it may just have handed
// over for that. Where ours is to restart too, or a late voter holds it up, it may be long until its turn.
func (s standing) comesBack(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	return r.Restarting || s.isToRestart(o) && o.Process.Stale.Why == "" && len(o.lateDuringStop(s.ID)) == 0
}

func (s standing) isToRestart(o Observation) bool {
	r, _ := o.reportOf(s.Member)
	return r.Stale.Why != ""
}

// withAilments adds to a reason what is known of those that are not well.
func withAilments(o Observation, d Decision) Decision {
	waits := len(joiners(o, survey(o))) > 0
	for _, a := range Ailments(o) {
		switch {
		case a.Kind == ailsUnheard || a.Kind == ailsDown: // the reason says so already
		case a.Kind == ailsUncertain && !waits: // nobody asks whether it is dead
		case a.Kind == ailsSlow || a.Kind == ailsBadLink:
			d = d.addingMeasured(a.Name+": "+a.Kind+", ", a.Why)
		default:
			d = d.adding(a.Name + ": " + a.Kind + ", " + a.Why)
		}
	}
	return d
}
