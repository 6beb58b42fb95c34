package status

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// entries has one entry for each code, the most urgent first.
var entries = slices.Concat(quorumEntries, memberEntries, backupEntries, upkeepEntries)

// entry is all that is said about a code. Write for someone who was just woken and has not read the manual.
type entry struct {
	code Code
	// when is the condition. Without one, the finding is an outage, or is added after the others.
	when       func(facts) []sighting
	withQuorum bool // without quorum, the outage says more
	// These are Markdown for the manual. meaning replaces the summary there, if that is not exact enough.
	// advice stands for steps that are not fixed.
	meaning, advice string
	section         string // to read on in, relative to docs/; empty: the code's own heading

	// summary says what happened, in one sentence, and effect what that means for the data and for clients. They
	// hold no command, and must stay true beside any other finding. Status.word fills in the braces.
	summary, effect string
	steps           steps
	owners          steps // with --backup-only, in place of steps that rely on quorate's repairs
	isComplete      bool  // the steps cover the agents' decisions
	variants        []variant

	// headline is the finding in a few words, for the line about the backups.
	headline      string
	stopsBackups  bool
	sparesBackups bool // any other finding puts them at risk

	causes     []Code    // findings that can bring this one about
	sameEffect []Variant // of those, the ones whose effect already tells this one's
}

// Variant names a case of a code about which more is known.
type Variant string

// variant replaces the parts of its entry that it has. It applies if the sighting names it, or else if is holds.
// The reader of a status asks that too, because 0.5.0 sends no variant: so one with its own steps needs it.
type variant struct {
	name            Variant
	is              func(Status, Finding) bool
	summary, effect string
	steps, owners   steps
}

// steps gives a finding's actions, in the order in which to try them.
type steps interface {
	actions(Status, Finding) []Action
}

// fixed are the same in every status, so the manual lists them.
type fixed []Action

func (all fixed) actions(Status, Finding) []Action { return slices.Clone(all) }

// chosen depend on the status.
type chosen func(Status, Finding) []Action

func (choose chosen) actions(s Status, f Finding) []Action { return choose(s, f) }

// Codes lists every code, the most urgent first.
func Codes() []Code { return slice.Map(entries, func(e entry) Code { return e.code }) }

func urgency(code Code) int {
	return slices.IndexFunc(entries, func(e entry) bool { return e.code == code })
}

// entry returns that of the finding's code, as its variant has it.
func (f Finding) entry() entry {
	i := urgency(f.Code)
	if i < 0 { // a later release's code
		return entry{section: "runbook.md", steps: fixed{say("Fix the cause above. The agent's own status page has the next step for its release.")}}
	}
	e := entries[i]
	for _, v := range e.variants {
		if v.name == f.Variant {
			e.summary, e.effect = cmp.Or(v.summary, e.summary), cmp.Or(v.effect, e.effect)
			e.steps, e.owners = cmp.Or(v.steps, e.steps), cmp.Or(v.owners, e.owners)
		}
	}
	return e
}

// variantOf returns the finding's variant, or else the first that applies to it.
func (s Status) variantOf(f Finding) Variant {
	v, _ := cluster.First(f.entry().variants, func(v variant) bool { return f.Variant == "" && v.is != nil && v.is(s, f) })
	return cmp.Or(f.Variant, v.name)
}
