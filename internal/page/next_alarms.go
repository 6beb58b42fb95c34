package page

import "github.com/quorate/quorate/internal/control"

// alarmActions are the next step for etcd's alarms and errors, where quorate runs etcd.
func alarmActions(f control.Finding) []Action {
	const follow = " If it needs your help, status says so. Follow it:"
	switch f.Alarm() {
	case control.AlarmCorrupt:
		return []Action{byAgent(watch("Wait: the leader's agent finds the corrupt member, replaces its data and clears the alarm." + follow))}
	case control.AlarmNoSpace:
		return []Action{byAgent(watch("Wait: the leader's agent compacts and defragments the database, and then clears the alarm." + follow))}
	}
	return []Action{say("Read etcd's log on that machine, and fix the cause of the error above.")}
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
	return alarmActions(f)
}
