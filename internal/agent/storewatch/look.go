package storewatch

import (
	"context"
	"errors"
	"slices"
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

// missing returns what the store lacks of witness and of the segments after it up to newest. Of
// several objects it is the one that a full snapshot must reach farthest to make up for.
func (w *Watcher) missing(ctx context.Context, witness, newest plan.Witness) (plan.Witness, error) {
	gone, err := w.hasGone(ctx, witness.Key)
	if err != nil && !w.isOnlyUnreadable(ctx, witness, newest) {
		return plan.Witness{}, err
	}
	segment, err := w.missingSegment(ctx, witness, newest)
	if gone && !segment.Covers(witness.Stored) {
		return witness, err
	}
	return segment, err
}

// isOnlyUnreadable reports that a witness which cannot be read is still listed, and that a newer
// one can be read. The store then works and has lost nothing: the object is archived, for example.
func (w *Watcher) isOnlyUnreadable(ctx context.Context, witness, newest plan.Witness) bool {
	if witness.Key == newest.Key {
		return false
	}
	listed, err := w.Store.List(ctx, witness.Key)
	if err != nil || !slices.ContainsFunc(listed, func(o store.Object) bool { return o.Key == witness.Key }) {
		return false
	}
	_, err = w.hasGone(ctx, newest.Key)
	return err == nil
}

// missingSegment returns a segment after witness up to newest that the store lacks, if there is one.
// Retention leaves no hole, so after one a snapshot must reach as far as newest.
func (w *Watcher) missingSegment(ctx context.Context, witness, newest plan.Witness) (plan.Witness, error) {
	from, _ := witness.Gap(newest)
	absent, err := chain.Absent(ctx, w.Store, from, newest.Log)
	if len(absent) == 0 {
		return plan.Witness{}, err
	}
	keyOf := func(number uint64) string { return chain.Key(newest.Log.Epoch, newest.Log.Chain, number) }
	for _, stretch := range absent {
		if stretch.First == 1 {
			continue
		}
		if isHole, err := chain.Holds(ctx, w.Store, keyOf(stretch.First-1)); err != nil {
			return plan.Witness{}, err
		} else if isHole {
			return plan.Witness{Key: keyOf(stretch.First), Stored: newest.Stored}, nil
		}
	}
	return w.lastPruned(ctx, absent[len(absent)-1].Last, newest)
}

// lastPruned returns the last segment of a chain's absent beginning, which reaches at least to a
// number. Retention may have deleted it, so a snapshot need only reach the first remaining segment.
func (w *Watcher) lastPruned(ctx context.Context, number uint64, newest plan.Witness) (plan.Witness, error) {
	st := w.Archive(w.Store, w.Seal)
	last := newest.Log
	for last.Number = number; last.Number < newest.Log.Number; last.Number++ {
		next, _, err := st.Log.Header(ctx, last.Epoch, last.Chain, last.Number+1)
		if err == nil {
			return plan.Witness{Key: segmentKey(last), Stored: next.Claimed().Stored()}, nil
		}
		if chain.IsBad(err) {
			break
		}
		if !errors.Is(err, store.ErrNotFound) { // else retention has gone on
			return plan.Witness{}, err
		}
	}
	return plan.Witness{Key: segmentKey(last), Stored: newest.Stored}, nil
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

// hasGone reports that the store holds neither the object nor a pack with it.
func (c *Contents) hasGone(ctx context.Context, key string) (bool, error) {
	held, err := chain.Holds(ctx, c.Store, key)
	return !held && err == nil, err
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
	var full cluster.Backup
	if len(all) > 0 {
		full = all[0]
	}
	if gone, err := w.hasGone(ctx, witness.Key); err != nil || !gone {
		return err
	}
	defer w.Ledger.Recheck()      // an emptied store has lost the ledger too
	w.setCatalog(ctx, epoch, all) // retention goes by what is there
	if witness.Outlived(full.Stored()) {
		w.Log.Warn("an object has disappeared from the store, but a full snapshot holds its data", "key", witness.Key)
		return nil
	}
	w.lack("the store has lost "+witness.Key+", and "+describeEnd("snapshot", full.At), before)
	return nil
}
