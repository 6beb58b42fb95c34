package page

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// NextStep is what an operator should do about a cluster that is not healthy. The status page and
// `quorate status` both show it.
type NextStep struct {
	Actions []Action `json:"actions"` // in the order in which to try them
	Section string   `json:"section"` // of the manual, such as docs/runbook.md#no-quorum
}

// Action is an instruction, and perhaps its command. Backticks in Text mark code.
type Action struct {
	Text string `json:"text"`
	// Command has none of the flags that say which cluster it is for.
	Command string `json:"command,omitempty"`
	// Local says that Command asks no agent. It takes a node's own settings.
	Local bool `json:"local,omitempty"`
	// Agent is the URL of the one agent that Command must ask. It overrides Local.
	Agent string `json:"agent,omitempty"`
	// Risky says that Command can lose data or lock clients out, so it must not stand out.
	Risky bool `json:"risky,omitempty"`
}

// Page is the section as `quorate manual` takes it, such as runbook#no-quorum.
func (n NextStep) Page() string { return strings.Replace(path.Base(n.Section), ".md", "", 1) }

// Next returns the next step, or nil for a healthy cluster. It needs nothing that agents of
// earlier releases leave out of their status. It never advises an override or a deletion.
func Next(s control.Status) *NextStep {
	if s.State == control.Healthy {
		return nil
	}
	next := &NextStep{Section: cmp.Or(runbook().Status[s.Code].Source, "docs/runbook.md")}
	switch {
	case s.BackupOnly && ownersNext(s) != nil:
		next.Actions, next.Section = slices.Clone(ownersNext(s)), "docs/monitor/status.md#with-backup-only"
	case s.Code == control.CodeNotBootstrapped && slices.ContainsFunc(s.Nodes, func(n control.Node) bool {
		return n.Code == "ledger_unread" || n.Code == "data_owner_unknown" || n.Code == "backups_unchecked" && n.Error != ""
	}):
		next.Actions = append([]Action{{Text: "The store has not been read yet, so it is unknown whether this cluster exists. " +
			"If this lasts, restore access to the store. Do not switch to an empty store: that would bootstrap an empty cluster."}}, nodeActions(s)...)
	case s.Code == control.CodeNotBootstrapped:
		next.Actions = append([]Action{{Text: "Start an agent on every machine, with the same --peers and --size. The cluster then bootstraps by itself."}}, nodeActions(s)...)
	case s.State == control.NoQuorum:
		next.Actions = outage(s)
	case s.Code == control.CodeVotersUnhealthy || s.Code == control.CodeAgentsUnresponsive:
		next.Actions = append(unhealthyVoters(s), nodeActions(s)...)
	case s.Code == control.CodeLoginRejected: // the nodes' own entries would repeat it
		next.Actions = slices.Concat(actions[s.Code], setPassword(s), absentAgents(s))
	case s.Code == control.CodeDataLost:
		next.Actions = append(afterDataLoss(s), nodeActions(s)...)
	case s.Code == control.CodeTooFewVoters:
		next.Actions = append(tooFewVoters(s), nodeActions(s)...)
	case s.Code == control.CodeQuorumSlow && slowMinority(s) != nil:
		next.Actions = slices.Concat(slowMinority(s), heldRoll(s), nodeActions(s))
	case s.Code == control.CodeVoterImpaired:
		next.Actions = slices.Concat(actions[s.Code], heldRoll(s), nodeActions(s))
	case actions[s.Code] != nil:
		next.Actions = append(slices.Clone(actions[s.Code]), nodeActions(s)...)
	default: // a later release's code
		next.Actions = []Action{{Text: "Fix the cause that status names. The agent's own status page has the next step for its release."}}
	}
	next.addBlockedPorts(s)
	for i := range next.Actions {
		a := &next.Actions[i]
		if a.Risky = risky.MatchString(a.Command); a.Command == doctorCommand {
			a.Agent = patient(s).Agent
		}
	}
	return next
}

func absentAgents(s control.Status) (all []Action) {
	if who := labels(s, func(n control.Node) bool { return n.Vouched }); who != "" {
		all = append(all, Action{Text: "Start the agent on " + who + ", and check that the other nodes reach its port. Leave etcd running there: it is healthy."})
	}
	if who := labels(s, func(n control.Node) bool { return n.Unresponsive() && !n.Vouched }); who != "" {
		all = append(all, Action{Text: "Bring back " + who + ": check the machine, its quorate service and the network. " +
			"If a machine is permanently gone, replace it with a new one. The cluster has quorum, so it needs no recovery."})
	}
	return all
}

func unhealthyVoters(s control.Status) []Action {
	all := append(absentAgents(s), holdups(s)...)
	if s.Roll != nil && s.Roll.Open() && all != nil {
		return append(all, Action{Text: "The rolling " + string(s.Roll.Kind) + " waits until then. See how far it is:", Command: "quorate roll --watch"})
	}
	if s.Roll != nil && s.Roll.Open() {
		return append(all, Action{Text: "The members are restarting one at a time. Follow the rolling " + string(s.Roll.Kind) + ":", Command: "quorate roll --watch"})
	}
	if who := labels(s, func(n control.Node) bool {
		return votes(n) && !n.Unresponsive() && n.Health != "healthy" && lastingFault(n) == ""
	}); who != "" {
		all = append(all, Action{Text: "Allow a few seconds for etcd on " + who + ": the agent restarts it by itself. If this lasts, fix the error that status shows for it."})
	}
	if all == nil {
		all = []Action{watch("A member is restarting. Follow it:")}
	}
	return all
}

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
		if (n.Code == "standby_spare" || n.Code == "restart_voter_slow") && heldRoll(s) != nil { // that step covers them
			continue
		}
		if text == "" || slices.Contains(seen, n.Code) || slices.Contains(explained, n.Code) {
			continue
		}
		seen = append(seen, n.Code)
		if givesUpData.MatchString(strings.ReplaceAll(text, "quorate resume --force", "")) {
			text = "look this code up in the runbook before you act, because some of the choices lose data"
		}
		who := labels(s, func(m control.Node) bool { return m.Code == n.Code })
		all = append(all, Action{Text: "For " + who + " (`" + string(n.Code) + "`): " + strings.TrimSuffix(text, ".") + "."})
	}
	return all
}

func watch(text string) Action { return Action{Text: text, Command: "quorate status --watch"} }

func votes(n control.Node) bool { return n.Role == "voter" || n.Role == "leader" }

// labels lists the matching nodes for a sentence: "a, b and c".
func labels(s control.Status, match func(control.Node) bool) string {
	var all []string
	for _, n := range s.Nodes {
		if match(n) {
			all = append(all, s.Label(n))
		}
	}
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}

// Since says since when the cluster is in its state, or returns "" if the agent does not tell.
func Since(s control.Status) string {
	switch {
	case s.Since.IsZero():
		return ""
	case s.Since.Equal(s.AgentStarted):
		return "since this agent started at " + moment(s.Since, s.At) + ", or longer"
	}
	return "since " + moment(s.Since, s.At)
}

// LastHeard says when an unresponsive member's agent was last heard. It returns "" for
// any other node, and if the agent does not tell.
func LastHeard(s control.Status, n control.Node) string {
	switch h := n.LastHeard; {
	case !n.Unresponsive() || s.AgentStarted.IsZero():
		return ""
	case h.At.IsZero():
		return "not heard since this agent started, " + age(s.AgentStarted, s.At)
	case h.Index == 0:
		return "last heard " + age(h.At, s.At)
	default:
		return "last heard " + age(h.At, s.At) + ", at Raft index " + strconv.FormatUint(h.Index, 10)
	}
}

func moment(at, now time.Time) string {
	return at.UTC().Format(time.DateTime) + " UTC (" + age(at, now) + ")"
}

func age(at, now time.Time) string { return max(0, now.Sub(at)).Round(time.Second).String() + " ago" }
