package plan

import "github.com/quorate/quorate/internal/cluster"

// Expected is a forecast of a restore. It permits nothing: the agent may do that work in a scratch
// directory, and uses the result only if Decide later asks for the same.
type Expected struct {
	Seed cluster.Seed // zero: no restore is expected
	Etcd EtcdChoice   // applies a survivor's log
}

// ExpectedRestore returns what this node will restore if its claim stays unanswered.
func ExpectedRestore(o Observation) Expected {
	for _, s := range forecast(o).Steps {
		w, is := s.(WriteCharter)
		if _, founds := w.Charter.Founder(o.Self.Name); is && founds {
			return Expected{w.Charter.Seed, ChooseEtcd(o, StartEtcd{State: "resume"})}
		}
	}
	return Expected{}
}

// ExpectsBackup reports that this node will need a backup if its claim stays unanswered, and knows none yet.
func ExpectsBackup(o Observation) bool { return forecast(o).Code == "backup_search" }

// forecast returns what the rules would choose if the wait were over, and nothing once it is.
func forecast(o Observation) Decision {
	if o.Etcd.Value().HasQuorum() {
		return Decision{}
	}
	o.Ledger = Screen(o.Ledger, o.Disk)
	o = o.withAnswers()
	if _, held := contradicted(o); held || !wouldRecover(o) || hasStep[WriteCharter](guardEpoch(o, decide(o))) {
		return Decision{}
	}
	o.Settings.FoundingWait = 0
	if o.Disk.State == cluster.DiskData && o.Ledger.Backup.Unknown() { // the store seldom holds more than a survivor
		o.Ledger.Backup, o.Ledger.Unread = cluster.Absent[cluster.Backup](), false
	}
	return decide(o)
}

// Vetoed reports that the current epoch has vetoed its successor. A veto that an operator has
// overruled still shows for a moment after the next epoch has begun.
func Vetoed(o Observation) bool {
	v, stands := standingVeto(o.withAnswers())
	return stands && v.Epoch == o.epoch()
}
