package plan

import (
	"cmp"
	"maps"
	"slices"
)

// Verb is the kind of a decision. Its values never change.
type Verb string

// The verbs. VerbRefuse is a wait that only an operator can end. The last three are print mode's.
const (
	VerbWait     Verb = "wait"
	VerbRefuse   Verb = "refuse"
	VerbFound    Verb = "found"
	VerbStart    Verb = "start"
	VerbJoin     Verb = "join"
	VerbAdopt    Verb = "adopt"
	VerbServe    Verb = "serve"
	VerbSpare    Verb = "spare"
	VerbKeep     Verb = "keep"
	VerbDrain    Verb = "drain"
	VerbRejoin   Verb = "rejoin"
	VerbFence    Verb = "fence"
	VerbRecover  Verb = "recover"
	VerbRewind   Verb = "rewind"
	VerbRoll     Verb = "roll"
	VerbTurn     Verb = "turn"
	VerbHold     Verb = "hold"
	VerbStop     Verb = "stop"
	VerbRegister Verb = "register"
	VerbUpdate   Verb = "update"
	VerbPromote  Verb = "promote"
)

// Code identifies the reason of a decision in JSON, logs, metrics and the journal.
// reasons.go lists every code.
type Code string

// Codes returns every code, sorted.
func Codes() []Code { return slices.Sorted(maps.Keys(reasons)) }

// Text is the reason as people read it. A code that this version lacks stands for itself.
func (c Code) Text() string { return cmp.Or(reasons[c], string(c)) }

// Outcome is a decision without its wording: what the journal stores and a replay compares.
type Outcome struct {
	Verb  Verb          `json:"verb,omitempty"`
	Code  Code          `json:"code,omitempty"`
	Steps []StepOutcome `json:"steps,omitempty"`
}

// StepOutcome is one step of an Outcome.
type StepOutcome struct {
	Kind string `json:"kind"`
	Args string `json:"args,omitempty"`
}

// Outcome drops the decision's wording.
func (d Decision) Outcome() Outcome {
	out := Outcome{Verb: d.Verb, Code: d.Code}
	for _, s := range d.Steps {
		kind, args := splitStep(s.String())
		out.Steps = append(out.Steps, StepOutcome{kind, args})
	}
	return out
}

// Equal reports that both have the same verb, code and steps.
func (a Outcome) Equal(b Outcome) bool {
	return a.Verb == b.Verb && a.Code == b.Code && slices.Equal(a.Steps, b.Steps)
}
