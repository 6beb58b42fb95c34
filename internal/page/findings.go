package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
)

// Finding is a fault with all three parts: what happened, what that means, and the next step.
type Finding struct {
	control.Finding
	Next NextStep `json:"next"`
}

// Findings are what the status page and `quorate status` show of a cluster's faults, the most urgent first.
type Findings []Finding

// Explain adds the next step to each of the status's findings.
func Explain(s control.Status) Findings {
	s.Findings = s.AllFindings() // derive them only once
	all := Findings{}
	for i, f := range s.Findings {
		next := nextStep(s, f, i == 0)
		next.Actions = all.withoutRepeats(withPause(s, next.Actions))
		if i > 0 {
			next.Actions = withConditions(s, next.Actions)
		}
		all = append(all, all.asConsequence(s, Finding{f, next}))
	}
	return all
}

// withoutRepeats refers to an earlier finding in place of the actions that it already has.
func (earlier Findings) withoutRepeats(actions []Action) (kept []Action) {
	for _, a := range actions {
		i := slices.IndexFunc(earlier, func(f Finding) bool { return slices.Contains(f.Next.Actions, a) })
		if i >= 0 {
			a = say(fmt.Sprintf("Follow the next step of finding %d.", i+1))
		}
		if !slices.Contains(kept, a) {
			kept = append(kept, a)
		}
	}
	return kept
}

// withPause adds how to end a pause, if that keeps the agents from doing what an action relies on.
func withPause(s control.Status, actions []Action) []Action {
	awaitsAgent := slices.ContainsFunc(actions, func(a Action) bool { return a.awaitsAgent })
	endsPause := slices.ContainsFunc(actions, func(a Action) bool { return a.Command == resumeCommand })
	if s.Lock == nil || !awaitsAgent || endsPause {
		return actions
	}
	text := "Maintenance is paused, so the agents do nothing about this. Check with " + s.Lock.Holder + ", who paused it, and end the pause:"
	return slices.Insert(actions, 0, Action{Text: text, Command: resumeCommand, Risky: true})
}

// withConditions keeps the step for a lesser finding from making a more urgent one worse, or from failing because of it.
func withConditions(s control.Status, actions []Action) []Action {
	hasQuorum := s.State != control.NoQuorum
	canSpareNone := hasQuorum && s.Tolerance <= 0 && s.Healthy < s.Voters
	if canSpareNone && slices.ContainsFunc(actions, func(a Action) bool { return a.restarts }) {
		return slices.Insert(actions, 0, say("Restart no healthy voter until the unhealthy ones are back: the cluster would lose quorum."))
	}
	for i, a := range actions {
		needsQuorum := a.Command == snapshotCommand || strings.HasPrefix(a.Command, "quorate rewind")
		if needsQuorum && !hasQuorum {
			actions[i].Text = "Wait until the cluster has quorum. " + a.Text
		}
	}
	return actions
}

// Untold returns the texts that are not empty, and that no finding has among its details or actions.
func (all Findings) Untold(texts ...string) (untold []string) {
	var told strings.Builder
	for _, f := range all {
		fmt.Fprintln(&told, f.Reason, f.Details)
		for _, a := range f.Next.Actions {
			fmt.Fprintln(&told, a.Error)
		}
	}
	for _, text := range texts {
		if text != "" && !strings.Contains(told.String(), text) {
			untold = append(untold, text)
		}
	}
	return untold
}

// Warnings are the sentences about the whole cluster that do not degrade it.
func (all Findings) Warnings(s control.Status) []string {
	texts := []string{s.Unprotected, s.CopyBehind, s.KeysReach, s.Loss, s.EtcdChanged, s.SlowRequests}
	for _, l := range s.Losses {
		if l.ByOwner {
			texts = append(texts, control.DescribeLoss(l))
		}
	}
	return all.Untold(texts...)
}

// problems are the errors that a node reports outside the findings' own fields.
func problems(n control.Node) []string {
	return slices.Concat(n.Notices, []string{n.Ails, n.Damage, n.LastExit, n.Error})
}
