//go:build integration

package chaos

import (
	"slices"
	"time"
)

// During a discovery fault, a quorum runs and at most one member lacks the store.
var discoveryFaults = []fault{
	{name: "discovery terminates live members", seconds: 11, outage: oneStoreFault, inject: func(s *scene) {
		s.tell(s.members, s.others(s.some()...), slices.Concat(s.terminated, s.some()))
		s.believe()
	}},
	{name: "discovery omits live members", seconds: 11, outage: oneStoreFault, inject: func(s *scene) {
		s.tell(s.members, s.others(s.some()...), s.terminated)
		s.believe()
	}},
	{name: "a partitioned minority is told that the rest is terminated or gone", seconds: 16, outage: oneStoreFault, tempts: true, inject: func(s *scene) {
		quorum, terminated := s.others(s.minority()...), s.terminated
		if s.coin {
			terminated = slices.Concat(terminated, quorum)
		}
		s.partition(s.minority(), quorum)
		s.tell(s.minority(), s.minority(), terminated)
		s.refused(s.minority(), vetoed, stillShipping)
	}},
	{name: "a second group on the same store", seconds: 14, outage: oneStoreFault, tempts: true, inject: func(s *scene) {
		s.intrude(nil)
	}},
	{name: "a second group is told that the members are terminated", seconds: 14, outage: oneStoreFault, tempts: true, inject: func(s *scene) {
		s.intrude(slices.Concat(s.terminated, s.members))
	}},
}

// intrude runs a second group until it is refused. In one variant the cluster
// loses its leader while the group claims the next epoch.
func (s *scene) intrude(terminated []*machine) {
	group := s.secondGroup(terminated)
	if s.coin {
		time.Sleep(s.hold / 2)
		s.leader().killEtcd()
	}
	if s.scheme == "http" && terminated == nil { // no CA links the group to the members
		s.refused(group, otherGroup, vetoed)
	} else {
		s.refused(group, vetoed, stillShipping)
	}
	terminate(group...)
}

// believe gives the agents time to act on a wrong peers file, and then to read the right one.
// An omitted machine counts as gone after 3 s.
func (s *scene) believe() {
	time.Sleep(4*time.Second + s.hold)
	s.tellTruth()
	time.Sleep(2 * time.Second)
}
