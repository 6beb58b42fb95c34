package losses

import (
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/plan"
)

// measure finds the revisions in a quarantined data directory that were not inherited. Data that
// cannot be read may hold anything.
func measure(dir string, kept plan.Inheritance) (loss cluster.Loss, lost bool) {
	if kept.Whole {
		return loss, false
	}
	wal, walErr := raftlog.ReadStopped(datadir.ToWALDir(dir))
	wal.Ignore(kept.Fatal)
	marks := wal.Marks
	applied, revision, dbErr := etcd.Position(dir)
	loss, lost = revisions(marks, applied, revision, kept)
	unread := walErr != nil || len(marks) == 0 || dbErr != nil && lost
	if dbErr != nil {
		loss.FirstRevision, loss.LastRevision = kept.Revision+1, 0
	}
	loss.Uncertain = kept.Unknown || kept.LacksBase || unread
	return loss, lost || unread
}

// revisions counts from the database, which has applied the log up to one index and revision. The
// range is exact for puts. It may be too wide for requests that need not make a revision.
func revisions(marks []raftlog.Mark, applied uint64, revision int64, kept plan.Inheritance) (loss cluster.Loss, lost bool) {
	first, last, revises := revision+1, revision, false
	for _, m := range marks {
		lacked, mayRevise := kept.Lacks(m.Term, m.Index), m.Effect >= raftlog.MayRevise
		lost, revises = lost || lacked && m.Effect != raftlog.NoEffect, revises || lacked && mayRevise
		switch {
		case m.Index > applied && mayRevise:
			last++
			if !lacked && m.Effect == raftlog.MakesRevision {
				first++
			}
		case lacked && mayRevise:
			first--
		}
	}
	// The WAL may no longer reach back to the last inherited entry, and never shows restored data.
	purged := len(marks) > 0 && marks[0].Index > kept.Index+1
	if (purged || kept.LacksBase) && revision > max(kept.Revision, 1) {
		first, lost, revises = 0, true, true
	}
	if revises {
		loss.FirstRevision, loss.LastRevision = min(max(first, kept.Revision+1), last), last
	}
	return loss, lost
}
