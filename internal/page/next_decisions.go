package page

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// givesUpData matches the runbook's entries that may lose writes. They need its explanation.
var givesUpData = regexp.MustCompile(`(?i)quorate recover|--lost|--backup KEY|--empty|--give-up|--override|--force|declare|delete|empty (the|its|it)\b|member remove`)

// nodeActions are the runbook's entries for the agents' decisions, each once.
func nodeActions(s control.Status) (all []Action) {
	var seen []plan.Code
	for _, n := range s.Nodes {
		text := runbook().Nodes[string(n.Code)]
		awaitsLearner := n.Code == "learner_catching_up" || n.Code == "other_learner_joining"
		if awaitsLearner && holdups(s) != nil { // waiting does not help
			continue
		}
		// A voter that has just gone counts as slow at first.
		hasOwnStep := heldRoll(s) != nil || absentMembers(s) != nil
		if n.Code == "restart_voter_slow" && hasOwnStep {
			continue
		}
		if n.Code == "standby_spare" { // that is what a spare is for, and no part of any fault
			continue
		}
		if isAboutAlarm(n) && s.Has(control.CodeEtcdAlarm) { // that finding has it
			continue
		}
		if n.Code == "etcd_backoff" && lastingFault(n) != "" { // that step has the error itself
			continue
		}
		if text == "" || slices.Contains(seen, n.Code) || slices.Contains(explained, n.Code) {
			continue
		}
		seen = append(seen, n.Code)
		all = append(all, decisionAction(s, n))
	}
	return all
}

// decisionAction is the runbook's entry for a node's decision. It names all nodes that share that.
func decisionAction(s control.Status, n control.Node) Action {
	text := runbook().Nodes[string(n.Code)]
	if givesUpData.MatchString(strings.ReplaceAll(text, resumeCommand, "")) {
		text = "read `quorate manual codes#" + string(n.Code) + "` before you act, because some of the choices lose data"
	}
	who := labels(s, func(m control.Node) bool { return m.Code == n.Code })
	a := withOwnLine("For "+who+" (`"+string(n.Code)+"`): "+strings.TrimSuffix(text, ".")+".", n)
	if a.Command == resumeCommand && s.Lock != nil {
		a.Text += " First check with " + s.Lock.Holder + ", who paused maintenance and may be working on this."
	}
	return a
}

// completeCommand matches the commands in the runbook's entries that need no further argument.
var completeCommand = regexp.MustCompile("`(quorate (?:resume --force|acknowledge|top|doctor|leave --undo|backup verify --all|etcdctl alarm disarm))`")

// withOwnLine moves the command out of a runbook's entry for that node.
func withOwnLine(text string, n control.Node) Action {
	m := completeCommand.FindStringSubmatch(text)
	if m == nil {
		return say(text)
	}
	a := Action{Text: strings.Replace(text, m[0], "the command below", 1), Command: m[1]}
	a.Local = !AgentCommand.MatchString(a.Command)
	if a.Command == doctorCommand || a.Command == "quorate leave --undo" {
		a.Agent = n.Agent
	}
	return a
}
