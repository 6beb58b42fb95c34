package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/backup/retention"
)

// recordLimit bounds how long recording the rules can delay a store's upkeep.
const recordLimit = 20 * time.Second

// recordedRules is the last attempt of this leadership to record the rules in one store.
type recordedRules struct {
	rules    retention.Rules
	snapshot string  // the newest at that time
	retry    backoff // zero unless the attempt has failed
}

// recordRules tells `backup prune` what the agents keep. It asks the store when the rules change, and
// after each snapshot, which repairs a lost or damaged record. It goes on while maintenance is paused.
// A failure is only logged, because no backup depends on the record.
func (bs *Backups) recordRules(ctx context.Context, u *upkeep) {
	newest, last := bs.Newest(), &u.term.recorded
	unready := bs.Store.Down() != nil
	if u == bs.copyUpkeep {
		unready = bs.copyUnready() != nil
	}
	if newest == nil || !bs.Contents.Compared() || unready {
		return
	}
	rules := retention.Rules{Policy: bs.agreedRetention(), Tested: bs.proofs.provenKey()}
	changed := rules != last.rules || newest.Key != last.snapshot
	retries := last.retry.pause > 0 && time.Now().After(last.retry.until)
	if !changed && !retries {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordLimit)
	defer cancel()
	err := retention.RulesPlace{Store: u.st, Cluster: bs.Cluster, Keys: bs.Seal}.Record(ctx, rules)
	bs.WarnOnce("could not record the retention rules"+u.suffix+" for `quorate backup prune`", err)
	last.rules, last.snapshot = rules, newest.Key
	if err != nil {
		last.retry.extend()
	} else {
		last.retry = backoff{}
	}
}
