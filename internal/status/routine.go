package status

import "github.com/quorate/quorate/internal/plan"

// isRoutine reports that a decision needs no operator. codesPage has no entry for it.
func (d decision) isRoutine() bool {
	return d.Advice == "" && d.Follow == "" && urgency(Code(d.Code)) < 0
}

// meaning is the planner's sentence. Two of those only complete that for a removal.
func (d decision) meaning() string {
	if d.Code == "drain_planned" || d.Code == "drain_requested" {
		return "a voter is about to be removed" + d.Code.Text()
	}
	return d.Code.Text()
}

// Routine explains a decision code that needs no operator, or is "".
func Routine(code string) string {
	d, ok := decisions()[plan.Code(code)]
	if !ok || !d.isRoutine() {
		return ""
	}
	text := code + ": " + d.meaning() + ".\n"
	if d.Stop != "" {
		text += "This stops etcd. " + withoutLinks(d.Stop) + "\n"
	}
	return text + "It needs no operator. If it lasts, look at the code of the node that it waits for.\n"
}
