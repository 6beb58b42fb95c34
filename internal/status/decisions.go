package status

import (
	"bytes"
	_ "embed"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/plan"
)

// codesPage is the manual's page that is made of the entries and of decisionsYAML. Each code is an anchor there.
const codesPage = "reference/codes.md"

// decisionsYAML explains the planner's codes. Its first lines describe its fields.
//
//go:embed decisions.yaml
var decisionsYAML []byte

// decisionGroup is a part of codesPage. Its texts and those of its decisions are Markdown.
type decisionGroup struct {
	Title, Intro, See string
	Decisions         []decision
}

type decision struct {
	Code                 plan.Code
	Advice, Follow, Stop string
	Command, Runs        string
	Risky                bool
	LosesData            bool `yaml:"loses_data"`
}

func decisionGroups() (all []decisionGroup) {
	decoder := yaml.NewDecoder(bytes.NewReader(decisionsYAML))
	decoder.KnownFields(true)
	if err := decoder.Decode(&all); err != nil {
		panic(err)
	}
	return all
}

var decisions = sync.OnceValue(func() map[plan.Code]decision {
	all := map[plan.Code]decision{}
	for _, g := range decisionGroups() {
		for _, d := range g.Decisions {
			all[d.Code] = d
		}
	}
	return all
})

// advice is plain text, with those words in the place of the command.
func (d decision) advice(command string) string {
	return strings.Replace(withoutLinks(d.Advice), "{command}", command, 1)
}

// Advice says what to do about the node's decision, or is "". Backticks mark code.
func (n Node) Advice() string {
	d := decisions()[n.Code]
	return d.advice("`" + d.Command + "`")
}

// quietVerbs mean nothing to an operator, and the rest of the decision says what happens.
var quietVerbs = []plan.Verb{plan.VerbKeep, plan.VerbFound, plan.VerbTurn, plan.VerbServe, plan.VerbFence, plan.VerbDrain}

// Decision is Doing for people.
func (n Node) Decision() string {
	if verb, rest := plan.SplitLine(n.Doing); slices.Contains(quietVerbs, verb) {
		return rest
	}
	return n.Doing
}

func (n Node) decides(verb plan.Verb) bool {
	own, _ := plan.SplitLine(n.Doing)
	return own == verb
}

// Doing is a node's decision for people, with its code if there is advice for that.
func Doing(n Node) string {
	switch {
	case n.Health == "denied" && n.Code == "etcd_not_ready":
		return "wait: etcd rejects this agent's login"
	case decisions()[n.Code].Advice != "":
		return n.Decision() + " [" + string(n.Code) + "]"
	}
	return n.Decision()
}

// nodeActions are the advice for the agents' decisions, each once.
func nodeActions(s Status) (all []Action) {
	var seen []plan.Code
	for _, n := range s.Nodes {
		if decisions()[n.Code].Advice != "" && !slices.Contains(seen, n.Code) && !s.covers(n) {
			seen = append(seen, n.Code)
			all = append(all, decisionAction(s, n))
		}
	}
	return all
}

// covers reports that the findings' own steps say all about a node's decision.
func (s Status) covers(n Node) bool {
	switch n.Code {
	case "learner_catching_up", "other_learner_joining":
		return endHoldups(s) != nil // waiting does not help
	case "restart_voter_slow":
		return heldRoll(s) != nil || absentMembers(s) != nil // a voter that has just gone counts as slow at first
	case "standby_spare":
		return true // that is what a spare is for, and no part of any fault
	case "etcd_backoff":
		return lastingFault(n) != "" // that step has the error itself
	}
	return slices.Contains(explained, n.Code) || n.needsHelpWithAlarm() && s.Has(CodeEtcdAlarm)
}

// decisionAction is the advice for a node's decision. It names all nodes that share that.
func decisionAction(s Status, n Node) Action {
	d := decisions()[n.Code]
	text := d.advice("the command below")
	if d.LosesData {
		text = "read `quorate manual codes#" + string(n.Code) + "` before you act, because some of the choices lose data"
	}
	who := s.who(func(m Node) bool { return m.Code == n.Code })
	a := Action{Text: "For " + who + " (`" + string(n.Code) + "`): " + text + ".", Command: d.Command, Local: d.Runs != "", Risky: d.Risky}
	if d.Runs == "on_node" {
		a.Agent = n.Agent
	}
	if a.Command == resumeCommand && s.Lock != nil {
		a.Text += " First check with " + s.Lock.Holder + ", who paused maintenance and may be working on this."
	}
	return a
}
