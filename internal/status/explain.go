package status

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// Explained is a finding with all three parts: what happened, what that means, and the next step.
type Explained struct {
	Finding
	Next NextStep `json:"next"`
}

// Findings are what the status page and `quorate status` show of a cluster's faults, the most urgent first.
type Findings []Explained

// Explain adds the next step to each of the status's findings.
func Explain(s Status) Findings {
	s, all := s.withVariants(), Findings{}
	for i, f := range s.Findings {
		next := s.nextStep(f, i == 0)
		next.Actions = all.withoutRepeats(withPause(s, next.Actions))
		if i > 0 {
			next.Actions = withConditions(s, next.Actions)
		}
		all = append(all, all.asConsequence(s, Explained{f, next}))
	}
	return all
}

// withVariants adds those that an agent of 0.5.0 does not send.
func (s Status) withVariants() Status {
	s.Findings = slices.Clone(s.Findings)
	for i, f := range s.Findings {
		s.Findings[i].Variant = s.variantOf(f)
	}
	return s
}

// withoutRepeats refers to an earlier finding in place of the actions that it already has.
func (earlier Findings) withoutRepeats(actions []Action) (kept []Action) {
	for _, a := range actions {
		i := slices.IndexFunc(earlier, func(f Explained) bool { return slices.Contains(f.Next.Actions, a) })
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
func withPause(s Status, actions []Action) []Action {
	awaitsAgent := slices.ContainsFunc(actions, func(a Action) bool { return a.awaitsAgent })
	endsPause := slices.ContainsFunc(actions, func(a Action) bool { return a.Command == resumeCommand })
	if s.Lock == nil || !awaitsAgent || endsPause {
		return actions
	}
	text := "Maintenance is paused, so the agents do nothing about this. Check with " + s.Lock.Holder + ", who paused it, and end the pause:"
	return slices.Insert(actions, 0, risky(text, resumeCommand))
}

// withConditions keeps the step for a lesser finding from making a more urgent one worse, or from failing because of it.
func withConditions(s Status, actions []Action) []Action {
	hasQuorum := s.State != NoQuorum
	canSpareNone := hasQuorum && s.Tolerance <= 0 && s.Healthy < s.Voters
	if canSpareNone && slices.ContainsFunc(actions, func(a Action) bool { return a.restarts }) {
		return slices.Insert(actions, 0, say("Restart no healthy voter until the unhealthy ones are back: the cluster would lose quorum."))
	}
	for i, a := range actions {
		if a.needsQuorum && !hasQuorum {
			actions[i].Text = "Wait until the cluster has quorum. " + a.Text
		}
	}
	return actions
}

// asConsequence shortens a finding that probably follows from an earlier one, so that one fault has one next step.
func (earlier Findings) asConsequence(s Status, f Explained) Explained {
	i := slices.IndexFunc(earlier, func(cause Explained) bool { return s.follows(f.Finding, cause.Code) })
	if i < 0 {
		return f
	}
	f.Details = slices.DeleteFunc(slices.Clone(f.Details), func(detail string) bool {
		return slices.ContainsFunc(earlier, func(e Explained) bool { return slices.Contains(e.Details, detail) })
	})
	if same := slices.IndexFunc(earlier, func(e Explained) bool { return slices.Contains(f.entry().sameEffect, e.Variant) }); same >= 0 {
		f.Effect = fmt.Sprintf("The same as finding %d.", same+1)
	}
	f.Next.Actions = []Action{say(fmt.Sprintf("Fix finding %d, which is probably the cause. If this one stays after that, status shows its own step.", i+1))}
	return f
}

func (s Status) follows(f Finding, cause Code) bool {
	causes := f.entry().causes
	if cause == CodeDependencyMissing { // it can cause any finding, whose error then quotes it
		lacksIt := func(c Code) bool {
			return s.some(func(n Node) bool { return quotes(s.Find(c).Details, n.Unavailable) })
		}
		return lacksIt(f.Code) || slices.ContainsFunc(causes, lacksIt)
	}
	sparesBackups := cause == CodeStoreFailing && (s.Store == "" || s.StoreURL == "") // only a member or the ledger fails
	return slices.Contains(causes, cause) && !sparesBackups
}

// Untold returns the reported errors that no finding has among its details or actions.
func (all Findings) Untold(errs ...string) []string {
	var told []string
	for _, f := range all {
		told = append(told, f.Details...)
		for _, a := range f.Next.Actions {
			told = append(told, a.Error)
		}
	}
	return slices.DeleteFunc(slices.Clone(errs), func(err string) bool { return err == "" || quotes(told, err) })
}

// Warnings are the sentences about the whole cluster that no finding tells.
func (s Status) Warnings() []string {
	all := appendNew(nil, s.Unprotected)
	if !s.Has(CodeCopyBehind) {
		all = appendNew(all, s.CopyBehind)
	}
	all = appendNew(all, s.KeysReach, s.Loss, s.EtcdChanged, s.SlowRequests)
	told, _ := cluster.LostData(s.Losses)
	for _, l := range s.Losses {
		if l.ByOwner && l != told {
			all = append(all, l.String()+". Once etcd has the right data, run `quorate acknowledge`")
		}
	}
	return all
}
