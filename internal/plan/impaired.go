package plan

import "slices"

// CodeMembersImpaired is the reason of a recovery that waits for machines that their group
// has marked unhealthy.
const CodeMembersImpaired Code = "members_impaired"

// askAboutImpaired turns a wait that would never end into a refusal. A group that launches
// before it terminates keeps an unhealthy machine until the replacement votes, and without
// a quorum the replacement waits for that machine. Its disk may hold the newest writes,
// and a failed health check does not prove it lost, so an operator must decide.
func askAboutImpaired(o Observation, d Decision) Decision {
	if d.Code != "quorum_may_return" && d.Code != "member_may_be_newer" {
		return d
	}
	_, _, silent, _ := census(o)
	impaired := slices.DeleteFunc(silent, func(name string) bool {
		p, _ := o.View.Value().Peer(name)
		return !p.Unhealthy || !p.Alive()
	})
	if len(impaired) == 0 {
		return d
	}
	return refuse(CodeMembersImpaired, "repair or reboot them, or give up their disks with ", recoverCommand(impaired))
}
