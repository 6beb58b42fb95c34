package page

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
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
	next := NextStep{Section: cmp.Or(runbook().Sections[f.Code], "docs/runbook.md")}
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
		return alarmActions(s, f)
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
