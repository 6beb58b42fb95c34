//go:build integration

package chaos

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// These faults begin an epoch.
var epochFaults = []fault{
	{name: "rewind", seconds: 7, inject: func(s *scene) {
		s.rewind(func() {})
		if s.wantEpoch == s.startEpoch {
			s.t.Fatal("the rewind of a healthy cluster began no epoch")
		}
	}},
	{name: "rewind and power off some", seconds: 10, inject: func(s *scene) {
		s.rewind(func() {
			time.Sleep(s.hold / 2)
			s.restart(s.some(), func(*machine) {})
		})
	}},
	{name: "rewind and partition", seconds: 12, inject: func(s *scene) {
		s.rewind(func() {
			time.Sleep(s.hold / 2)
			s.partition(s.minority(), s.others(s.minority()...))
			time.Sleep(3 * time.Second)
			s.heal()
		})
	}},
	{name: "rewind and revert a majority of disks to the earlier epoch", seconds: 24, inject: func(s *scene) {
		s.ageDisks(s.majority()...)
		s.rewind(func() {})
		resume := s.replicated()
		if s.coin {
			s.setStore(faultys3.Hangs, s.majority()...) // only the other agents can tell them
		}
		s.wantEpoch++
		s.restart(s.majority(), (*machine).revertDisk)
		resume()
		time.Sleep(fenceLimit + s.hold)
	}},
	{name: "lose a majority of disks or machines", seconds: 16, outage: anyStoreFault, inject: func(s *scene) {
		resume := s.replicated()
		s.lose(s.majority())
		resume()
		s.wait()
	}},
	{name: "supersede a quorum that reaches nobody", seconds: 24, inject: func(s *scene) {
		s.wantEpoch++
		old := s.others(s.one())
		split := s.supersede(s.one(), func() {
			s.setStore(faultys3.Hangs, old...)
			s.partition(s.ordered[:1], old)
		})
		if s.coin {
			s.heal()
		} else {
			s.setStore(faultys3.Works, old...)
		}
		split.fenced()
	}},
}

// totalLoss ends every schedule, so that the store is checked against the acknowledged writes too.
var totalLoss = fault{name: "lose every disk or machine", inject: func(s *scene) {
	s.wait()
	last := s.awaitShipped(s.one()) // how soon that is depends on the machine's load
	s.excuses.mayLose[last.cluster] = last.call
	s.lose(s.members)
}}

// lose wipes the machines' disks, or replaces the machines.
func (s *scene) lose(machines []*machine) {
	s.wantEpoch++
	if s.coin {
		s.replace(machines...)
	} else {
		s.restart(machines, (*machine).wipe)
	}
}

// rewind orders a rewind to a recent write, and calls disturb while it runs.
// A disturbed rewind may fail, but only as a whole.
func (s *scene) rewind(disturb func()) {
	var target op
	operator := s.ordered[len(s.ordered)-1]
	s.await("a restorable revision", func() error { // there is none between a broken chain and the next snapshot
		target = s.awaitShipped(s.one())
		s.writeThrough(s.members...)
		if out, err := operator.command("rewind", "--dry-run", "--at", fmt.Sprint(target.revision))(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	wait := operator.command("rewind", "--yes", "--at", fmt.Sprint(target.revision))
	disturb()
	_, err := wait()
	s.settle()
	if err == nil || s.epoch() > s.startEpoch {
		s.wantEpoch++
		s.excuses.rewound[target.cluster] = target.revision
	}
}
