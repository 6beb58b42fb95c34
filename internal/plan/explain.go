package plan

import "github.com/quorate/quorate/internal/cluster"

// Alternative is something that a node might do, and why it does or does not.
type Alternative struct {
	Choice   string   `json:"choice"`
	Chosen   bool     `json:"chosen"`
	Decision Decision `json:"decision"`
}

// Explain is the decision, and for each other choice the guard that rejects it.
func Explain(o Observation) (Decision, []Alternative) {
	d := Decide(o)
	if o.Settings.BackupOnly {
		return d, withheldChoices(o)
	}
	choices := []struct {
		name string
		ask  func(Observation) Decision
	}{
		{"start on the local data", ifEligible(resumable, resume)},
		{"follow a newer epoch", ifEligible(outdated, succeed)},
		{"join a running cluster", ifEligible(joinable, join)},
		{"start as an initial member", ifEligible(executable, execute)},
		{"bootstrap a new cluster", ifEligible(foundable, guarded(found))},
		{"recover into a new epoch", ifEligible(recoverable, guarded(recovery))},
		{"maintain the cluster", ifEligible(keepable, guarded(serve))},
	}
	var out []Alternative
	for _, c := range choices {
		a := c.ask(o)
		chosen := d.Verb != VerbWait && d.Verb != VerbRefuse && a.Outcome().Equal(d.Outcome())
		out = append(out, Alternative{Choice: c.name, Chosen: chosen, Decision: a})
	}
	return d, out
}

// ifEligible asks a choice, unless one of its own preconditions rejects it.
func ifEligible(guard func(Observation) Code, ask func(Observation) Decision) func(Observation) Decision {
	return func(o Observation) Decision {
		if why := guard(o); why != "" {
			return wait(why)
		}
		return ask(o)
	}
}

// guarded passes a choice that may begin an epoch through the gate, as Decide does.
func guarded(ask func(Observation) Decision) func(Observation) Decision {
	return func(o Observation) Decision { return guardEpoch(o, ask(o)) }
}

func resumable(o Observation) Code {
	switch {
	case o.Disk.Damage != "":
		return "not_intact"
	case o.Disk.State != cluster.DiskData:
		return "no_local_data"
	case o.Process.Running:
		return "etcd_running"
	case o.OfAnother():
		return othersData
	case fenced(o):
		return "data_old_epoch"
	}
	return ""
}

// othersData keeps every step off the disk: decide refuses before all of them.
const othersData = "data_other_cluster"

func outdated(o Observation) Code {
	switch {
	case o.OfAnother():
		return othersData
	case !fenced(o):
		return "no_newer_epoch"
	}
	return ""
}

func joinable(o Observation) Code {
	switch {
	case o.Process.Running:
		return "etcd_running"
	case o.Disk.State != cluster.DiskEmpty:
		return "disk_not_empty"
	case !o.Ledger.Charter.Known():
		return "record_unknown"
	case mayStartAsFounder(o):
		return "initial_member_unstarted"
	}
	return ""
}

func executable(o Observation) Code {
	c := o.Ledger.Charter
	switch {
	case c.Unknown():
		return "record_unread"
	case c.Absent():
		return "record_absent"
	case o.Process.Running:
		return "etcd_running"
	case o.Disk.State != cluster.DiskEmpty:
		return "disk_not_empty"
	case !isFounder(o):
		return "not_initial_member"
	case founderLost(o):
		return "identity_used"
	case !mayStartAsFounder(o):
		return "may_have_voted"
	}
	return ""
}

func foundable(o Observation) Code {
	switch {
	case o.Ledger.Charter.Unknown():
		return "record_may_exist"
	case o.Ledger.Charter.Known():
		return "record_exists"
	case o.Disk.State != cluster.DiskEmpty:
		return "disk_not_empty"
	}
	return ""
}

func recoverable(o Observation) Code {
	switch {
	case o.Etcd.Value().HasQuorum():
		return "etcd_has_quorum"
	case o.Disk.State == cluster.DiskUnread:
		return "disk_unread"
	case o.OfAnother():
		return othersData
	case o.Disk.State == cluster.DiskData && !o.Process.Running:
		return "local_data_first"
	case fenced(o):
		return "newer_epoch_exists"
	}
	return ""
}

func keepable(o Observation) Code {
	switch {
	case o.OfAnother():
		return othersData
	case !o.IsKeeper():
		return "not_leader"
	case fenced(o):
		return "data_old_epoch"
	}
	return ""
}
