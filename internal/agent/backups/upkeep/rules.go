package upkeep

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
)

// recordLimit bounds how long recording the rules can delay a store's upkeep.
const recordLimit = 20 * time.Second

const loweredSubject = "lowered window"

// recordedRules is the last attempt of this leadership to record the rules in one store.
type recordedRules struct {
	rules    retention.Rules
	snapshot string       // the newest at that time
	retry    node.Backoff // zero unless the attempt has failed

	recalled bool      // the window of the earlier record has been read, or given up on
	unread   time.Time // since when that fails in a store that is up
}

// policy returns the agreed rules. While a lowered window waits, they have the former one, and status says so.
func (t *task) policy() plan.Retention {
	r := t.u.Catalog.AgreedRetention()
	t.window = t.window.Follow(r.Window, time.Now())
	if !t.u.isSecond() {
		t.u.Notice(loweredSubject, loweredNotice(t.window, r.Last))
	}
	r.Window = t.window.Kept
	return r
}

// recordRules tells `backup prune` and later leaders what the agents keep. It asks the store when the rules
// change, and after each snapshot, which repairs a lost or damaged record. It goes on while maintenance is
// paused. A failure is only logged, because no backup depends on the record.
func (t *task) recordRules(ctx context.Context) {
	u, last := t.u, &t.recorded
	unready := u.Store.Down() != nil
	if u.isSecond() {
		unready = u.Stores.CopyUnready() != nil
	}
	if !u.Contents.Compared() || unready {
		last.unread = time.Time{}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordLimit)
	defer cancel()
	place := retention.RulesPlace{Store: u.st, Cluster: u.Cluster, Keys: u.Seal}
	if !last.recalled && !last.retry.Waits() {
		t.recallWindow(ctx, place)
	}
	newest := u.Catalog.NewestKnown()
	if newest == nil || !last.recalled {
		return
	}
	rules := retention.Rules{Policy: t.policy(), Tested: u.Tests.ProvenKey()}
	changed := rules != last.rules || newest.Key != last.snapshot
	if !changed && !last.retry.IsDue() {
		return
	}
	err := place.Record(ctx, rules)
	u.WarnOnce("could not record the retention rules"+u.suffix+" for `quorate backup prune`", err)
	last.rules, last.snapshot = rules, newest.Key
	last.retry.Note(err, retry)
}

// recallWindow reads the window that the last leader kept. If that is longer than the setting, the delay
// begins anew, so it does not depend on another node's clock.
func (t *task) recallWindow(ctx context.Context, place retention.RulesPlace) {
	former, err := place.Window(ctx)
	t.u.WarnOnce("could not read the recorded retention rules"+t.u.suffix+"; pruning waits for up to an hour", err)
	t.recorded.retry.Note(err, retry)
	t.recorded.recalled = err == nil || lasted(&t.recorded.unread, true) >= plan.WindowDelay
	t.window = plan.DelayedWindow{Kept: max(t.window.Kept, former)}
}

func loweredNotice(w plan.DelayedWindow, snapshots int) error {
	if w.Set == w.Kept {
		return nil
	}
	return fmt.Errorf("--backup-window has been lowered from %[1]s to %[2]s: after %[3]s, the log from before %[4]s will be deleted, "+
		"except for that of the newest %[5]d snapshots; to keep it, set --backup-window to %[1]s again", retention.WindowText(w.Kept), retention.WindowText(w.Set),
		w.Until.UTC().Format(time.RFC3339), w.Until.Add(-w.Set).UTC().Format(time.RFC3339), snapshots)
}
