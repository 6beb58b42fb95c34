package status

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// This file has the verdict and the steps for a cluster that someone else runs.

// judgeBackupOnly corrects the verdict. What keeps an agent from its work comes first, because it
// may also hide the members from that agent.
func (s *Status) judgeBackupOnly(reports []cluster.Report) {
	switch i := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Blocked != "" }); {
	case i == 0 || i > 0 && s.State != NoQuorum:
		r, state := reports[i], s.State
		if s.Proven || s.State == Healthy || r.Etcd.Healthy {
			state = Degraded
		}
		s.overrule(state, sighting{code: CodeNotBackedUp, nodes: []string{r.Name}, details: []string{r.Blocked}})
	case s.Code == CodeNotBootstrapped, s.Code == CodeNoLeader:
		s.overrule(NoQuorum, sighting{code: CodeNoLeader})
	case s.State == NoQuorum:
	case s.Backup == nil || s.Backup.Epoch < s.Epoch:
		s.Degrade(CodeNotBackedUp)
	}
}

// onlyCompares reports that a finding is of an agent that compares a working store with its etcd. That ends by itself.
func (s Status) onlyCompares(f Finding) bool {
	return s.Store == "" && s.some(func(n Node) bool { return n.Code == "backup_only_comparing" && slices.Contains(f.Nodes, n.Name) })
}

var (
	bringBackMembers = say("Bring back the members with the tool that runs etcd. With --backup-only, quorate starts none.")
	checkMembers     = say("The members that are not checked may still have quorum. To find out, try a write from one of your clients, or read etcd's log on their machines.")
	ownersOutage     = fixed{bringBackMembers,
		{Text: "If the data is permanently lost, restore the newest stored state. Begin on one member, which prints the command for the others:", Command: "quorate restore --in-place", Local: true}}
)

// ownersActions returns nil if the usual steps apply. It offers no restore while unchecked members could have quorum.
func (s Status) ownersActions(f Finding) (all []Action) {
	if !s.BackupOnly {
		return nil
	}
	if owners := f.entry().owners; owners != nil {
		all = owners.actions(s, f)
	}
	isOutage := s.State == NoQuorum && f.Code == s.Code
	mayHaveQuorum := 2*s.Unchecked > s.Voters || s.some(Node.Unresponsive)
	isAboutSource := f.Code == CodeNotBackedUp && all != nil
	if isOutage && mayHaveQuorum && !isAboutSource {
		return []Action{checkMembers, bringBackMembers}
	}
	return all
}

// bringBackSource is nil while some agent has an etcd to back up.
func bringBackSource(s Status, f Finding) []Action {
	restart := say("Bring back etcd on the agent's machine, with the tool that runs etcd. Backups then continue by themselves. " +
		"To keep them going while a member is down, run an agent beside every member.")
	if f.Nodes != nil { // the agent has said why
		restart.Text = "Fix the cause above. If etcd is down, bring it back with the tool that runs it. Backups then continue by themselves."
	}
	switch {
	case s.BackupsStopped == "":
		return nil
	case s.Unchecked > 0 && !s.Proven:
		return []Action{restart, checkMembers}
	}
	return []Action{restart}
}
