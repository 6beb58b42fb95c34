package agent

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// JournalEntry is written before an irreversible step: what was decided, and
// on which facts. plan.Decide of its observation gives its decision again.
type JournalEntry struct {
	Node         string           `json:"node"`
	Decision     string           `json:"decision"` // plan.Readable makes it text for people
	plan.Outcome                  // empty in an entry from before there were codes
	Observation  plan.Observation `json:"observation"`
	// Order is set in the entry of an operator's order. Decision then describes the order, and
	// Outcome is what the node decided at that moment.
	Order *control.Order `json:"order,omitempty"`
	// Sealed has Decision and Order in full, encrypted like the backups, if the order names etcd's keys.
	Sealed []byte `json:"sealed,omitempty"`
	// Loss is set in the same way when quarantined data holds writes that the current epoch lacks.
	Loss *cluster.Loss `json:"loss,omitempty"`
	// Salvaged is a loss whose upload has ended.
	Salvaged *cluster.Loss `json:"salvaged,omitempty"`
	// Withheld is what an agent would have done without --backup-only.
	Withheld plan.Outcome `json:"withheld,omitzero"`
}

// Matches reports that d is the decision that the entry records, however either is worded.
func (e JournalEntry) Matches(d plan.Decision) bool { return e.Outcome.Equal(d.Outcome()) }

// IsTooOld reports that a release before 0.5.0 wrote the entry or took part in its decision. Today's
// rules need facts that those did not record, so a replay that differs says nothing.
func (e JournalEntry) IsTooOld() bool {
	o := e.Observation
	return len(o.Limits) == 0 || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return !r.FollowsEpochEtcd })
}

// ParseJournalEntry reads an entry that an agent has written, whatever its version.
func ParseJournalEntry(raw []byte) (JournalEntry, error) {
	var e JournalEntry
	err := json.Unmarshal(raw, &e)
	if err == nil && (e.Node == "" || e.Decision == "" || e.Observation.Now.IsZero()) {
		err = errors.New("not an agent's journal entry")
	}
	return e, err
}

// An entry stands for its decision while that fails, which is tried each second, and for
// journalAgain at most. After journalRest without a try the same decision is another one: what
// it was about has been well since.
const (
	journalAgain = time.Hour
	journalRest  = time.Minute
)

// entered is when a decision was journalled, and when it was last taken.
type entered struct{ written, taken time.Time }

func (n entered) stands() bool {
	return time.Since(n.written) < journalAgain && time.Since(n.taken) < journalRest
}

// journal writes the entry, unless the same was decided before, for the same
// reason, and has not been done since.
func (a *Agent) journal(ctx context.Context, o plan.Observation, d plan.Decision) error {
	n := a.said.journalled[journalledAs(d)]
	if !n.stands() {
		entry := JournalEntry{Node: a.node.Name, Decision: d.String(), Outcome: d.Outcome(), Observation: onOneClock(o)}
		if err := a.book.Journal(ctx, ledger.Entry{Epoch: o.Ledger.Charter.Value().Epoch, At: o.Now, Nonce: node.Nonce(), What: entry}); err != nil {
			return err
		}
		maps.DeleteFunc(a.said.journalled, func(_ string, n entered) bool { return !n.stands() })
		n.written = time.Now()
	}
	a.said.journalled[journalledAs(d)] = entered{n.written, time.Now()}
	return nil
}

// recordLimit bounds the writing of an entry that nothing waits for.
const recordLimit = 5 * time.Second

// record journals what has already happened. It works in the background: a store that is down
// must not delay an order or a join. Before the first epoch there is no journal.
func (a *Agent) record(epoch cluster.Epoch, e JournalEntry) {
	if epoch == 0 {
		return
	}
	entry := ledger.Entry{Epoch: epoch, At: time.Now(), Nonce: node.Nonce(), What: e}
	journal, until := a.book.Journal, a.stores.Swapped() // the next agent must not wait for the former store
	if until.Err() != nil {
		journal, until = a.stores.Journal, context.Background()
	}
	a.node.Work.Go(func() {
		ctx, cancel := context.WithTimeout(until, recordLimit)
		defer cancel()
		err := journal(ctx, entry)
		if a.node.JournalResult(err); err != nil {
			a.node.Log.Warn("could not write to the journal", "entry", plan.Readable(e.Decision), "error", err)
		}
	})
}

// journalLoss records lost writes or their upload, with what this node knew and decided at the time.
func (a *Agent) journalLoss(ctx context.Context, l cluster.Loss) error {
	o := onOneClock(a.node.Latest().Observation)
	entry := JournalEntry{Node: a.node.Name, Decision: "loss: " + l.String(), Loss: &l, Outcome: plan.Decide(o).Outcome(), Observation: o}
	at := l.At
	if l.Salvage.At != "" || l.Salvage.Failed != "" {
		entry.Decision, entry.Loss, entry.Salvaged, at = "salvage: "+l.WithNextStep(), nil, &l, l.Salvage.Since
	}
	return a.book.Journal(ctx, ledger.Entry{Epoch: l.MissingIn, At: at, Nonce: node.Nonce(), What: entry})
}

// journalNote records what an agent with --backup-only has seen or withheld.
func (a *Agent) journalNote(ctx context.Context, o plan.Observation, text string, withheld plan.Outcome) error {
	entry := JournalEntry{Node: a.node.Name, Decision: text, Withheld: withheld, Outcome: plan.Decide(o).Outcome(), Observation: onOneClock(o)}
	return a.book.Journal(ctx, ledger.Entry{Epoch: plan.OwnCharter(o).Epoch, At: o.Now, Nonce: node.Nonce(), What: entry})
}

// journalGap records a gap in the stored log, at the time when it begins. The entry's key follows
// from the gap, so there is one entry however many agents find it.
func (a *Agent) journalGap(ctx context.Context, g cluster.LogGap) error {
	o := onOneClock(a.node.Latest().Observation)
	entry := JournalEntry{Node: a.node.Name, Decision: "gap: " + g.String(), Outcome: plan.Decide(o).Outcome(), Observation: o}
	return a.book.Journal(ctx, ledger.Entry{Epoch: g.Epoch, At: g.From, Nonce: g.ID(), What: entry})
}

// journalShortening records the times that the backup window has given up. As for a gap, there is one entry.
func (a *Agent) journalShortening(ctx context.Context, s cluster.Shortening) error {
	o := onOneClock(a.node.Latest().Observation)
	entry := JournalEntry{Node: a.node.Name, Decision: "shortened: " + s.String(), Outcome: plan.Decide(o).Outcome(), Observation: o}
	return a.book.Journal(ctx, ledger.Entry{Epoch: s.Epoch, At: s.At, Nonce: s.ID(), What: entry})
}

// journalledAs leaves the detail out: it may tell how long something has lasted.
func journalledAs(d plan.Decision) string {
	d.Detail = ""
	return d.String()
}

// onOneClock is the observation for those who have only the wall clock's readings, as JSON
// has: whatever this process has timed was as long ago by them as it was, though the
// machine's clock has been set since.
func onOneClock(o plan.Observation) plan.Observation {
	return timedFrom(o.Now, reflect.ValueOf(o)).Interface().(plan.Observation)
}

// timedFrom changes a copy: others read the same maps and lists. What is in a Fact stays
// as it is, for it was told by others, or read.
func timedFrom(now time.Time, v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	t, isTime := v.Interface().(time.Time)
	switch {
	case isTime && t != t.Round(0): // it has a monotonic reading
		out.Set(reflect.ValueOf(now.Round(0).Add(t.Sub(now))))
	case isTime || v.IsZero():
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				out.Field(i).Set(timedFrom(now, v.Field(i)))
			}
		}
	case v.Kind() == reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(timedFrom(now, v.Index(i)))
		}
	case v.Kind() == reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, timedFrom(now, value))
		}
	case v.Kind() == reflect.Pointer:
		out.Set(reflect.New(v.Type().Elem()))
		out.Elem().Set(timedFrom(now, v.Elem()))
	}
	return out
}
