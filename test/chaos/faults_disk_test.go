//go:build integration

package chaos

import "time"

// No disk fault destroys the last copy of an acknowledged write.
var diskFaults = []fault{
	{name: "wipe a disk and kill another etcd", seconds: 9, outage: anyStoreFault, rolls: true, inject: func(s *scene) {
		s.restart(s.ordered[:1], (*machine).wipe)
		s.wait()
		s.ordered[1].killEtcd()
	}},
	{name: "damage a database or a WAL", seconds: 9, outage: anyStoreFault, inject: func(s *scene) {
		s.restart(s.ordered[:1], func(m *machine) {
			if s.coin {
				m.damage("snap/db", 2*4096, 60*4096)
			} else {
				m.damage("wal/*.wal", 100+s.hold.Milliseconds()%300, 40)
			}
		})
		s.wait()
	}},
	{name: "revert a disk, isolated or not", seconds: 9, outage: anyStoreFault, inject: func(s *scene) {
		s.ageDisks(s.one())
		if s.coin {
			s.partition(s.ordered[:1], s.ordered[1:])
		}
		s.restart(s.ordered[:1], (*machine).revertDisk)
		s.wait()
	}},
	{name: "revert a majority of disks", seconds: 11, outage: anyStoreFault, inject: func(s *scene) {
		s.ageDisks(s.majority()...)
		resume := s.replicated()
		s.restart(s.majority(), (*machine).revertDisk)
		resume()
		s.wait()
	}},
	{name: "revert a majority of disks and start the rest late", seconds: 16, inject: func(s *scene) {
		s.ageDisks(s.majority()...)
		s.awaitShipped(s.one())
		resume := s.replicated()
		rest := s.others(s.majority()...)
		powerOff(rest...)
		s.restart(s.majority(), (*machine).revertDisk)
		resume()
		time.Sleep(foundingWait + 2*time.Second + s.hold)
		boot(rest...)
	}},
	{name: "replace a minority of machines", seconds: 9, outage: anyStoreFault, inject: func(s *scene) {
		s.replace(s.minority()...)
		s.wait()
	}},
}

// restart powers the machines off, changes their disks and boots them.
func (r *rig) restart(machines []*machine, change func(*machine)) {
	powerOff(machines...)
	for _, m := range machines {
		change(m)
	}
	boot(machines...)
}

// ageDisks saves the machines' disks, and has them acknowledge writes that the copies lack.
func (r *rig) ageDisks(machines ...*machine) {
	for _, m := range machines {
		m.saveDisk()
	}
	for range 5 {
		r.writeThrough(machines...)
	}
}

// replicated pauses the load, and returns when every member's disk has every acknowledged write.
func (r *rig) replicated() (resume func()) {
	resume = r.load.pause()
	// A member may apply an entry before its own WAL has it. It applies the next one afterwards.
	for range 2 {
		r.writeThrough(r.members[0])
		for _, m := range r.members {
			r.await(m.name+" to catch up", m.client.read)
		}
	}
	return resume
}
