package upkeep

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	logPruneGap = time.Hour      // between two looks for segments to let go: each lists the log
	sweepGap    = 24 * time.Hour // between two looks for what uploads that were cut short have left
)

// pruned is when a store was last rid of what is not wanted there any more, and what
// was stored then.
type pruned struct {
	at   time.Time
	mark string

	swept time.Time
}

// due says that it is to be done now, and notes that it is.
func (l *pruned) due(mark string, now time.Time) bool {
	if mark == l.mark || now.Sub(l.at) < logPruneGap {
		return false
	}
	l.at, l.mark = now, mark
	return true
}

// makeDue ends the pauses of due and sweep.
func (l *pruned) makeDue() {
	l.at, l.mark, l.swept = time.Time{}, "", time.Time{}
}

// sweep deletes, now and then, the objects that no manifest speaks of.
func (l *pruned) sweep(ctx context.Context, st backup.Store, log *slog.Logger) error {
	if time.Since(l.swept) < sweepGap {
		return nil
	}
	l.swept = time.Now()
	gone, err := backup.Sweep(ctx, st)
	if len(gone) > 0 {
		log.Info("deleted the remains of unfinished backups", "objects", gone)
	}
	return err
}

// survey lists a store anew: a snapshot that has vanished must not take the place of one that is still there.
func (u *Upkeep) survey(ctx context.Context, policy plan.Retention) (*retention.Survey, error) {
	stored := u.Archive(u.st, u.Seal)
	var all []cluster.Backup
	var problems []backup.Problem
	var err error
	if have, _ := u.Catalog.Snapshots(); u.isSecond() {
		all, problems, err = backup.List(ctx, stored.Sealed, have...)
	} else {
		all, problems, err = u.Catalog.Relist(ctx)
	}
	if err != nil {
		return nil, err
	}
	if !u.isSecond() {
		u.Catalog.SetSettled(true)
	}
	return u.surveyOf(ctx, retention.NewSurvey(stored, policy, all, problems, u.Tests.Tested(u.Latest()), u.Losses()), &u.pruned)
}

// surveyOf completes a survey. Without a window it adds the log only now and then, and only if that has grown.
func (u *Upkeep) surveyOf(ctx context.Context, s *retention.Survey, last *pruned) (*retention.Survey, error) {
	if s.Policy.Window > 0 || u.Deltas && last.due(loggedMark(u.Latest()), time.Now()) {
		return s, s.ListLog(ctx)
	}
	return s, nil
}

// extinct is what retention deletes from the copy. It omits the snapshots and whole chains that the
// first store still has, because they would be copied again.
func (u *Upkeep) extinct(ctx context.Context, s *retention.Survey) retention.Deletion {
	have, _ := u.Catalog.Snapshots()
	// A named one stays anyway, and must not hold the log.
	s.Pinned = append(s.Pinned, slice.Pick(have, func(b cluster.Backup) (string, bool) { return b.Key, b.Name == "" })...)
	d := s.Decide(ctx)
	d.Log = slices.DeleteFunc(d.Log, func(l retention.LogPart) bool {
		if !l.Whole {
			return false
		}
		held, err := chain.Holds(ctx, u.Store, l.Key(l.Last()))
		return held || err != nil
	})
	return d
}
