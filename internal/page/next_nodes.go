package page

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/human"
)

// Doing is a node's decision for people. It has the code if codes.yaml has advice for that.
func Doing(n control.Node) string {
	if n.Health == "denied" && n.Code == "etcd_not_ready" {
		return "wait: etcd rejects this agent's login"
	}
	text := n.Decision()
	if runbook().Nodes[string(n.Code)] != "" {
		text += " [" + string(n.Code) + "]"
	}
	return text
}

// lastingFault is what keeps a node's etcd from serving, if waiting does not help; else "".
func lastingFault(n control.Node) string {
	switch {
	case n.Health == "healthy" || n.Stall != "":
	case n.PeerRejects != "":
		return n.PeerRejects
	case n.Health == "down" && n.Error != "" && decides(n, plan.VerbStart):
		return n.Error
	case n.Health == "down" && n.Code == "etcd_backoff":
		return cmp.Or(n.LastExit, n.Error)
	}
	return ""
}

// lastingFaults has one action for each such fault.
func lastingFaults(s control.Status) (all []Action) {
	for _, n := range s.Nodes {
		fault := lastingFault(n)
		who := labels(s, func(m control.Node) bool { return lastingFault(m) == fault })
		a := Action{Text: "Fix the error that keeps etcd on " + who + " from serving:", Error: fault}
		if fault != "" && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all
}

// patient is the first responding node that the finding is about, or else the leader, or else any.
func patient(s control.Status, f control.Finding) control.Node {
	isConcerned := func(n control.Node) bool {
		reportsIt := strings.HasSuffix(f.Reason, "(reported by "+n.Name+")") // all that an earlier agent says
		return n.Agent != "" && (slices.Contains(f.Nodes, n.Name) || reportsIt)
	}
	isLeader := func(n control.Node) bool { return n.Role == "leader" && n.Agent != "" }
	responds := func(n control.Node) bool { return n.Agent != "" }
	for _, matches := range []func(control.Node) bool{isConcerned, isLeader, responds} {
		if i := slices.IndexFunc(s.Nodes, matches); i >= 0 {
			return s.Nodes[i]
		}
	}
	return control.Node{}
}

// setPassword is offered only if no agent can log in. Otherwise the password is not lost, and a new one would lock that agent out.
func setPassword(s control.Status) []Action {
	l := s.Login
	if l == nil || s.Healthy > 0 {
		return nil
	}
	return []Action{{Text: "Only if that password is lost, give the user the one in the file. Run this on " + l.Node + ", as root. It asks first:", Local: true,
		Command: "quorate set-password --data-dir=" + human.ShellWord(l.DataDir) + " --etcd-user=" + human.ShellWord(l.User) + " --etcd-password-file=" + human.ShellWord(l.PasswordFile)}}
}
