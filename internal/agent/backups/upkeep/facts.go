package upkeep

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// facts gathers the facts for plan.DecideUpkeep, and what a run would have to remember of them.
// It updates the task and u.space, so only one goroutine may call it at a time.
func (t *task) facts(ctx context.Context, stage plan.UpkeepStage) (plan.UpkeepFacts, cause) {
	u, s := t.u, t.u.Latest()
	o := s.Observation
	f := plan.UpkeepFacts{
		Now:    time.Now(),
		Second: u.isSecond(),
		Policy: t.policy(),
		Leader: plan.UpkeepLeader{
			Leads:          s.Report.Keeper,
			Torn:           s.Report.Care.Torn != "",
			Lock:           o.Ledger.Lock,
			Compared:       u.Contents.Compared(),
			Lacks:          u.Contents.Lacks() != "",
			AwaitsSnapshot: s.Report.Backup != nil && s.Report.Backup.Epoch < u.Epoch(o),
		},
		Stores: t.storesFacts(),

		WindowUnread: !t.recorded.recalled,
	}
	if f.Policy.Window > 0 {
		f.Space = u.spaceFacts(ctx, s)
	} else {
		u.space = spaceTerm{}
	}
	why := cause{policy: f.Policy, tested: u.Tests.ProvenKey(), logMark: loggedMark(s), mayPack: f.PackingHindrance() == "",
		lasted: f.Space.HasLasted(f.Now)}
	t.after.lasted = t.after.lasted && why.lasted
	if t.due.IsZero() {
		t.due, t.after = f.Now.Add(firstRun), why
		t.after.logMark, t.after.lasted = "", false
	}
	f.Run = plan.UpkeepRun{
		Stage:             stage,
		Policy:            t.after.policy,
		Ended:             t.ran,
		Due:               t.due,
		Retry:             t.retry.Until(),
		Look:              u.space.look.Until(),
		NewSnapshot:       u.wanted.Load(),
		NewTest:           why.tested != t.after.tested,
		NewLog:            why.logMark != t.after.logMark,
		PackingChanged:    why.mayPack != t.after.mayPack,
		ShortageHasLasted: why.lasted && !t.after.lasted,
	}
	if held := u.held.Load(); held != nil {
		f.Run.Held = *held
	}
	return f, why
}

func (t *task) storesFacts() plan.UpkeepStores {
	u := t.u
	s := plan.UpkeepStores{
		FirstDown:     u.Store.Down() != nil,
		FirstFails:    u.writesFail(),
		SecondAhead:   u.Stores.StoreLags(),
		SecondUnready: u.Copy != nil && u.Stores.CopyUnready() != nil,
	}
	first, second := u.Stores.LogLags()
	s.OwnLags = s.SecondAhead || first.Behind >= u.Late
	s.OtherLags = s.SecondUnready || u.Copy != nil && second.Behind >= u.Late
	if u.isSecond() {
		s.OwnLags, s.OtherLags = s.OtherLags, s.OwnLags
	}
	s.LagLasted = max(lasted(&t.storesWait, s.OtherLags), first.Behind, second.Behind)
	return s
}

// lasted returns how long a condition has held, and keeps its beginning in since.
func lasted(since *time.Time, holds bool) time.Duration {
	if *since = clock.Onset(*since, holds, time.Now()); !holds {
		return 0
	}
	return time.Since(*since)
}

// loggedMark changes whenever a segment of the log is new in the store.
func loggedMark(s *node.Snapshot) string {
	end := LogEnd(s)
	return fmt.Sprint(" ", end.Epoch, end.Chain, end.Number)
}

// LogEnd is the farthest end of the stored log that any agent reports.
func LogEnd(s *node.Snapshot) (end cluster.LogEnd) {
	for _, r := range slices.Concat(s.Observation.Reports, []cluster.Report{s.Report}) {
		if r.Log != nil && end.Before(r.Log.End) {
			end = r.Log.End
		}
	}
	return end
}
