package page

import (
	"slices"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

var readEtcdsLog = []Action{say("Read etcd's log on that machine, and fix the cause of the error above.")}

// alarmDecisions are those in which the leader's agent needs help with an alarm.
var alarmDecisions = []plan.Code{"nospace_full", "nospace_defragment_blocked", "nospace_size_unknown",
	"hashes_no_majority", "corrupt_alarm_unconfirmed", "corrupt_risks_quorum", "leader_corrupt_no_successor"}

func isAboutAlarm(n control.Node) bool { return slices.Contains(alarmDecisions, n.Code) }

// alarmActions are the next step for etcd's alarms and errors, where quorate runs etcd.
func alarmActions(s control.Status, f control.Finding) []Action {
	switch i := slices.IndexFunc(s.Nodes, isAboutAlarm); {
	case i >= 0 && s.Nodes[i].Code == "nospace_full":
		return []Action{
			say("The keys themselves fill the database, so waiting does not help. Either have the applications remove keys that they no longer need: the agent then clears the alarm."),
			{Text: "Or raise etcd's --quota-backend-bytes under etcd-flags in each agent's configuration file, and apply it:", Command: "quorate roll", restarts: true}}
	case i >= 0:
		return []Action{decisionAction(s, s.Nodes[i])}
	}
	const follow = " If it needs your help, status says so. Follow it:"
	switch f.Alarm() {
	case control.AlarmCorrupt:
		return []Action{byAgent(watch("Wait: the leader's agent finds the corrupt member, replaces its data and clears the alarm." + follow))}
	case control.AlarmNoSpace:
		return []Action{byAgent(watch("Wait: the leader's agent compacts and defragments the database, and then clears the alarm." + follow))}
	}
	return readEtcdsLog
}

// ownersAlarmActions are the same for a cluster that someone else runs.
func ownersAlarmActions(f control.Finding) []Action {
	const clearsNone = "With --backup-only, quorate clears no alarm. "
	disarm := Action{Text: "Then clear the alarm:", Command: "etcdctl alarm disarm"}
	switch f.Alarm() {
	case control.AlarmCorrupt:
		return []Action{say(clearsNone + "Replace the corrupt member, with the tool that runs etcd."), disarm}
	case control.AlarmNoSpace:
		return []Action{
			{Text: clearsNone + "Look up etcd's current revision:", Command: "etcdctl endpoint status -w fields | grep Revision"},
			{Text: "Drop the older revisions. Replace REVISION with that number:", Command: "etcdctl compact REVISION"},
			{Text: "Free their space, on one member at a time:", Command: "etcdctl defrag"},
			disarm}
	}
	return readEtcdsLog
}
