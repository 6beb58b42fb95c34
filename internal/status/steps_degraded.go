package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/human"
)

func restoreStore(s Status, f Finding) []Action {
	first := doctor("Restore access to the store. Then check it:")
	switch {
	case s.StoreURL == "": // there is no store, so it is the ledger that fails
		return []Action{say("Restore the pods' access to the ConfigMaps in their namespace: check the Kubernetes API server, the pods' Role and the namespace's quota.")}
	case f.Variant == storeFull, slices.ContainsFunc(f.Details, isDiskFull):
		first.Text = "Add space to the store. Then check it:"
	case f.Variant == logUnsent:
		first.Text = "Fix the cause above. Then check that machine:"
	}
	return []Action{first, snapshotNow("When it works again, take a snapshot:")}
}

func afterStuckWrites(s Status, _ Finding) []Action {
	leader := strings.Join(appendNew(nil, "the leader", s.Leader), ", ")
	check := "Check the network between " + leader + ", and the other members. A wrong MTU has this effect, because it drops large packets."
	if s.BackupOnly {
		n, _ := cluster.First(s.Nodes, func(n Node) bool { return n.Role == "leader" })
		return []Action{
			etcdctl(check+" Until it is repaired, give leadership to a better connected voter. Look up its ID, on a node with an agent:", "member list -w table"),
			etcdctl("Then move leadership. Replace ID with that voter's:", "move-leader ID --endpoints="+cmp.Or(n.Client, "LEADER:2379"))}
	}
	return []Action{
		byAgent(doctor(check + " If the leader's link is at fault, the agents choose another leader by themselves. Test the links:")),
		{Text: "If the links are fine, and someone has restored a member's disk from a volume snapshot, restart the quorate service on " + leader + ". With systemd, run this there:",
			Command: "sudo systemctl restart quorate"},
		watch("Allow a minute for writes to commit again. Follow it:")}
}

// afterRejectedLogin offers a new password only if no agent can log in. Otherwise the password is not lost,
// and a new one would lock that agent out.
func afterRejectedLogin(s Status, _ Finding) []Action {
	l := s.Login
	if l == nil || s.Healthy > 0 {
		return []Action{correctPassword}
	}
	set := risky("Only if that password is lost, give the user the one in the file. Run this on "+l.Node+", as root. It asks first:",
		"quorate set-password --data-dir="+human.ShellWord(l.DataDir)+" --etcd-user="+human.ShellWord(l.User)+" --etcd-password-file="+human.ShellWord(l.PasswordFile))
	set.Local = true
	return []Action{correctPassword, set}
}

// alarmDecisions are those in which the leader's agent needs help with an alarm.
var alarmDecisions = []plan.Code{"nospace_full", "nospace_defragment_blocked", "nospace_size_unknown",
	"hashes_no_majority", "corrupt_alarm_unconfirmed", "corrupt_risks_quorum", "leader_corrupt_no_successor"}

func (n Node) needsHelpWithAlarm() bool { return slices.Contains(alarmDecisions, n.Code) }

// helpWithAlarmOr gives the usual action unless the leader's agent needs help.
func helpWithAlarmOr(usual Action) chosen {
	return func(s Status, _ Finding) []Action {
		i := slices.IndexFunc(s.Nodes, Node.needsHelpWithAlarm)
		switch {
		case i < 0:
			return []Action{usual}
		case s.Nodes[i].Code != "nospace_full":
			return []Action{decisionAction(s, s.Nodes[i])}
		}
		return []Action{
			say("The keys themselves fill the database, so waiting does not help. Either have the applications remove keys that they no longer need: the agent then clears the alarm."),
			{Text: "Or raise etcd's --quota-backend-bytes under etcd-flags in each agent's configuration file, and apply it:", Command: "quorate roll", restarts: true}}
	}
}
