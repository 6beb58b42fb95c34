package storewatch

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// settleTime is how long the log must not grow before a search is repeated. Under writes it
	// grows twice a second.
	settleTime = time.Second
	// maxFollowed is how many new segments one check reads before it lists the log instead.
	maxFollowed = 16
	// listEvery is how often a watch lists the log. A node that has fallen behind needs that,
	// because the segments after its tail may be packed or pruned. A chain's last one never is.
	listEvery = 30 * time.Second
)

// tracker follows the end of the current epoch's stored log. It maintains Still and Grew, and
// marks the backup as unread when the log grows.
type tracker struct {
	*Contents
	kick chan struct{}

	turn     node.Turn      // held during a check; guards what follows
	tail     cluster.LogEnd // the last segment seen; chain 0: none; epoch 0: not listed yet
	watching bool           // tail was listed during this watch, not an earlier one
	since    time.Time      // the start of the watch, the last growth or the last failure
	listed   time.Time      // when the last listing began; zero: the next check lists
}

// reason is why the log is watched. The zero value means that it is not.
type reason struct {
	epoch   cluster.Epoch
	planner bool // plan.WatchesLog holds; otherwise only a search needs the tail
}

func (t *tracker) reason() reason {
	s, f := t.scene()
	if planner := plan.WatchesLog(s.Observation); f.epoch > 0 && (planner || plan.SeeksBackup(s.Observation)) {
		return reason{f.epoch, planner}
	}
	return reason{}
}

// run checks the log while there is a reason to, and passes each result to report.
func (t *tracker) run(ctx context.Context, report func(error)) {
	var was reason
	var began, due time.Time
	for ctx.Err() == nil {
		now := t.reason()
		if now != was {
			began, due = time.Now(), time.Time{}
		}
		pause := clock.Aligned(time.Second)
		if now.epoch > 0 {
			if !time.Now().Before(due) {
				report(t.check(ctx, now.epoch))
				due = time.Now().Add(pace(began))
			}
			pause = time.Until(due)
		} else if was.epoch > 0 {
			t.stop(ctx)
			report(nil)
		}
		was = now
		wait(ctx, t.kick, pause)
	}
}

// inTurn runs do once no other check is in progress.
func (t *tracker) inTurn(ctx context.Context, do func() error) error {
	if err := t.turn.LockContext(ctx); err != nil {
		return err
	}
	defer t.turn.Unlock()
	return do()
}

// stop ends the watch. The tail is kept, so that the next watch can tell whether the result of
// an earlier search still holds.
func (t *tracker) stop(ctx context.Context) {
	_ = t.inTurn(ctx, func() error {
		t.watching = false
		t.update(t.tail.Epoch, func(f *facts) { f.Still, f.growing = 0, false })
		return nil
	})
}

// check starts a watch of epoch e's log, or looks for growth since the last check.
func (t *tracker) check(ctx context.Context, e cluster.Epoch) error {
	return t.inTurn(ctx, func() error { return t.measure(ctx, e) })
}

// checkBeforeSearch is check that also moves the tail back if the store has lost it. Another node
// may then refill the log from the second store, which must count as growth.
func (t *tracker) checkBeforeSearch(ctx context.Context, e cluster.Epoch) error {
	return t.inTurn(ctx, func() error {
		if err := t.measure(ctx, e); err != nil || t.tail.Number == 0 {
			return err
		}
		if there, err := t.isUnpacked(ctx, t.tail); err != nil || there {
			return err
		}
		t.since = time.Now()
		return t.begin(ctx, e)
	})
}

// recheck is check with a listing, if a tail of epoch e has been noted.
func (t *tracker) recheck(ctx context.Context, e cluster.Epoch) error {
	return t.inTurn(ctx, func() error {
		if t.tail.Epoch != e {
			return nil
		}
		t.listed = time.Time{}
		return t.measure(ctx, e)
	})
}

// end returns the last segment seen of epoch e. Its Number is 0 if there is none.
func (t *tracker) end(ctx context.Context, e cluster.Epoch) cluster.LogEnd {
	end := cluster.LogEnd{Epoch: e}
	_ = t.inTurn(ctx, func() error {
		if t.tail.Epoch == e {
			end = t.tail
		}
		return nil
	})
	return end
}

func (t *tracker) measure(ctx context.Context, e cluster.Epoch) (err error) {
	asked, before := time.Now(), t.tail
	continues := t.watching && t.tail.Epoch == e
	if continues {
		err = t.follow(ctx)
	} else {
		err = t.begin(ctx, e)
	}
	var still time.Duration
	if !continues || err != nil || t.tail != before {
		t.since = time.Now()
	} else {
		still = asked.Sub(t.since)
	}
	t.watching = t.watching && t.reason().epoch == e // a check for a caller must not outlast the watch
	if !t.watching {
		still = 0
	}
	t.update(e, func(f *facts) { f.Still, f.growing = still, f.growing && t.watching && still < settleTime })
	return err
}

// begin notes the tail. Growth since an earlier watch is of unknown age, so it does not set Grew.
func (t *tracker) begin(ctx context.Context, e cluster.Epoch) error {
	tail, err := t.list(ctx, e)
	if t.watching = err == nil; err != nil {
		return err
	}
	if t.tail.Epoch == e && t.tail != tail {
		t.update(e, (*facts).noteGrowth)
	}
	t.tail = tail
	return nil
}

func (f *facts) noteGrowth() { f.growths, f.Unread, f.Still = f.growths+1, true, 0 }

// follow moves the tail to the end of the log, and publishes each growth at once.
func (t *tracker) follow(ctx context.Context) error {
	for range maxFollowed {
		next, err := t.successor(ctx)
		if err != nil {
			t.listed = time.Time{}
			return err
		}
		if next == t.tail && time.Since(t.listed) < listEvery {
			return nil
		}
		if next == t.tail {
			break
		}
		t.advance(next)
	}
	tail, err := t.list(ctx, t.tail.Epoch)
	if err == nil && t.tail.Before(tail) {
		t.advance(tail)
	}
	return err
}

// list finds the last segment of an epoch.
func (t *tracker) list(ctx context.Context, e cluster.Epoch) (cluster.LogEnd, error) {
	t.listed = time.Now()
	tail, err := chain.LastOf(ctx, t.Store, e)
	if err != nil {
		t.listed = time.Time{}
	}
	return tail, err
}

func (t *tracker) advance(to cluster.LogEnd) {
	t.tail = to
	planner := t.reason().planner
	t.update(to.Epoch, func(f *facts) {
		f.noteGrowth()
		if f.growing = true; planner {
			f.Grew = time.Now()
		}
	})
}

// successor returns the next segment, or the start of the next chain or history. If none of them
// is unpacked, it returns the tail.
func (t *tracker) successor(ctx context.Context) (cluster.LogEnd, error) {
	e := t.tail.Epoch
	for _, next := range []cluster.LogEnd{
		{Epoch: e, Chain: t.tail.Chain, Number: t.tail.Number + 1},
		{Epoch: e, Chain: t.tail.Chain + 1, Number: 1},
		{Epoch: e, Chain: (t.tail.History() + 1).FirstChain(), Number: 1},
	} {
		if next.Chain == 0 {
			continue
		}
		if there, err := t.isUnpacked(ctx, next); err != nil || there {
			return next, err
		}
	}
	return t.tail, nil
}

// isUnpacked reports whether a segment is at its own key. It takes one request.
func (t *tracker) isUnpacked(ctx context.Context, segment cluster.LogEnd) (bool, error) {
	_, err := t.Store.Read(ctx, segmentKey(segment))
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}
