package status

import (
	"cmp"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/plan"
)

// NextStep is what an operator should do about one finding.
type NextStep struct {
	Actions []Action `json:"actions"` // in the order in which to try them
	Section string   `json:"section"` // of the manual, such as docs/runbook.md#no-quorum
}

// Page is the section as `quorate manual` takes it, such as runbook#no-quorum.
func (n NextStep) Page() string { return strings.Replace(path.Base(n.Section), ".md", "", 1) }

// Action is an instruction, and perhaps its command. Backticks in Text mark code. None advises an override or a deletion.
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
	needsQuorum bool
	awaitsAgent bool // it relies on something that the agents do not do during a pause
}

const (
	doctorCommand = "quorate doctor"
	resumeCommand = "quorate resume --force"
)

func say(text string) Action { return Action{Text: text} }

func restarting(text string) Action { return Action{Text: text, restarts: true} }

func watch(text string) Action { return Action{Text: text, Command: "quorate status --watch"} }

func doctor(text string) Action { return Action{Text: text, Command: doctorCommand, Local: true} }

func verify(text string) Action {
	return Action{Text: text, Command: "quorate backup verify --deep", Local: true}
}

// etcdctl is the built-in one, which has a node's certificate and login. The first such step must say where to run it.
func etcdctl(text, arguments string) Action {
	return Action{Text: text, Command: "quorate etcdctl " + arguments, Local: true}
}

func snapshotNow(text string) Action {
	return Action{Text: text, Command: "quorate backup create", needsQuorum: true}
}

func risky(text, command string) Action { return Action{Text: text, Command: command, Risky: true} }

func acknowledge(text string) Action { return risky(text, "quorate acknowledge") }

// byAgent marks an action that relies on the leader's agent. withPause adds that a pause stops it.
func byAgent(a Action) Action {
	a.awaitsAgent = true
	return a
}

// nextStep gives the most urgent finding the steps for the agents' decisions too.
func (s Status) nextStep(f Finding, isFirst bool) NextStep {
	e := f.entry()
	next := NextStep{s.ownersActions(f), "docs/" + cmp.Or(e.section, codesPage+"#"+string(f.Code))}
	if next.Actions == nil {
		next.Actions = e.steps.actions(s, f)
		if isFirst && !e.isComplete {
			next.Actions = append(next.Actions, nodeActions(s)...)
		}
	} else if f.Code != CodeEtcdAlarm { // the other sections rely on quorate's repairs
		next.Section = "docs/monitor/status.md#with-backup-only"
	}
	next.addBlockedPorts(s, f.Code)
	for i, a := range next.Actions {
		if a.Command == doctorCommand && a.Agent == "" {
			next.Actions[i].Agent = s.patient(f).Agent
		}
	}
	return next
}

// patient is the first responding node that the finding is about, or else the leader, or else any.
func (s Status) patient(f Finding) Node {
	isConcerned := func(n Node) bool { return n.Agent != "" && slices.Contains(f.Nodes, n.Name) }
	isLeader := func(n Node) bool { return n.Agent != "" && n.Role == "leader" }
	responds := func(n Node) bool { return n.Agent != "" }
	for _, matches := range []func(Node) bool{isConcerned, isLeader, responds} {
		if i := slices.IndexFunc(s.Nodes, matches); i >= 0 {
			return s.Nodes[i]
		}
	}
	return Node{}
}

// addBlockedPorts adds the ports to open to the step for that code. They replace the other actions if nothing else is
// wrong with the voters, and come first if they may be the cause.
func (n *NextStep) addBlockedPorts(s Status, code Code) {
	var open []Action
	for _, b := range s.BlockedPorts {
		_, port, _ := net.SplitHostPort(b.Address)
		open = append(open, say("Allow TCP connections from "+strings.Join(b.From, ", ")+" to port "+port+" on "+b.Node+
			": check the firewalls at both ends, and the network between them. Leave etcd running: it reconnects by itself."))
	}
	hasOtherAilment := s.some(func(n Node) bool { return n.Ailment != "" && n.Ailment != plan.BadLink })
	switch {
	case open == nil:
	case code == CodeVoterImpaired && !hasOtherAilment:
		n.Actions, n.Section = open, "docs/reference/rare-incidents.md#a-blocked-peer-port"
		if !s.BackupOnly {
			n.Actions = append(n.Actions, doctor("Then check the connections again:"))
		}
	case code.IsOutage(), code == CodeVotersUnhealthy, code == CodeVoterImpaired, code == CodeWritesStuck:
		n.Actions = append(open, n.Actions...)
	}
}
