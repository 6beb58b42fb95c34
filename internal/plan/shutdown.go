package plan

import "github.com/quorate/quorate/internal/cluster"

// Shutdown says how an agent that was told to end ends its etcd: the lead goes
// to the most caught-up voter first, so that the others need no election.
// Nobody is removed.
func Shutdown(o Observation) Decision {
	switch {
	case !o.Process.Running || o.Process.Foreign || o.OfAnother():
		return wait("shutdown_idle")
	case o.IsKeeper() && len(BackupOnlyMembers(o)) == 0:
		if to, ok := successor(o, survey(o)); ok {
			return WithStepData(o, do(VerbStop, "agent_shutdown", nil, TransferLeadership{To: to.ID, Name: to.Label()}, StopEtcd{}))
		}
	}
	return do(VerbStop, "agent_shutdown", nil, StopEtcd{})
}

// LooksAgain says that an agent which ends had better look again before it does so: its
// etcd leads, or did not answer, and who could take the lead was not seen. On a busy
// machine one look may miss that, and etcd would stop with requests under way.
func LooksAgain(o Observation) bool {
	e := o.Etcd.Value()
	switch {
	case !o.Process.Running || o.Process.Foreign || o.OfAnother():
		return false
	case e.Leader != e.MemberID || o.Members.Known() && len(cluster.Voters(o.Members.Value())) < 2:
		return false
	}
	_, seen := successor(o, survey(o))
	return !seen || !o.IsKeeper()
}
