package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/control"
)

// needStore are the findings that an outage of the store brings with it.
var needStore = []control.Code{control.CodeShippingStopped, control.CodeSnapshotsFailing, control.CodeRestoreTestFailing, control.CodeJobFailing}

// asConsequence shortens a finding that probably follows from an earlier one, so that one fault has one next step.
func (earlier Findings) asConsequence(s control.Status, f Finding) Finding {
	i := slices.IndexFunc(earlier, func(cause Finding) bool { return follows(s, f, cause) })
	if i < 0 {
		return f
	}
	f.Details = slices.DeleteFunc(slices.Clone(f.Details), func(detail string) bool {
		return slices.ContainsFunc(earlier, func(e Finding) bool { return slices.Contains(e.Details, detail) })
	})
	firstSentence, _, _ := strings.Cut(f.Effect, ". ")
	if same := slices.IndexFunc(earlier, func(e Finding) bool { return strings.HasPrefix(e.Effect, firstSentence) }); same >= 0 {
		f.Effect = fmt.Sprintf("The same as finding %d.", same+1)
	}
	f.Next.Actions = []Action{say(fmt.Sprintf("Fix finding %d, which is probably the cause. If this one stays after that, status shows its own step.", i+1))}
	return f
}

func follows(s control.Status, f, cause Finding) bool {
	switch cause.Code {
	case control.CodeDependencyMissing:
		return quotesDependency(s, f) || quotesDependency(s, storeFinding(s)) && slices.Contains(needStore, f.Code)
	case control.CodeStoreFailing:
		failsForAll := s.Store != "" && s.StoreURL != ""
		return failsForAll && slices.Contains(needStore, f.Code)
	}
	return false
}

func storeFinding(s control.Status) Finding {
	f, _ := s.Find(control.CodeStoreFailing)
	return Finding{Finding: f}
}

// quotesDependency reports that the finding's error is that of a missing dependency.
func quotesDependency(s control.Status, f Finding) bool {
	details := strings.Join(f.Details, "\n")
	return slices.ContainsFunc(s.Nodes, func(n control.Node) bool { return n.Unavailable != "" && strings.Contains(details, n.Unavailable) })
}
