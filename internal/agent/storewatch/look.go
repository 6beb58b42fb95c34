package storewatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// looking is of the watch alone: what the keeper looks for in the store, and when it
// last did.
type looking struct {
	witness plan.Witness
	at      time.Time
	failed  bool
}

func (w *Watcher) setLooking(l looking) {
	w.looking = l
	w.Ledger.SetWitnessed(l.witness.Key != "")
}

// lookAgain is how soon after a failure it is looked again.
const lookAgain = 10 * time.Second

// look asks the store, while this node is the keeper,
// for what was the newest in it at the last look, and for each segment since. What
// is the newest now says less: it may have been stored in an old copy, behind a gap.
func (w *Watcher) look(ctx context.Context, s *node.Snapshot) {
	if w.Lacks() != "" { // what is missing is being made up for
		w.setLooking(looking{})
		return
	}
	newest := w.Backups.NewestWitness(s)
	witness := w.looking.witness
	again := newest.Key != "" && w.looking.failed && time.Since(w.looking.at) >= lookAgain
	if !again && !plan.LooksForWitness(witness, newest, time.Since(w.looking.at)) {
		return
	}
	if witness.Key == "" {
		witness = newest
	}
	missing, err := w.missing(ctx, witness, newest)
	if missing.Key == "" && err == nil {
		missing, err = w.missingSnapshot(ctx, witness)
	}
	if missing.Key != "" {
		err = w.miss(ctx, missing)
	}
	if err != nil { // the same one is looked for again
		newest = w.looking.witness
	}
	w.setLooking(looking{newest, time.Now(), err != nil})
	w.report(err)
}

// missing is witness, or the first segment after it up to newest, if the store has lost
// it: a full snapshot that reaches as far makes up for it.
func (w *Watcher) missing(ctx context.Context, witness, newest plan.Witness) (plan.Witness, error) {
	gone, err := w.hasGone(ctx, witness.Key)
	switch {
	case err != nil:
		return plan.Witness{}, err
	case gone:
		return witness, nil
	}
	from, to := witness.Gap(newest)
	if last := segmentKey(witness.Log); from <= to && witness.Log.Number > 0 && witness.Key != last {
		if gone, err := w.hasGone(ctx, last); err != nil || gone { // let go, and what follows it maybe too
			return plan.Witness{}, err
		}
	}
	there, listed := map[string]bool{}, ""
	for e := newest.Log; from <= to; from++ {
		e.Number = from
		key := segmentKey(e)
		if prefix := manyOf(key, to-from); prefix != listed {
			objects, err := w.Store.List(ctx, prefix)
			if err != nil {
				return plan.Witness{}, err
			}
			for _, o := range objects {
				there[o.Key] = true
			}
			listed = prefix
		}
		if !there[key] {
			newest.Key = key
			return newest, nil
		}
	}
	return plan.Witness{}, nil
}

// missingSnapshot is the newest snapshot if the store has lost it. The log is of no use without one.
func (w *Watcher) missingSnapshot(ctx context.Context, checked plan.Witness) (plan.Witness, error) {
	_, f := w.current()
	b := f.Backup.Value()
	if b.Epoch != w.job.epoch || b.Key == checked.Key {
		return plan.Witness{}, nil
	}
	if gone, err := w.hasGone(ctx, b.Key); !gone {
		return plan.Witness{}, err
	}
	return plan.Witness{Key: b.Key, Stored: b.Stored()}, nil
}

func segmentKey(e cluster.LogEnd) string { return chain.Key(e.Epoch, e.Chain, e.Number) }

// manyOf is a prefix that a segment's key shares with a hundred others, or with a
// thousand, which is a page of a listing.
func manyOf(key string, wanted uint64) string {
	digits := len("00.seg")
	if wanted > 500 {
		digits++
	}
	return key[:len(key)-digits]
}

func (c *Contents) hasGone(ctx context.Context, key string) (bool, error) {
	_, err := c.Store.Read(ctx, key)
	if errors.Is(err, store.ErrNotFound) {
		return true, nil
	}
	return false, err
}

// miss is for a witness that has gone: unless the store holds as much without it,
// that is told, and made up for.
func (w *Watcher) miss(ctx context.Context, witness plan.Witness) error {
	before := w.Farthest()
	epoch := w.job.epoch
	_, _ = w.Backups.Pull(ctx, cluster.LogEnd{Epoch: epoch}) // it may have been stored while this store was down
	all, _, err := backup.List(ctx, w.Sealed())
	if err != nil {
		return err
	}
	var full cluster.Stored
	if len(all) > 0 {
		full = all[0].Stored()
	}
	if gone, err := w.hasGone(ctx, witness.Key); err != nil || !gone {
		return err
	}
	defer w.Ledger.Recheck()      // an emptied store has lost the ledger too
	w.setCatalog(ctx, epoch, all) // retention goes by what is there
	if witness.Outlived(full) {
		w.Log.Warn("an object has disappeared from the store, but a full snapshot holds its data", "key", witness.Key)
		return nil
	}
	w.lack(fmt.Sprintf("the store has lost %s: the newest full snapshot reaches epoch %d, index %d, and the log once reached epoch %d, index %d: is it an old copy?",
		witness.Key, full.Epoch, full.Index, before.Epoch, before.Index), before)
	return nil
}
