package backups

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

const (
	logPruneGap = time.Hour      // between two looks for segments to let go: each lists the log
	sweepGap    = 24 * time.Hour // between two looks for what uploads that were cut short have left
)

// pruned is when a store was last rid of what is not wanted there any more, and what
// was stored then.
type pruned struct {
	mu   sync.Mutex
	at   time.Time
	mark string

	swept time.Time
}

// due says that it is to be done now, and notes that it is.
func (l *pruned) due(mark string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if mark == l.mark || now.Sub(l.at) < logPruneGap {
		return false
	}
	l.at, l.mark = now, mark
	return true
}

// makeDue ends the pauses of due and sweep.
func (l *pruned) makeDue() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.at, l.mark, l.swept = time.Time{}, "", time.Time{}
}

// sweep deletes, now and then, the objects that no manifest speaks of.
func (l *pruned) sweep(ctx context.Context, st backup.Store, log *slog.Logger) {
	l.mu.Lock()
	due := time.Since(l.swept) >= sweepGap
	if due {
		l.swept = time.Now()
	}
	l.mu.Unlock()
	if !due {
		return
	}
	gone, err := backup.Sweep(ctx, st)
	if len(gone) > 0 {
		log.Info("deleted the remains of unfinished backups", "objects", gone)
	}
	if err != nil {
		log.Warn("could not delete the remains of unfinished backups", "error", err)
	}
}

// prune follows a snapshot. It waits while the second store is ahead of the first.
func (bs *Backups) prune(ctx context.Context) {
	if bs.mayPrune() && !bs.storeLags() {
		bs.pruneStore(ctx)
	}
}

// mayPrune is true on the leader once it has compared the store with what that once held. It is false
// while maintenance is paused or its lock is unread, and while no majority agrees on the key hash.
func (bs *Backups) mayPrune() bool {
	s := bs.Latest()
	lock := s.Observation.Ledger.Lock
	return s.Report.Keeper && s.Report.Care.Torn == "" && !lock.Unknown() && !lock.Value().Held(time.Now()) && bs.Contents.Compared()
}

// pruneStore deletes what retention no longer keeps. It lists the snapshots first: one that has
// vanished must not take the place of one that is still there.
func (bs *Backups) pruneStore(ctx context.Context) {
	bs.pruning.Lock()
	defer bs.pruning.Unlock()
	catalog, err := bs.relist(ctx)
	if err != nil {
		bs.Log.Warn("could not list the backups to delete old ones", "error", err)
		return
	}
	if !bs.mayPrune() { // a listing can take minutes
		return
	}
	remove := plan.Retain(catalog, bs.agreedRetention(), time.Now(), bs.pinned(catalog)...)
	if len(remove) > 0 {
		if err := backup.Prune(ctx, bs.Sealed(), remove); err != nil {
			bs.Log.Warn("could not delete old backups", "error", err)
			return
		}
		bs.Log.Info("deleted old backups", "count", len(remove))
		bs.mu.Lock()
		bs.listed = less(bs.listed, remove)
		bs.mu.Unlock()
	}
	bs.pruned.sweep(ctx, bs.Sealed(), bs.Log)
	if err := bs.pruneLog(ctx, bs.Store, &bs.pruned, less(catalog, remove)); err != nil {
		bs.Log.Warn("could not delete old log segments", "error", err)
	}
}

// OwnRetention returns this node's retention rules.
func (bs *Backups) OwnRetention() plan.Retention {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return bs.retention
}

// agreedRetention returns the rules to delete by.
func (bs *Backups) agreedRetention() plan.Retention {
	return plan.AgreedRetention(bs.Latest().Observation, bs.OwnRetention())
}

// pinned returns the keys of the backups that stay whatever the retention.
func (bs *Backups) pinned(all []cluster.Backup) []string {
	return append(bs.proven(bs.Latest()), plan.Unacknowledged(all, bs.knownLosses())...)
}

// proven are the backups that some node has restored and found good: they stay.
func (bs *Backups) proven(s *node.Snapshot) (keys []string) {
	for _, r := range s.Observation.Reports {
		keys = append(keys, r.Proven)
	}
	return append(keys, bs.proofs.provenKey())
}

// unpruned is plan.Unpruned for this leader's report. It logs a new reason once.
func (bs *Backups) unpruned() string {
	if !bs.Deltas {
		return ""
	}
	s := bs.Latest()
	catalog, retention := bs.catalog()
	why := plan.Unpruned(catalog, retention, bs.ProveEvery, bs.proven(s)...)
	if why != "" && why != s.Report.Unpruned {
		bs.Log.Warn(why)
	}
	return why
}

// pruneLog lets go the log before the snapshots that keep theirs, now and then,
// and only if there is new log.
func (bs *Backups) pruneLog(ctx context.Context, st *store.Store, last *pruned, kept []cluster.Backup) error {
	s := bs.Latest()
	if !bs.Deltas || !last.due(bs.loggedMark(s), time.Now()) {
		return nil
	}
	stored, err := archive.New(st, bs.Cluster, bs.Seal, nil)
	if err != nil {
		return err
	}
	var proven []string
	if bs.ProveEvery > 0 { // else the last that there ever was would keep all log
		proven = bs.proven(s)
	}
	log := plan.RetainLog(kept, bs.agreedRetention(), proven...)
	chains, err := chain.List(ctx, st, 0)
	if err != nil {
		return err
	}
	pruned := false
	defer func() {
		if pruned && st == bs.Store {
			bs.reach.stale.Store(true)
		}
	}()
	say := func(c chain.Chain, gone int) {
		pruned = true
		bs.Log.Info("deleted old log segments", "epoch", c.Epoch, "chain", c.Number, "segments", gone)
	}
	var problems []error
	of := map[cluster.Epoch][]chain.Chain{}
	for _, c := range chains {
		switch from, drop := log.Of(c.Epoch, c.History()); {
		case drop:
			gone, err := chain.Drop(ctx, st, c)
			say(c, gone)
			problems = append(problems, err)
		case from > 0:
			of[c.Epoch] = append(of[c.Epoch], c)
		}
	}
	for epoch, from := range log.From {
		problems = append(problems, stored.Log.PruneAll(ctx, st, of[epoch], from, say))
	}
	return errors.Join(append(problems, chain.NoteStarts(ctx, st))...)
}

// less is all without those that are gone.
func less(all, gone []cluster.Backup) []cluster.Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b cluster.Backup) bool {
		return slices.ContainsFunc(gone, func(g cluster.Backup) bool { return g.Key == b.Key })
	})
}
