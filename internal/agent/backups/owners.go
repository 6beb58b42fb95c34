package backups

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/plan"
)

// This file relates an etcd that someone else runs to the stored history. Its owner may replace its data at any time.

// StoredEnd returns how far the epoch's newest history goes in the store.
func (bs *Backups) StoredEnd(ctx context.Context, epoch cluster.Epoch) (cluster.Stored, error) {
	tip, err := bs.tipOf(ctx, bs.Store, epoch, cluster.LogEnd{})
	return endOf(epoch, tip), err
}

func endOf(epoch cluster.Epoch, tip history.Tip) cluster.Stored {
	return cluster.Stored{Epoch: epoch, History: tip.History, Index: tip.Index()}
}

// CompareWithStore returns StoredEnd, and whether the local member's Raft log continues from there.
func (bs *Backups) CompareWithStore(ctx context.Context, epoch cluster.Epoch, e cluster.EtcdState) (cluster.Stored, plan.Continuity, error) {
	tip, err := bs.readTip(ctx, epoch, cluster.LogEnd{})
	if err != nil {
		return cluster.Stored{}, plan.LogUncompared, err
	}
	r, err := tip.Compare(ctx, bs.asMember(e))
	log := plan.LogUncompared
	switch {
	case r.Diverged != "":
		log = plan.LogDiffers
	case r.Matched:
		log = plan.LogContinues
	case tip.Index() == 0:
		log = plan.NothingStored
	}
	return endOf(epoch, tip), log, err
}

// WasRestored reports that etcd's cluster has lately begun from a snapshot, and not empty. An entry raises the
// revision by one at most, so only a restore puts it ahead of the Raft index. A restore also leaves a Raft
// snapshot of term 1, which no leader ever has. It no longer counts once etcd has deleted its first WAL file.
func (bs *Backups) WasRestored(e cluster.EtcdState) bool {
	isAhead, wal := e.Revision > int64(max(e.Index, e.Applied)), bs.LiveWALDir()
	if newestWAL(wal) == "" {
		return isAhead
	}
	return hasFile(wal, "0000000000000000-") && (isAhead || e.Revision > 1 && hasFile(datadir.ToSnapDir(bs.Etcd.DataDir), "0000000000000001-"))
}

func hasFile(dir, prefix string) bool {
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), prefix) })
}

// byOwner marks the loss of a history whose data etcd no longer has. A restore begins a new Raft log. So a
// WAL with entries of a stored snapshot is on a reverted disk, even if its cluster once began with a restore.
// The exception is a WAL with the whole of an earlier history: that etcd has returned, and has lost nothing.
func (bs *Backups) byOwner(ctx context.Context, l cluster.Loss, e cluster.EtcdState) (cluster.Loss, error) {
	st := bs.Archive(bs.Store, bs.Seal)
	all, _, err := backup.List(ctx, st.Sealed)
	isOfLoss := func(b cluster.Backup) bool { return cluster.IsAbandoned([]cluster.Loss{l}, b.Epoch, b.History) }
	all = all[max(0, slices.IndexFunc(all, isOfLoss)):] // another agent may already have stored the data that etcd has now
	shared := slices.IndexFunc(all, func(b cluster.Backup) bool { return b.ClusterID == e.ClusterID && bs.isInWAL(ctx, b.Entries, e) })
	intended := shared < 0 && bs.WasRestored(e)
	if shared >= 0 && !isOfLoss(all[shared]) {
		c, unread := st.Choose(ctx, archive.Target{Cut: replay.Cut{In: replay.LineOf(all[shared])}}, archive.List)
		if end := c.Plan.Last; unread == nil && end.Number > 0 {
			h, _, _ := st.Log.Header(ctx, end.Epoch, end.Chain, end.Number) // in doubt, the data counts as lost
			intended = bs.isInWAL(ctx, cluster.Fingerprint{First: h.First, Last: h.Last, Digest: h.Digest}, e)
		} else {
			intended = unread == nil && c.Plan.Base.Key == all[shared].Key
		}
	}
	if l.ByOwner, l.Cause = true, cluster.CauseDataLost; intended {
		l.Cause, l.RestoredAt = cluster.CauseRestore, l.At
	} else if shared < 0 && len(all) > 0 {
		l.EmptyAt = bs.startedEmpty(all[0].At)
	}
	return l, err
}

// startedEmpty returns when etcd created its data directory. That is not known, and zero, if the directory
// is older than the last snapshot: an agent that cannot read the WAL takes a reverted disk for an empty one.
func (bs *Backups) startedEmpty(lastSnapshot time.Time) time.Time {
	info, err := os.Stat(datadir.ToMemberDir(bs.Etcd.DataDir))
	if err != nil || info.ModTime().Before(lastSnapshot) || info.ModTime().After(time.Now()) {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

// isInWAL is false if the WAL cannot be read.
func (bs *Backups) isInWAL(ctx context.Context, f cluster.Fingerprint, e cluster.EtcdState) bool {
	if f.Digest == "" || f.Last > e.Applied {
		return false
	}
	same, _ := raftlog.Contains(ctx, bs.LiveWALDir(), raftlog.Applied{Index: e.Applied, Term: e.Term}, f)
	return same
}

// findCauses reports again, as lost data, those open losses of 0.3.0 that were.
func (bs *Backups) findCauses(ctx context.Context, epoch cluster.Epoch) error {
	for _, l := range cluster.OpenLosses(bs.Losses()) {
		if !l.ByOwner || l.Cause != "" {
			continue
		}
		st := bs.Archive(bs.Store, bs.Seal)
		newest, err := backup.Newest(ctx, st.Sealed, epoch)
		if err != nil {
			return err
		}
		if _, lost, err := st.LostData(ctx, l, newest); err != nil {
			return err
		} else if lost {
			l.Cause = cluster.CauseDataLost
			bs.reportLoss(ctx, l)
		}
	}
	return nil
}

// abandonEarlierEpoch reports the last stored history before the current epoch, which etcd's new
// cluster ID has begun. It comes before that epoch's first snapshot.
func (bs *Backups) abandonEarlierEpoch(ctx context.Context, o plan.Observation) error {
	c := plan.OwnCharter(o)
	for e := max(c.Epoch, 1) - 1; e > 0; e-- { // an epoch may have ended before its first snapshot
		tip, err := bs.readTip(ctx, e, cluster.LogEnd{})
		if err != nil {
			return err
		}
		if tip.Snapshot.Key != "" {
			loss, err := bs.byOwner(ctx, cluster.AbandonedHistory(e, tip.History, c.At), o.Etcd.Value())
			if err != nil {
				return err
			}
			if loss.MissingIn = c.Epoch; e+1 == c.Epoch {
				loss.EpochNonce = c.Previous
			}
			bs.reportLoss(ctx, loss)
			break
		}
	}
	return nil
}
