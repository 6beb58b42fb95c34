package agents

import (
	"slices"
	"time"
)

// hindrances are faults that plain etcd serves through. Some take the place of a schedule's faults.
// They are drawn from a stream of their own, so that the rest of a seed's schedule stays as it is.
var hindrances = []fault{
	{"slow disks", 3, (*storm).throttledDisks},
	{"slow load", 2, (*storm).restartsSlowly},
	{"boot without discovery", 3, (*storm).bootsWithoutDiscovery},
	{"boot without secrets", 3, (*storm).bootsWithoutSecrets},
}

// hindranceShare is the percentage of faults that a hindrance replaces.
const hindranceShare = 15

// lastingHindrances are to hindrances what conditions are to faults.
var lastingHindrances = []fault{
	{"throttled disks", 6, (*storm).throttledDisks},
	{"large database", 6, (*storm).largeDatabase},
}

// needStore names the faults and conditions that a cluster without a store cannot have.
var needStore = []string{"slow store", "failing store", "store outage", "standby", "drill", "takeover", "swap-stores", "rewind",
	"boot without secrets", "earlier swaps", "waiting standby", "distant store", "unreachable store"}

func (s *storm) applies(f fault) bool {
	return s.production.store != nil || !slices.Contains(needStore, f.name)
}

// vary returns the fault, or another in its place.
func (s *storm) vary(d dice, f fault) fault {
	if d.percent(hindranceShare) {
		f = drawFault(d, hindrances)
	}
	for !s.applies(f) {
		f = drawFault(d, slices.Concat(faults, hindrances))
	}
	return f
}

// throttledDisks makes a request take from 0.3 s to about 3 s.
func (s *storm) throttledDisks(d dice) func() {
	ms := pick(d, s.members(), d.some(s.members()))
	s.slowDisks(d.between(150*time.Millisecond, 900*time.Millisecond), ms...)
	return func() { s.slowDisks(0, ms...) }
}

func (s *storm) largeDatabase(d dice) func() {
	ms := s.members()
	s.slowLoads(d.between(3*time.Second, 40*time.Second), ms...)
	return func() { s.slowLoads(0, ms...) }
}

func (s *storm) restartsSlowly(d dice) func() {
	undo := s.largeDatabase(d)
	if ms := d.some(s.members()); d.percent(50) {
		s.killEtcd(ms...)
	} else {
		s.powerOff(ms...)
		s.boot(ms...)
	}
	return undo
}

func (s *storm) bootsWithoutDiscovery(d dice) func() {
	all := s.members()
	ms := d.some(all)
	s.powerOff(ms...)
	s.cutDiscovery(pick(d, fails, hangs), pick(d, ms, all)...)
	s.boot(ms...)
	return func() { s.cutDiscovery(works, all...) }
}

// bootsWithoutSecrets takes the backup key away, or the stores' credentials, so that every request fails.
func (s *storm) bootsWithoutSecrets(d dice) func() {
	ms := d.some(s.members())
	s.powerOff(ms...)
	defer s.boot(ms...)
	if s.signed {
		s.setKeys(false, ms...)
		return func() { s.setKeys(true, ms...) }
	}
	s.cutStores(fails, ms...)
	return func() { s.cutStores(works, ms...) }
}
