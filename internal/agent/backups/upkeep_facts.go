package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// facts gathers the facts for plan.DecideUpkeep, and what a run would have to remember of them.
// It updates the task and u.space, so only one goroutine may call it at a time.
func (t *upkeepTask) facts(ctx context.Context, stage plan.UpkeepStage) (plan.UpkeepFacts, upkeepCause) {
	u, s := t.u, t.u.Latest()
	o := s.Observation
	f := plan.UpkeepFacts{
		Now:    time.Now(),
		Second: u.isSecond(),
		Policy: plan.AgreedRetention(o, u.catalog.ownRetention()),
		Leader: plan.UpkeepLeader{
			Leads:          s.Report.Keeper,
			Torn:           s.Report.Care.Torn != "",
			Lock:           o.Ledger.Lock,
			Compared:       u.Contents.Compared(),
			Lacks:          u.Contents.Lacks() != "",
			AwaitsSnapshot: s.Report.Backup != nil && s.Report.Backup.Epoch < backupEpoch(o),
			PackingWaits:   plan.PackingWaits(o, lasted(&t.agentsWait, plan.PackingWaits(o, 0) != "")),
		},
		Stores: t.storesFacts(),
	}
	if f.Policy.Window > 0 {
		f.Space = u.spaceFacts(ctx, s)
	} else {
		u.space = spaceTerm{}
	}
	cause := upkeepCause{policy: f.Policy, tested: u.proofs.provenKey(), logMark: u.stores.loggedMark(s), mayPack: f.PackingHindrance() == "",
		lasted: f.Space.HasLasted(f.Now)}
	t.after.lasted = t.after.lasted && cause.lasted
	if t.due.IsZero() {
		t.due, t.after = f.Now.Add(firstUpkeep), cause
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
		NewTest:           cause.tested != t.after.tested,
		NewLog:            cause.logMark != t.after.logMark,
		PackingChanged:    cause.mayPack != t.after.mayPack,
		ShortageHasLasted: cause.lasted && !t.after.lasted,
	}
	if held := u.held.Load(); held != nil {
		f.Run.Held = *held
	}
	return f, cause
}

func (t *upkeepTask) storesFacts() plan.UpkeepStores {
	u := t.u
	s := plan.UpkeepStores{
		FirstDown:     u.Store.Down() != nil,
		FirstFails:    u.writesFail(),
		SecondAhead:   u.stores.storeLags(),
		SecondUnready: u.Copy != nil && u.stores.copyUnready() != nil,
	}
	first, second := u.stores.logLags()
	late := logLate + u.ShipDelay
	s.OwnLags = s.SecondAhead || first.Behind >= late
	s.OtherLags = s.SecondUnready || u.Copy != nil && second.Behind >= late
	if u.isSecond() {
		s.OwnLags, s.OtherLags = s.OtherLags, s.OwnLags
	}
	s.LagLasted = max(lasted(&t.storesWait, s.OtherLags), first.Behind, second.Behind)
	return s
}

// lasted returns how long a condition has held, and keeps its beginning in since.
func lasted(since *time.Time, holds bool) time.Duration {
	switch {
	case !holds:
		*since = time.Time{}
		return 0
	case since.IsZero():
		*since = time.Now()
	}
	return time.Since(*since)
}
