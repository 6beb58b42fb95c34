package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// upkeepFacts gathers the facts for plan.DecideUpkeep, and what a run would have to remember of them.
// It updates u.term, so only one goroutine may call it at a time.
func (bs *Backups) upkeepFacts(ctx context.Context, u *upkeep, stage plan.UpkeepStage) (plan.UpkeepFacts, upkeepCause) {
	s, t := bs.Latest(), &u.term
	o := s.Observation
	f := plan.UpkeepFacts{
		Now:    time.Now(),
		Second: u == bs.copyUpkeep,
		Policy: plan.AgreedRetention(o, bs.OwnRetention()),
		Leader: plan.UpkeepLeader{
			Leads:          s.Report.Keeper,
			Torn:           s.Report.Care.Torn != "",
			Lock:           o.Ledger.Lock,
			Compared:       bs.Contents.Compared(),
			Lacks:          bs.lacks() != "",
			AwaitsSnapshot: s.Report.Backup != nil && s.Report.Backup.Epoch < backupEpoch(o),
			PackingWaits:   plan.PackingWaits(o, lasted(&t.agentsWait, plan.PackingWaits(o, 0) != "")),
		},
		Stores: bs.storesFacts(u),
	}
	if f.Policy.Window > 0 {
		f.Space = bs.spaceFacts(ctx, u, s)
	} else {
		t.space = spaceTerm{}
	}
	cause := upkeepCause{policy: f.Policy, tested: bs.proofs.provenKey(), logMark: bs.loggedMark(s), mayPack: f.PackingHindrance() == "",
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
		Retry:             t.retry.until,
		Look:              t.space.look.until,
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

func (bs *Backups) storesFacts(u *upkeep) plan.UpkeepStores {
	s := plan.UpkeepStores{
		FirstDown:     bs.Store.Down() != nil,
		FirstFails:    bs.writesFail(),
		SecondAhead:   bs.storeLags(),
		SecondUnready: bs.Copy != nil && bs.copyUnready() != nil,
	}
	first, second := bs.logLags()
	late := logLate + bs.ShipDelay
	s.OwnLags = s.SecondAhead || first.Behind >= late
	s.OtherLags = s.SecondUnready || bs.Copy != nil && second.Behind >= late
	if u == bs.copyUpkeep {
		s.OwnLags, s.OtherLags = s.OtherLags, s.OwnLags
	}
	s.LagLasted = max(lasted(&u.term.storesWait, s.OtherLags), first.Behind, second.Behind)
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
