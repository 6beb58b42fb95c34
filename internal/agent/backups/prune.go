package backups

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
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
func (l *pruned) sweep(ctx context.Context, st backup.Store, log *slog.Logger) error {
	l.mu.Lock()
	due := time.Since(l.swept) >= sweepGap
	if due {
		l.swept = time.Now()
	}
	l.mu.Unlock()
	if !due {
		return nil
	}
	gone, err := backup.Sweep(ctx, st)
	if len(gone) > 0 {
		log.Info("deleted the remains of unfinished backups", "objects", gone)
	}
	return err
}

// mayPrune is true on the leader once it has compared the store with what that once held. It is false
// while maintenance is paused or its lock is unread, and while no majority agrees on the key hash.
func (bs *Backups) mayPrune() bool {
	s := bs.Latest()
	lock := s.Observation.Ledger.Lock
	return s.Report.Keeper && s.Report.Care.Torn == "" && !lock.Unknown() && !lock.Value().Held(time.Now()) && bs.Contents.Compared()
}

// prune deletes what retention no longer keeps, and shortens the window if space is still short.
// It returns its survey if that is still current. done counts the log's objects.
func (bs *Backups) prune(ctx context.Context, u *upkeep, policy plan.Retention, done *atomic.Int64) (*retention.Survey, error) {
	s, err := bs.survey(ctx, u, policy)
	if err != nil {
		u.term.step.extend()
		return nil, err
	}
	var d retention.Deletion
	if u == bs.copyUpkeep {
		d = bs.extinct(ctx, s)
	} else {
		d = s.Decide(ctx)
	}
	var expired int64
	if err = bs.delete(ctx, u, s, d, done); errors.Is(err, context.Canceled) {
		return nil, err
	} else if err == nil {
		expired = d.Bytes()
	}
	err = errors.Join(err, d.Unread, u.pruned.sweep(ctx, backup.Sealed(u.st, bs.Seal), bs.Log))
	if policy.Window > 0 {
		defer bs.syncShortening(ctx, u)
		if lack := bs.lackOfSpace(ctx, u); lack != enoughSpace {
			return nil, errors.Join(err, bs.giveWay(ctx, u, policy, lack, expired, done))
		}
	}
	if len(d.Log) > 0 {
		return nil, err
	}
	return s, err
}

// survey lists a store anew: a snapshot that has vanished must not take the place of one that is still there.
func (bs *Backups) survey(ctx context.Context, u *upkeep, policy plan.Retention) (*retention.Survey, error) {
	stored, err := archive.New(u.st, bs.Cluster, bs.Seal, nil)
	if err != nil {
		return nil, err
	}
	var all []cluster.Backup
	var problems []backup.Problem
	if have, _ := bs.catalog(); u == bs.copyUpkeep {
		all, problems, err = backup.List(ctx, stored.Sealed, have...)
	} else {
		all, problems, err = bs.relist(ctx)
	}
	if err != nil {
		return nil, err
	}
	u.settled.Store(true)
	return bs.surveyOf(ctx, retention.NewSurvey(stored, policy, all, problems), &u.pruned)
}

// surveyOf completes a survey. Without a window it adds the log only now and then, and only if that has grown.
func (bs *Backups) surveyOf(ctx context.Context, s *retention.Survey, last *pruned) (*retention.Survey, error) {
	now := bs.Latest()
	if s.Pinned = bs.pinned(s.Snapshots); bs.ProveEvery > 0 { // else the last that there ever was would keep all log
		s.Tested = bs.proven(now)
	}
	if s.Policy.Window > 0 || bs.Deltas && last.due(bs.loggedMark(now), time.Now()) {
		return s, s.ListLog(ctx)
	}
	return s, nil
}

// delete carries out a deletion, and keeps the catalog and status true.
func (bs *Backups) delete(ctx context.Context, u *upkeep, s *retention.Survey, d retention.Deletion, done *atomic.Int64) error {
	switch {
	case ctx.Err() != nil || !bs.mayKeepUp(u): // a listing can take minutes
		return context.Canceled
	case d.IsEmpty():
		return nil
	case u == bs.storeUpkeep:
		defer bs.reach.stale.Store(true)
		defer bs.withdraw(ctx, func(b cluster.Backup) bool { return s.Affects(d, b) })()
	}
	err := s.Delete(ctx, d, func(objects int) { done.Add(int64(objects)) })
	if u == bs.storeUpkeep {
		bs.forget(ctx, d.Snapshots, err)
		bs.copyUpkeep.wanted.Store(true)
	}
	if err == nil {
		if u.freed.Store(true); len(d.Snapshots) > 0 {
			bs.Log.Info("deleted old backups", "store", u.st.String(), "count", len(d.Snapshots))
		}
	}
	return err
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

// less is all without those that are gone.
func less(all, gone []cluster.Backup) []cluster.Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b cluster.Backup) bool {
		return slices.ContainsFunc(gone, func(g cluster.Backup) bool { return g.Key == b.Key })
	})
}
