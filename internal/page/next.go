package page

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// NextStep is what an operator should do about one finding.
type NextStep struct {
	Actions []Action `json:"actions"` // in the order in which to try them
	Section string   `json:"section"` // of the manual, such as docs/runbook.md#no-quorum
}

// Action is an instruction, and perhaps its command. Backticks in Text mark code.
type Action struct {
	Text string `json:"text"`
	// Error is what Text refers to, as the agent has reported it. It is shown whole, on its own line.
	Error string `json:"error,omitempty"`
	// Command has none of the flags that say which cluster it is for.
	Command string `json:"command,omitempty"`
	// Local says that Command asks no agent. It takes a node's own settings.
	Local bool `json:"local,omitempty"`
	// Agent is the URL of the one agent that Command must ask. It overrides Local.
	Agent string `json:"agent,omitempty"`
	// Risky says that Command can lose data or lock clients out, so it must not stand out.
	Risky bool `json:"risky,omitempty"`

	restarts    bool // it restarts a member, which the quorum must be able to spare
	awaitsAgent bool // it relies on something that the agents do not do during a pause
}

// Page is the section as `quorate manual` takes it, such as runbook#no-quorum.
func (n NextStep) Page() string { return strings.Replace(path.Base(n.Section), ".md", "", 1) }

// nextStep needs nothing that agents of earlier releases leave out of their status. It never advises
// an override or a deletion. The most urgent finding also gets the steps for the agents' decisions.
func nextStep(s control.Status, f control.Finding, isFirst bool) NextStep {
	next := NextStep{Section: cmp.Or(runbook().Status[f.Code].Source, "docs/runbook.md")}
	switch {
	case s.BackupOnly && ownersNext(s, f) != nil:
		next.Actions, next.Section = slices.Clone(ownersNext(s, f)), "docs/monitor/status.md#with-backup-only"
	case isFirst && s.State == control.NoQuorum && f.Code != control.CodeNotBootstrapped && f.Code != control.CodeNotBackedUp:
		next.Actions = outage(s)
	case isFirst && f.Code != control.CodeLoginRejected: // there the nodes' own entries would repeat it
		next.Actions = slices.Concat(actionsFor(s, f), nodeActions(s))
	default:
		next.Actions = slices.Clone(actionsFor(s, f))
	}
	next.addBlockedPorts(s, f.Code)
	for i := range next.Actions {
		a := &next.Actions[i]
		a.Risky = a.Risky || risky.MatchString(a.Command)
		if a.Command == doctorCommand && a.Agent == "" {
			a.Agent = patient(s, f).Agent
		}
	}
	return next
}

// actionsFor are the actions for any finding but an outage of a cluster that has existed.
func actionsFor(s control.Status, f control.Finding) []Action {
	switch f.Code {
	case control.CodeNotBootstrapped:
		return beforeBootstrap(s)
	case control.CodeVotersUnhealthy:
		return unhealthyVoters(s)
	case control.CodeAgentsUnresponsive:
		return unresponsiveAgents(s)
	case control.CodeLoginRejected:
		return slices.Concat(actions[f.Code], setPassword(s))
	case control.CodeDataLost:
		return afterDataLoss(s)
	case control.CodeWritesLost:
		return afterLostWrites(s)
	case control.CodeTooFewVoters:
		return tooFewVoters(s)
	case control.CodeQuorumSlow:
		if few := slowMinority(s); few != nil {
			return slices.Concat(few, heldRoll(s))
		}
	case control.CodeVoterImpaired:
		return slices.Concat(actions[f.Code], heldRoll(s))
	case control.CodeStoreChanged:
		if len(f.Details) > 1 { // one for each store
			return storesDiffer
		}
	case control.CodeStoreFailing:
		return storeActions(s, f)
	case control.CodeEtcdAlarm:
		return alarmActions(f)
	case control.CodeNotBackedUp:
		if f.Reason == control.NoSnapshotYet {
			return []Action{watch("Wait: the agent takes the snapshot by itself. Follow it:")}
		}
	}
	if known := actions[f.Code]; known != nil {
		return known
	}
	return []Action{say("Fix the cause above. The agent's own status page has the next step for its release.")} // a later release's code
}

func beforeBootstrap(s control.Status) []Action {
	awaitsStore := func(n control.Node) bool {
		return n.Code == "ledger_unread" || n.Code == "data_owner_unknown" || n.Code == "backups_unchecked" && n.Error != ""
	}
	if slices.ContainsFunc(s.Nodes, awaitsStore) {
		return []Action{say("The agents cannot tell yet whether this cluster exists. " +
			"If that lasts more than a minute, restore access to the store. Do not switch to an empty store: that would bootstrap an empty cluster.")}
	}
	return []Action{say("Start an agent on every machine, with the same --peers and --size. The cluster then bootstraps by itself.")}
}

// unresponsiveAgents also covers the voters of which nothing is known, unless CodeVotersUnhealthy does.
func unresponsiveAgents(s control.Status) (all []Action) {
	if who := labels(s, func(n control.Node) bool { return n.Vouched }); who != "" {
		all = append(all, say("Start the quorate service on "+who+", and check that the other nodes reach its port (2378 by default). Leave etcd running there: it is healthy."))
	}
	if s.Has(control.CodeVotersUnhealthy) && all != nil {
		return all
	}
	return withRoll(s, slices.Concat(all, absentMembers(s), holdups(s)))
}

func absentMembers(s control.Status) []Action {
	who := labels(s, func(n control.Node) bool { return n.Unresponsive() && !n.Vouched })
	if who == "" {
		return nil
	}
	return []Action{say("Bring back " + who + ": check the machine, its quorate service and the network. " +
		"If a machine is permanently gone, replace it with a new one. The cluster has quorum, so it needs no recovery.")}
}

func unhealthyVoters(s control.Status) []Action {
	all := slices.Concat(absentMembers(s), holdups(s))
	mayRestart := func(n control.Node) bool {
		isExplained := n.Unresponsive() || n.Stall != "" || n.Health == "denied" || lastingFault(n) != ""
		return n.Votes() && n.Health != "healthy" && !isExplained
	}
	if who := labels(s, mayRestart); who != "" && !isRolling(s) {
		all = append(all, say("Allow a few seconds for etcd on "+who+": the agent restarts it by itself. If this lasts, fix the error that status shows for it."))
	}
	return withRoll(s, all)
}

func isRolling(s control.Status) bool { return s.Roll != nil && s.Roll.Open() }

// withRoll adds what a rolling restart does meanwhile. It never returns nothing.
func withRoll(s control.Status, all []Action) []Action {
	switch {
	case isRolling(s) && all != nil:
		return append(all, Action{Text: "The rolling " + string(s.Roll.Kind) + " waits until then. See how far it is:", Command: "quorate roll --watch"})
	case isRolling(s):
		return []Action{{Text: "The members are restarting one at a time. Follow the rolling " + string(s.Roll.Kind) + ":", Command: "quorate roll --watch"}}
	case all == nil:
		return []Action{watch("A member is restarting or leaving. Follow it:")}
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
		if n.Code == "etcd_backoff" && lastingFault(n) != "" { // that step has the error itself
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
		all = append(all, withOwnLine("For "+who+" (`"+string(n.Code)+"`): "+strings.TrimSuffix(text, ".")+".", n))
	}
	return all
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

func watch(text string) Action { return Action{Text: text, Command: "quorate status --watch"} }

// labels lists the matching nodes for a sentence: "a, b and c".
func labels(s control.Status, match func(control.Node) bool) string {
	var all []string
	for _, n := range s.Nodes {
		if match(n) {
			all = append(all, s.Label(n))
		}
	}
	return control.ListNames(all)
}
