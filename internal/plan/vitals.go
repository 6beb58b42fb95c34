package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// This file compares two voters as leaders. The margins are wide enough that equal noise, of any
// size, makes neither of them worse.
const (
	// Links are worse if they have lossFactor times the other's late probes, plus lossMargin.
	lossFactor = 4
	lossMargin = 16
)

// vitals is what the agents have measured at one voter.
type vitals struct {
	cluster.Member
	care cluster.Care // zero if its agent is not heard
}

// panel is the vitals of all voters.
type panel []vitals

// measure returns the panel of the member list that our etcd last gave.
func measure(o Observation) (p panel) {
	for _, m := range cluster.Voters(KnownMembers(o)) {
		r, _ := o.reportOf(m)
		if m.ID == o.Etcd.Value().MemberID {
			r.Care = o.Care.Own
		}
		p = append(p, vitals{m, r.Care})
	}
	return p
}

// KnownMembers is the linearizable member list, or else the last one that our etcd gave.
func KnownMembers(o Observation) []cluster.Member {
	if o.Members.Known() {
		return o.Members.Value()
	}
	return o.Local
}

func (p panel) of(id cluster.MemberID) vitals {
	voter, _ := cluster.First(p, func(v vitals) bool { return v.ID == id })
	return voter
}

// link is the path between two voters, as both ends have measured it. It is neither up nor down
// if it is not measured, or has only begun to fail or to work.
type link struct {
	up, down, largeOnly bool
	unheard             bool // it is not measured, and an agent at one end hears others, but not the other end
	guessed             bool // it is not measured: up only says that the agents hear each other
	probes, late        int
}

func between(a, b vitals) link {
	x, y := a.care.LinkTo(b.ID), b.care.LinkTo(a.ID)
	l := link{down: cluster.Cut(x, y), largeOnly: x.LargeOnly || y.LargeOnly, probes: x.Probes + y.Probes, late: x.Late + y.Late}
	if x.Member == 0 && y.Member == 0 { // until the link is measured, whom the agents hear stands in
		l.up = slices.Contains(a.care.Hears, b.Name) || slices.Contains(b.care.Hears, a.Name)
		l.guessed, l.unheard = true, !l.up && len(a.care.Hears)+len(b.care.Hears) > 0
		return l
	}
	l.up = x.Failed+y.Failed == 0 && !x.New && !y.New
	return l
}

// handicap is how one voter is clearly worse than another. The zero value says that it is not.
type handicap struct {
	kind  string // of ailment
	why   string // with both voters' metrics
	isCut bool   // it reaches fewer voters
}

// handicap compares links only by the paths to the remaining voters: the two share the one between them.
func (p panel) handicap(v, than vitals) handicap {
	thirds := slices.DeleteFunc(slices.Clone(p), func(x vitals) bool { return x.ID == v.ID || x.ID == than.ID })
	if why := fewerLinks(v, than, thirds); why != "" {
		return handicap{kind: ailsBadLink, why: why, isCut: true}
	}
	if isFaster(p.pace(than).High, p.pace(v).Low) {
		return handicap{kind: ailsSlow, why: p.describePace(v)}
	}
	if why := lossierLinks(v, than, thirds); why != "" {
		return handicap{kind: ailsBadLink, why: why}
	}
	return handicap{}
}

// outdoes reports that a is clearly better than b in one respect, and clearly worse in none.
// So b never outdoes a at the same time.
func (p panel) outdoes(a, b vitals) bool {
	return p.handicap(b, a).kind != "" && p.handicap(a, b).kind == ""
}

// worst returns the voter's first handicap against any other.
func (p panel) worst(v vitals) handicap {
	for _, other := range p {
		if h := p.handicap(v, other); h.kind != "" {
			return h
		}
	}
	return handicap{}
}

// fewerLinks counts a link in doubt against the better voter. A voter that is down costs both the same.
func fewerLinks(v, than vitals, thirds []vitals) string {
	var cut []string
	doubtful, fault := 0, "packets"
	for _, third := range thirds {
		if l := between(v, third); l.down {
			if cut = append(cut, third.Label()); l.largeOnly {
				fault = "large packets"
			}
		}
		// Hearing an agent says nothing of its etcd, so it is no advantage over a voter that hears it too.
		if l := between(than, third); !l.up || l.guessed && slices.Contains(v.care.Hears, third.Name) {
			doubtful++
		}
	}
	if len(cut) <= doubtful {
		return ""
	}
	return fmt.Sprintf("%s between it and %s are dropped; %s reaches %d of the %d remaining voters", fault, strings.Join(cut, ", "), than.Label(), len(thirds)-doubtful, len(thirds))
}

// lossierLinks discounts the probes that are late inside the voter's own machine. A leader under
// full load responds late, and so would the next one.
func lossierLinks(v, than vitals, thirds []vitals) string {
	var ours, theirs link
	for _, third := range thirds {
		if a, b := between(v, third), between(than, third); !b.down && 3*b.probes >= a.probes {
			ours.probes, ours.late = ours.probes+a.probes, ours.late+a.late
			theirs.probes, theirs.late = theirs.probes+b.probes, theirs.late+b.late
		}
	}
	own := v.care.LinkTo(v.ID)
	expected := max(share(theirs.late, theirs.probes), share(own.Late, own.Probes)) * float64(ours.probes)
	if float64(ours.late) < lossFactor*expected+lossMargin {
		return ""
	}
	return fmt.Sprintf("%.0f%% of the probes on its links are lost or late, against %.0f%% for %s", 100*share(ours.late, ours.probes), 100*share(theirs.late, theirs.probes), than.Label())
}

func share(part, of int) float64 { return float64(part) / float64(max(of, 1)) }
