package status

import (
	"slices"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/human"
)

func restoreStore(s Status, _ Finding) []Action {
	if s.StoreURL == "" { // there is no store, so it is the ledger that fails
		return []Action{say("Restore the pods' access to the ConfigMaps in their namespace: check the Kubernetes API server, the pods' Role and the namespace's quota.")}
	}
	return []Action{doctor("Restore access to the store, or add space if it is full. Then check it:"), snapshotNow("When it works again, take a snapshot:")}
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
