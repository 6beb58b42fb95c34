package plan

import "github.com/quorate/quorate/internal/cluster"

// ExpectedRestore returns the RestoreSeed or SeedFromSurvivor that this node will take if its claim
// stays unanswered, or nil. It is a forecast and permits nothing: the agent may do that work in a
// scratch directory, and uses the result only if Decide later asks for the same.
func ExpectedRestore(o Observation) Step {
	for _, s := range forecast(o).Steps {
		if w, is := s.(WriteCharter); is {
			return restoreFor(o, w.Charter)
		}
	}
	return nil
}

// ExpectsBackup reports that this node will need a backup if its claim stays unanswered, and knows none yet.
func ExpectsBackup(o Observation) bool { return forecast(o).Code == "backup_search" }

// forecast returns what the rules would choose if the wait were over.
func forecast(o Observation) Decision {
	if o.Etcd.Value().HasQuorum() {
		return Decision{}
	}
	o.Ledger = Screen(o.Ledger, o.Disk)
	o = o.withAnswers()
	if _, held := contradicted(o); held || !wouldRecover(o) {
		return Decision{}
	}
	o.Settings.FoundingWait = 0
	if o.Disk.State == cluster.DiskData && o.Ledger.Backup.Unknown() { // the store seldom holds more than a survivor
		o.Ledger.Backup, o.Ledger.Unread = cluster.Absent[cluster.Backup](), false
	}
	return decide(o)
}

// restoreFor returns the step by which this node would restore that bootstrap record's data, or nil.
func restoreFor(o Observation, c cluster.Charter) Step {
	_, founds := c.Founder(o.Self.Name)
	switch {
	case founds && c.Seed.Kind == cluster.SeedBackup:
		return RestoreSeed{c}
	case founds && c.Seed.Kind == cluster.SeedSurvivor && c.Seed.Rewind.Index == 0:
		return SeedFromSurvivor{Charter: c, Etcd: ChooseEtcd(o, StartEtcd{State: "resume"})}
	}
	return nil
}

// Vetoed reports that a veto keeps this node from starting the next epoch.
func Vetoed(o Observation) bool {
	_, stands := standingVeto(o.withAnswers())
	return stands
}
