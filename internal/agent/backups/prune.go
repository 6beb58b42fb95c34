package backups

import (
	"context"
	"log/slog"
	"slices"
	"sync"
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
	return bs.surveyOf(ctx, retention.NewSurvey(stored, policy, all, problems, bs.tested(), bs.knownLosses()), &u.pruned)
}

// surveyOf completes a survey. Without a window it adds the log only now and then, and only if that has grown.
func (bs *Backups) surveyOf(ctx context.Context, s *retention.Survey, last *pruned) (*retention.Survey, error) {
	if s.Policy.Window > 0 || bs.Deltas && last.due(bs.loggedMark(bs.Latest()), time.Now()) {
		return s, s.ListLog(ctx)
	}
	return s, nil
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

// tested returns the restore-tested snapshots. Without restore tests they keep no log, because the
// last one would keep all of it.
func (bs *Backups) tested() retention.Tested {
	if bs.ProveEvery <= 0 {
		return retention.Tested{WithoutLog: bs.proven(bs.Latest())}
	}
	return retention.Tested{WithLog: bs.proven(bs.Latest())}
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
