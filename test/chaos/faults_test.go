//go:build integration

package chaos

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// fault is something that happens to a healthy cluster. After it, the rig repairs the
// network, the store and discovery, and the cluster must heal without an operator.
type fault struct {
	name    string
	seconds int         // roughly, until the cluster is healthy again
	outage  storeFaults // that may accompany it
	rolls   bool        // it may hit during a rolling restart
	tempts  bool        // it gives an agent a false reason to begin an epoch
	inject  func(*scene)
}

type storeFaults int

const (
	noStoreFault  storeFaults = iota
	oneStoreFault             // one member: a quorum without the store cannot defend its epoch
	anyStoreFault
)

// scene is a round on a rig.
type scene struct {
	*rig
	round
	ordered    []*machine // the members in the round's order
	startEpoch int
	wantEpoch  int // after the round
}

func (s *scene) one() *machine        { return s.ordered[0] }
func (s *scene) minority() []*machine { return s.ordered[:len(s.ordered)/2] }
func (s *scene) majority() []*machine { return s.ordered[:len(s.ordered)/2+1] }
func (s *scene) wait()                { time.Sleep(s.hold) }

// some is a minority or a majority.
func (s *scene) some() []*machine {
	if s.coin {
		return s.majority()
	}
	return s.minority()
}

var processFaults = []fault{
	{name: "kill the leader's etcd", seconds: 4, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		s.leader().killEtcd()
		s.wait()
	}},
	{name: "kill agents", seconds: 5, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		for _, m := range s.some() {
			m.killAgent()
		}
		s.wait()
		boot(s.some()...)
	}},
	{name: "freeze", seconds: 5, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		defer freeze(s.some(), clocksRun)()
		s.wait()
	}},
	{name: "freeze with stopped clocks", seconds: 5, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		defer freeze(s.some(), clocksStop)()
		s.wait()
	}},
	{name: "power off some", seconds: 6, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		powerOff(s.some()...)
		s.wait()
		boot(s.some()...)
	}},
	{name: "power off all", seconds: 7, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		powerOff(s.members...)
		boot(s.some()...)
		s.wait()
		boot(s.others(s.some()...)...)
	}},
}

var networkFaults = []fault{
	{name: "isolate a minority", seconds: 7, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		s.partition(s.minority(), s.others(s.minority()...))
		time.Sleep(2*time.Second + s.hold)
	}},
	{name: "isolate every member", seconds: 7, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		for i := 1; i < len(s.members); i++ {
			s.partition(s.members[:i], s.members[i:i+1])
		}
		time.Sleep(2*time.Second + s.hold)
	}},
	{name: "cut one link and kill the leader's etcd", seconds: 7, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		leader := s.leader()
		s.partition(s.ordered[:1], s.ordered[1:2])
		s.wait()
		leader.killEtcd()
		time.Sleep(2 * time.Second)
	}},
	{name: "store outage", seconds: 9, inject: func(s *scene) {
		mode := faultys3.Fails
		if s.coin {
			mode = faultys3.Hangs
		}
		before := s.etcdPIDs()
		s.setStore(mode, s.members...)
		time.Sleep(fenceLimit + time.Second + s.hold)
		s.writeThrough(s.members...)
		if after := s.etcdPIDs(); after != before {
			s.t.Fatalf("a store outage alone stopped etcd: the PIDs went from %s to %s", before, after)
		}
	}},
}

func (r *rig) etcdPIDs() (text string) {
	for _, m := range r.members {
		text += fmt.Sprintf("%s:%d ", m, m.etcdPID())
	}
	return text
}
