package sim

import (
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// firstSplitSeed is the first seed of the schedules that try to split a cluster in two.
const firstSplitSeed = 1_000_000_000

// splitFaults are drawn in those schedules. They are aimed at a second epoch beside a living one.
var splitFaults = []fault{
	{"declare the others gone", 20, (*World).declareOthersGone},
	{"wrong answers", 8, (*World).wrongAnswers},
	{"right answers", 3, (*World).correctDiscovery},
	{"second group", 6, (*World).secondGroup},
	{"idle", 6, func(w *World) { w.idle = !w.idle }},
	{"store cut", 10, func(w *World) { w.onOne(func(w *World, m *machine) { w.cutStore(m, !m.storeCut) }) }},
	{"store back", 5, (*World).storeBack},
	{"store", 2, func(w *World) { w.store.down = !w.store.down }},
	{"partition", 3, (*World).partition},
	{"heal network", 8, (*World).healNetwork},
	{"freeze", 4, func(w *World) { w.onOne((*World).freeze) }},
	{"crash agent", 5, func(w *World) { w.onOne((*World).crashAgent) }},
	{"crash etcd", 4, func(w *World) { w.onOne((*World).crashEtcd) }},
	{"crash machine", 3, func(w *World) { w.onOne((*World).crashMachine) }},
	{"return machine", 5, (*World).returnOne},
	{"wipe disk", 2, func(w *World) { w.onOne((*World).wipe) }},
	{"terminate", 2, func(w *World) { w.onOne((*World).terminate) }},
	{"lose the newest epoch", 5, (*World).loseNewestEpoch},
	{"replace", 3, (*World).launch},
	{"clock", 1, func(w *World) { w.onOne((*World).jumpClock) }},
	{"release", 4, func(w *World) { w.onOne((*World).otherRelease) }},
	{"mistaken operator", 6, (*World).recoverByMistake},
	{"acknowledge", 1, func(w *World) { w.acknowledgeLosses() }},
}

// newSplitWorld is a world in which discovery may be wrong. Unless legacyRule is 0, every agent is
// of the release before claims, and is held to that rule.
func newSplitWorld(seed uint64, trace io.Writer, legacyRule int) *World {
	rng := rand.New(rand.NewPCG(seed, 0x5b))
	p := profile{hasStore: true, authoritative: true, autoRecover: true, backups: true, join: cluster.JoinReplace,
		wrongDiscovery: true, shipsLog: rng.IntN(4) > 0, legacyRule: legacyRule}
	p.size = []int{1, 3, 3, 3, 3, 5}[rng.IntN(6)]
	p.machines = p.size + rng.IntN(2)
	p.storm = time.Duration(60+rng.IntN(90)) * time.Second
	p.calm = time.Duration(4+rng.IntN(10)) * time.Second
	p.mixesReleases = rng.IntN(4) == 0 && legacyRule == 0
	w := build(rng, trace, p)
	w.source.keepsEnded, w.source.namesEnded = seed%2 == 0, seed%4 == 0
	for _, m := range w.live {
		m.legacy = m.legacy || p.mixesReleases && w.chance(0.6)
	}
	return w
}

// splitStorm lets the cluster begin, because a second group that comes first owns the store.
func (w *World) splitStorm() {
	for w.now < time.Minute && len(w.store.backups) == 0 {
		w.pass()
		w.restart()
	}
	w.idle = w.chance(0.3)
	for next, end := w.now, w.now+w.profile.storm; w.now < end; {
		w.pass()
		w.restart()
		if w.now >= next {
			w.strike(splitFaults)
			next = w.now + w.between(0, 2*w.profile.calm)
		}
	}
}

// some draws each machine of the first group with this probability.
func (w *World) some(p float64) []*machine {
	return slices.DeleteFunc(w.group(false), func(*machine) bool { return !w.chance(p) })
}

func (w *World) anyWrongAnswer() wrongAnswer { return saidTerminated + wrongAnswer(w.rng.IntN(2)) }

// declareOthersGone cuts some machines off and tells them that the others are gone. Replacements
// may start on their side, and the others may lose the store too.
func (w *World) declareOthersGone() {
	side := w.some(0.25)
	if (len(side) == 0 || w.chance(0.2)) && len(w.live) < 8 {
		side = append(side, w.launchSpares(cluster.Quorum(w.settings.Size))...)
	}
	rest := w.cutOff(side)
	w.mislead(side, rest, w.anyWrongAnswer())
	if w.chance(0.3) {
		w.mislead(rest, side, w.anyWrongAnswer())
	}
	lose := []float64{0, 0.5, 1}[w.rng.IntN(3)]
	for _, m := range rest {
		if w.chance(lose) {
			w.cutStore(m, true)
		}
	}
}

// wrongAnswers misleads one machine or all, whatever the network does.
func (w *World) wrongAnswers() {
	machines := w.group(false)
	if len(machines) > 0 && w.chance(0.5) {
		machines = []*machine{machines[w.rng.IntN(len(machines))]}
	}
	w.mislead(machines, w.some(0.6), w.anyWrongAnswer())
}

func (w *World) secondGroup() {
	if w.truth.epoch > 0 && !slices.ContainsFunc(w.machines, func(m *machine) bool { return m.second }) {
		w.launchSecondGroup([]string{"n", "s"}[w.rng.IntN(2)], "10.9.0.")
	}
}

func (w *World) cutStore(m *machine, cut bool) {
	w.logf("FAULT: %s is cut off from the store: %v", m.name, cut)
	m.storeCut = cut
}

func (w *World) storeBack() {
	w.logf("every machine reaches the store")
	w.store.down = false
	for _, m := range w.live {
		m.storeCut = false
	}
}

func (w *World) freeze(m *machine) {
	m.paused = !m.paused
	w.logf("FAULT: %s is frozen: %v", m.name, m.paused)
}

// loseNewestEpoch wipes the disks of an epoch after the first, and leaves older data where it is.
func (w *World) loseNewestEpoch() {
	for _, m := range w.live {
		if s := m.stamp(); s != nil && s.Epoch > 1 && s.Epoch == w.truth.epoch && w.chance(0.8) {
			w.wipe(m)
		}
	}
}

func (w *World) otherRelease(m *machine) {
	if w.profile.mixesReleases {
		w.changeRelease(m, !m.legacy)
	}
}

// recoverByMistake is an operator who asks a node without quorum to give up every member that it
// does not hear, although they may be running.
func (w *World) recoverByMistake() {
	for _, m := range w.some(0.7) {
		if m.agent == nil || !w.reachesStore(m) || m.agent.seen.Ledger.Charter.Value().Epoch != w.truth.epoch || plan.SeesQuorumOf(m.agent.seen, w.truth.epoch) {
			continue
		}
		w.giveUpUnheard(m, w.chance(0.5))
		return
	}
}

// giveUpUnheard is `quorate recover` on m for the members that m does not hear.
func (w *World) giveUpUnheard(m *machine, overrideVeto bool) {
	o := m.agent.seen
	v := cluster.Verdict{Epoch: w.truth.epoch, By: "operator", Via: m.name, At: zeroTime.Add(w.now), OverrideVeto: overrideVeto && !m.legacy}
	for _, x := range plan.LastMembers(o) {
		if !x.Listens(m.peerURL()) && !slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return x.Listens(r.PeerURL) }) {
			v.Lost = append(v.Lost, x.Label())
		}
	}
	if v.Stands() {
		w.logf("OPERATOR: recover on %s, perhaps by mistake: lost %v, override %v", m.name, v.Lost, v.OverrideVeto)
		w.store.verdicts[v.Epoch], w.truth.mistaken[v.Epoch] = v, true
	}
}

// voterOfUnknownRelease reports that the leader's agent has stored a voter whose agent it never
// heard, as behind a partition. That counts like an earlier release.
func (w *World) voterOfUnknownRelease() bool {
	list := w.store.checkpoints[cluster.Epoch(len(w.store.charters))]
	return len(list.Vetoers) > 0 &&
		slices.ContainsFunc(cluster.Voters(list.Members), func(m cluster.Member) bool { return !slices.Contains(list.Vetoers, m.Label()) })
}

// gateNeedsOperator reports that the design leaves a lost quorum to `quorate recover`: the members
// ran a release that cannot veto, or an empty node was vetoed and discovery only omits them.
func (w *World) gateNeedsOperator() bool {
	vetoed := func(m *machine) bool { return m.disk.veto.Veto.Kind != "" }
	return (w.profile.mixesReleases || w.voterOfUnknownRelease()) && w.anyDecides("claim_unanswerable") ||
		w.profile.wrongDiscovery && slices.ContainsFunc(w.live, vetoed) && w.anyDecides("recovery_vetoed")
}
