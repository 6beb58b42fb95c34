package backups

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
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
func (u *upkeep) survey(ctx context.Context, policy plan.Retention) (*retention.Survey, error) {
	stored, err := archive.New(u.st, u.Cluster, u.Seal, nil)
	if err != nil {
		return nil, err
	}
	var all []cluster.Backup
	var problems []backup.Problem
	if have, _ := u.catalog.snapshots(); u.isSecond() {
		all, problems, err = backup.List(ctx, stored.Sealed, have...)
	} else {
		all, problems, err = u.catalog.relist(ctx)
	}
	if err != nil {
		return nil, err
	}
	if !u.isSecond() {
		u.catalog.setSettled(true)
	}
	return u.surveyOf(ctx, retention.NewSurvey(stored, policy, all, problems, u.proofs.tested(u.Latest(), u.ProveEvery), u.Losses()), &u.pruned)
}

// surveyOf completes a survey. Without a window it adds the log only now and then, and only if that has grown.
func (u *upkeep) surveyOf(ctx context.Context, s *retention.Survey, last *pruned) (*retention.Survey, error) {
	if s.Policy.Window > 0 || u.Deltas && last.due(u.stores.loggedMark(u.Latest()), time.Now()) {
		return s, s.ListLog(ctx)
	}
	return s, nil
}

// tested returns the restore-tested snapshots. Without restore tests they keep no log, because the
// last one would keep all of it.
func (p *proofs) tested(s *node.Snapshot, interval time.Duration) retention.Tested {
	if interval <= 0 {
		return retention.Tested{WithoutLog: p.provenAnywhere(s)}
	}
	return retention.Tested{WithLog: p.provenAnywhere(s)}
}

// provenAnywhere returns the keys that any node has restore-tested. Retention keeps them.
func (p *proofs) provenAnywhere(s *node.Snapshot) (keys []string) {
	for _, r := range s.Observation.Reports {
		keys = append(keys, r.Proven)
	}
	return append(keys, p.provenKey())
}

// unpruned is plan.Unpruned for this leader's report. It logs a new reason once.
func (bs *Backups) unpruned() string {
	if !bs.Deltas {
		return ""
	}
	s := bs.Latest()
	catalog, retention := bs.catalog.snapshots()
	why := plan.Unpruned(catalog, retention, bs.ProveEvery, bs.proofs.provenAnywhere(s)...)
	if why != "" && why != s.Report.Unpruned {
		bs.Log.Warn(why)
	}
	return why
}

// extinct is what retention deletes from the copy. It omits the snapshots and whole chains that the
// first store still has, because they would be copied again.
func (u *upkeep) extinct(ctx context.Context, s *retention.Survey) retention.Deletion {
	have, _ := u.catalog.snapshots()
	for _, b := range have {
		if b.Name == "" { // a named one stays anyway, and must not hold the log
			s.Pinned = append(s.Pinned, b.Key)
		}
	}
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

// less is all without those that are gone.
func less(all, gone []cluster.Backup) []cluster.Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b cluster.Backup) bool {
		return slices.ContainsFunc(gone, func(g cluster.Backup) bool { return g.Key == b.Key })
	})
}
