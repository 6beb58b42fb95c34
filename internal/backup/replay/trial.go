package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// trial replays an older etcd's log on copies of a database, until the results of the entries in
// doubt agree with what the cluster recorded. See DESIGN.md.
type trial struct {
	src  Source
	plan Plan
	db   string // is only read
	say  Progress
}

// finding is the result of one such replay.
type finding struct {
	premises
	answer
	refused  []uint64       // the entries in doubt that were not carried out, in order
	versions []string       // of the etcds that wrote the log up to the cut
	shipper  string         // the node that stored its end
	snapshot cluster.Backup // a later one that can settle what the log does not
	kept     bool           // the copy is closed, and holds the state at the cut
}

// copyName is the file that the caller of run removes or uses.
func (t trial) copyName() string { return t.db + ".trial" }

// run returns the replay that agrees with the most of the log.
func (t trial) run(ctx context.Context) (finding, error) {
	f, err := t.search(ctx, premises{Exact: t.plan.Exact})
	if err != nil || !f.needsMore() || f.snapshot.Key == "" {
		return f, err
	}
	f.kept = false
	exact, err := t.positionOf(ctx, f.snapshot)
	if isUnreadable(err) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	again := t.search
	if f.snapshot.By != f.shipper { // that member may have had the other result, so it can only confirm
		again = t.replay
	}
	if better, err := again(ctx, premises{f.Reversals, exact}); err != nil || better.Mismatch == nil {
		return better, err
	}
	return f, nil
}

// search adds reversals for as long as they take the replay past its first mismatch.
func (t trial) search(ctx context.Context, given premises) (finding, error) {
	best, err := t.replay(ctx, given)
	for tried := 0; ranToEnd(err) && best.Mismatch != nil && tried < len(best.Mismatch.Remedies); {
		f, failed := t.replay(ctx, premises{slices.Concat(best.Reversals, best.Mismatch.Remedies[tried]), given.Exact})
		tried, best.kept = tried+1, false
		if at := best.Mismatch.Index; !ranToEnd(failed) || f.Mismatch == nil && (failed == nil || f.Index >= at) || f.Mismatch != nil && f.Mismatch.Index > at {
			tried, best, err = 0, f, failed
		}
	}
	return best, err
}

// ranToEnd reports that a replay got as far as the log allows.
func ranToEnd(err error) bool {
	return err == nil || chain.IsBad(err) || errors.Is(err, ErrUnreplayable)
}

// replay applies the log to a new copy: up to the cut, and on while an entry before it is in doubt.
func (t trial) replay(ctx context.Context, given premises) (f finding, err error) {
	f.premises = given
	if err := copyDB(ctx, t.copyName(), t.db); err != nil {
		return f, err
	}
	cut := t.plan.Cut
	w, err := startWorker(ctx, opening{DB: t.copyName(), Index: min(cmp.Or(cut.Index, t.plan.Last.Index), t.plan.Last.Index), Revision: cut.Revision, Trial: true, Premises: given})
	if err != nil {
		return f, err
	}
	defer func() {
		w.stop()
		if w.at.Reached && ranToEnd(err) && !f.kept {
			err = nil // any damage is after the cut
		}
		f.answer, f.refused = w.at, w.refused
	}()
	if cut.passed(w.at) {
		return f, t.plan.passedBy(w.at)
	}
	for s, err := range t.plan.segments(ctx, t.src, t.say) {
		if err == nil {
			f.versions, f.shipper = slices.Compact(append(f.versions, s.Etcd)), s.By
			err = w.apply(s)
		} else {
			err = cmp.Or(w.settle(0), err)
		}
		if err != nil {
			return f, err
		}
		if w.at.Reached && !w.at.needsMore() {
			break
		}
	}
	if err = w.settle(0); err == nil && w.at.needsMore() && !t.plan.fixed {
		f.snapshot, err = t.readOn(ctx, w)
	}
	if f.kept = err == nil && w.at.Index == w.at.Cut.Index; f.kept {
		err = w.close()
	}
	return f, err
}

// readOn applies the log after the plan's end until the doubts are settled, and at most up to the
// next snapshot, which it returns.
func (t trial) readOn(ctx context.Context, w *worker) (next cluster.Backup, err error) {
	end := t.plan.Last
	chains, unlisted := chain.ListWith(ctx, t.src.Log.Objects, end.Epoch, end.History())
	next, unread := t.nextSnapshot(ctx, w.at.LastDoubt)
	i := slices.IndexFunc(chains, func(c chain.Chain) bool { return c.Number == end.Chain })
	if err = cmp.Or(unlisted, unread); err != nil || i < 0 {
		return next, err
	}
	var s chain.Segment
	for s, err = range t.src.Log.Walk(ctx, end, chains[i].Last()) {
		if err = cmp.Or(err, t.plan.otherCluster(s.Header)); err != nil || next.Key != "" && s.First > max(next.Index, next.Entries.Last) {
			break
		}
		if err = w.apply(s); err != nil || !w.at.needsMore() {
			break
		}
	}
	if err == nil || isUnreadable(err) {
		err = w.settle(0)
	}
	return next, err
}

// nextSnapshot returns the first snapshot that holds an entry, or the zero Backup.
func (t trial) nextSnapshot(ctx context.Context, index uint64) (next cluster.Backup, err error) {
	base := t.plan.Base
	if base.History.Salvaged() {
		return next, nil
	}
	all, _, err := backup.ListBackTo(ctx, t.src.Store, backup.Is(base.Key))
	for _, b := range all {
		if LineOf(b) == LineOf(base) && b.ClusterID == base.ClusterID && b.Index >= index {
			next = b
		}
	}
	return next, err
}

// positionOf reads a snapshot's index and revision. Those in its manifest are only lower bounds.
func (t trial) positionOf(ctx context.Context, b cluster.Backup) (chain.Bound, error) {
	if err := download(ctx, t.src, b, t.copyName()); err != nil {
		return chain.Bound{}, err
	}
	c, err := backup.Inspect(t.copyName())
	return chain.Bound{Index: c.Index, Revision: c.Revision}, err
}

// download replaces a file with a snapshot's database.
func download(ctx context.Context, src Source, b cluster.Backup, name string) error {
	if err := os.RemoveAll(name); err != nil {
		return err
	}
	db, err := backup.Scratch(ctx, src.Store, b, filepath.Dir(name), func(int64) {})
	if err != nil {
		return err
	}
	defer db.Close()
	if err := writeDB(ctx, name, io.NewSectionReader(db, 0, b.Size)); err != nil {
		return err
	}
	return backup.CompleteIndex(name, b)
}

// isUnreadable reports that something after the cut cannot serve as evidence. The restore does without it.
func isUnreadable(err error) bool {
	return chain.IsBad(err) || slices.ContainsFunc([]error{backup.ErrDamaged, backup.ErrNoRoom, seal.ErrNoIdentity, store.ErrNotFound},
		func(kind error) bool { return errors.Is(err, kind) })
}

// needsMore reports that the log after the cut may still settle an entry before it.
func (a answer) needsMore() bool { return a.Mismatch == nil && a.Open > 0 && a.Open <= a.Cut.Index }

// mismatchToCut returns the mismatch, unless it is after the cut.
func (f finding) mismatchToCut() *mismatch {
	if f.Mismatch != nil && f.Mismatch.Index > f.Cut.Index {
		return nil
	}
	return f.Mismatch
}

// unsettled warns of an entry up to index that stays in doubt, or returns "".
func (f finding) unsettled(index uint64) string {
	first := cmp.Or(f.Guessed, f.Open)
	if first == 0 || first > index {
		return ""
	}
	result := "includes it"
	if slices.Contains(f.refused, first) {
		result = "leaves it out"
	}
	return fmt.Sprintf("etcd before 3.7 may refuse the request at index %d on one member and apply it on another, and the store does not show which happened; this state %s", first, result)
}
