package upkeep

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
)

// recordLimit bounds how long recording the rules can delay a store's upkeep.
const recordLimit = 20 * time.Second

// recordedRules is the last attempt of this leadership to record the rules in one store.
type recordedRules struct {
	rules    retention.Rules
	snapshot string       // the newest at that time
	retry    node.Backoff // zero unless the attempt has failed
}

// recordRules tells `backup prune` what the agents keep. It asks the store when the rules change, and
// after each snapshot, which repairs a lost or damaged record. It goes on while maintenance is paused.
// A failure is only logged, because no backup depends on the record.
func (t *task) recordRules(ctx context.Context) {
	u, last := t.u, &t.recorded
	newest := u.Catalog.NewestKnown()
	unready := u.Store.Down() != nil
	if u.isSecond() {
		unready = u.Stores.CopyUnready() != nil
	}
	if newest == nil || !u.Contents.Compared() || unready {
		return
	}
	rules := retention.Rules{Policy: u.Catalog.AgreedRetention(), Tested: u.Tests.ProvenKey()}
	changed := rules != last.rules || newest.Key != last.snapshot
	if !changed && !last.retry.IsDue() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordLimit)
	defer cancel()
	err := retention.RulesPlace{Store: u.st, Cluster: u.Cluster, Keys: u.Seal}.Record(ctx, rules)
	u.WarnOnce("could not record the retention rules"+u.suffix+" for `quorate backup prune`", err)
	last.rules, last.snapshot = rules, newest.Key
	last.retry.Note(err, retry)
}
