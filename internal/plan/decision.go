package plan

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Decision is what to do next and why. Without steps it is a wait.
type Decision struct {
	Verb   Verb
	Code   Code   // the reason, for programs
	Reason string // the reason, for people: never branch on it
	Detail string // who or what, this time
	Steps  []Step
	// Resumes is set for a planned restart: no step is taken unless this etcd could start afterwards.
	Resumes *EtcdChoice
	stage   Code           // of a removal that takes several rounds; else empty
	about   string         // Detail without measurements
	giveUp  recoverCommand // that Detail offers
}

// Topic identifies what a decision is about. It stays equal from round to round while only the
// steps or a measurement in the detail change.
type Topic struct {
	verb        Verb
	code, stage Code
	about       string
}

// Topic returns the decision's topic.
func (d Decision) Topic() Topic { return Topic{d.Verb, d.Code, d.stage, d.about} }

// Repeats reports that d has the topic and the steps of an earlier decision.
func (d Decision) Repeats(earlier Decision) bool {
	return d.Topic() == earlier.Topic() && d.Outcome().Equal(earlier.Outcome())
}

// adding appends a clause to the detail.
func (d Decision) adding(text string) Decision { return d.addingMeasured(text, "") }

// addingMeasured appends a clause that ends in a measurement, which is no part of the topic.
func (d Decision) addingMeasured(text, measurement string) Decision {
	if d.Detail != "" && text != "" {
		text = "; " + text
	}
	d.Detail, d.about = d.Detail+text+measurement, d.about+text
	return d
}

// Line is the decision without its steps.
func (d Decision) Line() string {
	s := string(d.Verb) + ": " + d.Reason
	if d.Detail != "" {
		s += " (" + d.Detail + ")"
	}
	return s
}

// SplitLine undoes Line, which is all that a report has of the verb.
func SplitLine(line string) (_ Verb, rest string) {
	verb, rest, _ := strings.Cut(line, ": ")
	return Verb(verb), rest
}

func (d Decision) String() string { return d.Line() + d.stepList() }

func (d Decision) stepList() string {
	if len(d.Steps) == 0 {
		return ""
	}
	return ": " + strings.Join(d.StepNames(), ", ")
}

// StepNames are the steps as programs and the journal have them.
func (d Decision) StepNames() []string {
	names := make([]string, len(d.Steps))
	for i, s := range d.Steps {
		names[i] = s.String()
	}
	return names
}

func wait(reason Code, detail ...any) Decision { return do(VerbWait, reason, detail) }

// refuse is a wait that only an operator can end.
func refuse(reason Code, detail ...any) Decision { return do(VerbRefuse, reason, detail) }

func do(verb Verb, reason Code, detail []any, steps ...Step) Decision {
	text := fmt.Sprint(detail...)
	d := Decision{Verb: verb, Code: reason, Reason: reason.Text(), Detail: text, about: text, Steps: steps}
	for _, part := range detail {
		if lost, is := part.(recoverCommand); is {
			d.giveUp = lost
		}
	}
	return d
}

// recoverCommand declares those members lost. In a decision's detail, it also gives status their names.
type recoverCommand []string

func (lost recoverCommand) String() string {
	return "`quorate recover --lost " + strings.Join(lost, ",") + "`"
}

// offering appends a clause that ends in the command.
func (d Decision) offering(text string, lost recoverCommand) Decision {
	d.giveUp = lost
	return d.adding(text + lost.String())
}

// at adds the stage that a removal has reached.
func (d Decision) at(stage Code) Decision {
	d.stage, d.Reason = stage, d.Reason+stage.Text()
	return d
}

func (o Observation) remove(m cluster.Member) RemoveMember {
	return RemoveMember{ID: m.ID, Name: m.Label(), Drained: m.ID != 0 && m.ID == Drains(o)}
}
