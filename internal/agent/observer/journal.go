package observer

import (
	"context"
	"maps"
	"time"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// A withheld decision is journalled again after a day, or when it returns after a minute without it.
	repeatAfter, endsAfter = 24 * time.Hour, time.Minute
	// journalTries bounds the attempts to store one entry.
	journalTries = 12
)

// sighting is when a withheld decision was journalled, and when it was last due.
type sighting struct{ journalled, due time.Time }

// NoteWithheld journals what the agent would do now without --backup-only.
func (ob *Observer) NoteWithheld(ctx context.Context, o plan.Observation) {
	if o.Disk.Stamp == nil { // the store has no journal for this cluster
		return
	}
	maps.DeleteFunc(ob.withheld, func(_ string, s sighting) bool {
		return o.Now.Sub(s.due) > endsAfter || o.Now.Sub(s.journalled) > repeatAfter
	})
	for _, d := range plan.Withheld(o) {
		topic := string(d.Code)
		if step := d.Steps[0]; plan.KindOf(step) != plan.KindOf(plan.Compact{}) { // its revision keeps growing
			topic += step.String()
		}
		s, known := ob.withheld[topic]
		if s.due = o.Now; !known {
			s.journalled = o.Now
			ob.counter.WithLabelValues(string(d.Code)).Inc()
			ob.Log.Info("not done, because of --backup-only", "code", d.Code, "decision", d.Text())
			ob.journal(ctx, o, "would have done: "+d.String(), d.Outcome())
		}
		ob.withheld[topic] = s
	}
}

// journal writes in the background, so that a slow store delays no round.
func (ob *Observer) journal(ctx context.Context, o plan.Observation, text string, withheld plan.Outcome) {
	ob.Work.Go(func() {
		for range journalTries {
			err := ob.Journal(ctx, o, text, withheld)
			if ob.JournalResult(err); err == nil || clock.Sleep(ctx, retryPause) != nil {
				return
			}
		}
	})
}
