package sim

import (
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// firstRegionSeed is the first seed of the schedules with regions and two stores.
const firstRegionSeed = 2_000_000_000

// regions is the part of the world that has two stores. World.store is in region 0, and second in region 1.
type regions struct {
	second store
	lag    float64 // the leader's agent leaves the copy as it is for one more tick
	order  *order  // nil: no takeover is being ordered
	lives  []*life // every epoch that has begun, in either store
}

// layouts are the cluster's size and the machines in each region. Those beyond the size are standbys.
var layouts = []struct {
	size     int
	machines []int
}{{3, []int{3, 3}}, {3, []int{3, 2}}, {3, []int{2, 1}}, {5, []int{3, 2}}, {5, []int{2, 2, 1}}}

var regionFaults = []fault{
	{"lose a region", 12, (*World).loseRegion},
	{"lose all but the copy", 2, (*World).loseAllButTheCopy},
	{"cut off a region", 14, (*World).cutOffRegion},
	{"regions return", 7, (*World).regionsReturn},
	{"heal network", 4, (*World).healNetwork},
	{"stores back", 4, (*World).storesBack},
	{"one path to a store", 6, func(w *World) { w.onOne((*World).toggleStorePath) }},
	{"one store", 5, (*World).toggleStore},
	{"the copy lags", 3, func(w *World) { w.regions.lag = []float64{0, 0.9, 1}[w.rng.IntN(3)] }},
	{"takeover", 8, (*World).takeOverSomewhere},
	{"recover", 5, (*World).recoverSomewhere},
	{"swap", 6, (*World).swapStores},
	{"a group on the copy", 2, (*World).groupOnCopy},
	{"partition", 2, (*World).partition},
	{"idle", 2, func(w *World) { w.idle = !w.idle }},
	{"crash agent", 3, func(w *World) { w.onOne((*World).crashAgent) }},
	{"crash etcd", 2, func(w *World) { w.onOne((*World).crashEtcd) }},
	{"wipe disk", 2, (*World).wipeSome},
}

func newRegionWorld(seed uint64, trace io.Writer) *World {
	rng := rand.New(rand.NewPCG(seed, 0x2e))
	l := layouts[rng.IntN(len(layouts))]
	w := buildRegions(rng, trace, l.size, l.machines, rng.IntN(4) > 0)
	w.profile.storm = time.Duration(80+rng.IntN(100)) * time.Second
	w.profile.calm = time.Duration(6+rng.IntN(12)) * time.Second
	return w
}

func buildRegions(rng *rand.Rand, trace io.Writer, size int, layout []int, authoritative bool) *World {
	p := profile{hasStore: true, authoritative: authoritative, autoRecover: true, backups: true, join: cluster.JoinReplace, size: size, layout: layout}
	var regionOf []int
	for r, n := range layout {
		regionOf = append(regionOf, slices.Repeat([]int{r}, n)...)
	}
	p.machines = len(regionOf)
	w := build(rng, trace, p)
	w.regions = &regions{second: newStore()}
	for i, m := range w.live {
		m.region = regionOf[i]
	}
	return w
}

// beginRegions lets the first machines bootstrap and fill the copy, and then starts the standbys.
func (w *World) beginRegions() {
	standbys := slices.Clone(w.live[w.profile.size:])
	for _, m := range standbys {
		w.crashMachine(m)
	}
	for w.now < 3*time.Minute && len(w.regions.second.backups) == 0 {
		w.pass()
		w.restart()
	}
	for _, m := range standbys {
		w.powerOn(m)
	}
}

// regionStorm has an operator who answers most outages with a takeover, some seconds later.
func (w *World) regionStorm() {
	w.beginRegions()
	for next, end := w.now, w.now+w.profile.storm; w.now < end; {
		w.pass()
		w.restart()
		if w.now >= next {
			w.strike(regionFaults)
			next = w.now + w.between(0, 2*w.profile.calm)
		}
		if w.chance(0.01) {
			w.takeOverSomewhere()
		}
	}
	w.regionsReturn()
	w.regions.lag = 0
}

func (w *World) inRegion(r int) []*machine {
	return slices.DeleteFunc(w.group(false), func(m *machine) bool { return m.region != r })
}

// storeIn returns the region's store, or nil.
func (w *World) storeIn(r int) *store { return []*store{&w.store, &w.regions.second, nil}[r] }

// anyRegion prefers the region of the cluster's store.
func (w *World) anyRegion() int {
	switch {
	case w.chance(0.4):
		return w.rng.IntN(len(w.profile.layout))
	case w.current() == &w.store:
		return 0
	}
	return 1
}

// loseRegion stops a region's machines and, as a rule, its store. Their disks may be lost, and
// with them the store's objects if the other store can stand in.
func (w *World) loseRegion() {
	r := w.anyRegion()
	s, machines, disksLost := w.storeIn(r), w.inRegion(r), w.chance(0.4)
	w.stopRegion(r, disksLost)
	if s != nil && w.chance(0.7) {
		w.logf("FAULT: the store in region %d is down", r)
		s.down = true
		if disksLost && w.chance(0.3) && w.replaceable(s) {
			w.emptyStore(s)
		}
	}
	if w.source.authoritative && w.chance(0.6) {
		w.mislead(w.group(false), machines, saidTerminated)
	}
}

// replaceable reports that the other store can stand in for s.
func (w *World) replaceable(s *store) bool {
	other := w.otherThan(s)
	return s.takeover.Number == 0 && other.charter().Value().Nonce == s.newestCharter().Nonce && len(other.backups) > 0
}

// loseAllButTheCopy loses every disk, and the objects of the cluster's store. The machines return
// to what looks like a new cluster, unless they read the copy.
func (w *World) loseAllButTheCopy() {
	s := w.current()
	if !w.replaceable(s) {
		return
	}
	for r := range w.profile.layout {
		w.stopRegion(r, true)
	}
	w.emptyStore(s)
	w.regionsReturn()
}

func (w *World) stopRegion(r int, disksLost bool) {
	w.logf("FAULT: region %d is lost", r)
	w.reasons["region: lost"]++
	for _, m := range w.inRegion(r) {
		if w.crashMachine(m); disksLost {
			w.wipe(m)
		}
	}
}

func (w *World) emptyStore(s *store) {
	w.logf("the store %s is emptied", w.nameOf(s))
	w.reasons["region: a store is emptied"]++
	down := s.down
	*s = newStore()
	s.down = down
}

func (w *World) nameOf(s *store) string {
	if s == &w.store {
		return "in region 0"
	}
	return "in region 1"
}

// cutOffRegion parts a region from the others. Each side may still reach the other's store, and
// discovery may tell either side that the other is terminated.
func (w *World) cutOffRegion() {
	r := w.anyRegion()
	side, rest := w.isolate(r, w.chance(0.7), w.chance(0.7))
	if w.source.authoritative && w.chance(0.5) {
		w.mislead(side, rest, saidTerminated)
	}
	if w.source.authoritative && w.chance(0.5) {
		w.mislead(rest, side, saidTerminated)
	}
}

// isolate cuts region r off. outward also cuts it off from the stores elsewhere, and inward the others from its store.
func (w *World) isolate(r int, outward, inward bool) (side, rest []*machine) {
	side = w.inRegion(r)
	rest = w.cutOff(side)
	w.logf("FAULT: region %d is cut off from other stores: %v; its store from others: %v", r, outward, inward)
	for _, m := range side {
		m.storeCut, m.copyCut = m.storeCut || outward && r != 0, m.copyCut || outward && r != 1
	}
	for _, m := range rest {
		m.storeCut, m.copyCut = m.storeCut || inward && r == 0, m.copyCut || inward && r == 1
	}
	return side, rest
}

func (w *World) regionsReturn() {
	w.logf("every region is back")
	w.healNetwork()
	w.storesBack()
	w.correctDiscovery()
	for _, m := range w.live {
		if m.off {
			w.powerOn(m)
		}
	}
}

func (w *World) storesBack() {
	w.storeBack()
	w.regions.second.down = false
	for _, m := range w.live {
		m.copyCut = false
	}
}

func (w *World) toggleStorePath(m *machine) {
	if w.chance(0.5) {
		w.cutStore(m, !m.storeCut)
		return
	}
	m.copyCut = !m.copyCut
	w.logf("FAULT: %s is cut off from the store in region 1: %v", m.name, m.copyCut)
}

func (w *World) toggleStore() {
	s := w.storeIn(w.rng.IntN(2))
	s.down = !s.down
	w.logf("FAULT: the store %s is down: %v", w.nameOf(s), s.down)
}

// groupOnCopy starts machines that were given the copy as their only store. Nothing would hold
// them back beside the authorization of a takeover that has failed halfway, so schedules avoid that.
func (w *World) groupOnCopy() {
	if s := &w.regions.second; s.takeover.Number > 0 || len(s.verdicts) > 0 || len(s.charters) == 0 || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.second }) {
		return
	}
	w.launchSecondGroup("s", "10.9.0.")
	for _, m := range w.group(true) {
		m.region, m.disk.role.swapped = 1, true
	}
}

func (w *World) wipeSome() {
	for _, m := range w.some(0.25) {
		w.wipe(m)
	}
}
