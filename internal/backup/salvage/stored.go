package salvage

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
)

// These compare the data with what the cluster itself has stored of its epoch.

// Stored reports whether the epoch's own snapshots or log are known to hold the data's last write.
func (u *Uploader) Stored(ctx context.Context) (bool, error) {
	snapshots, _, err := backup.List(ctx, u.archive.Sealed)
	if err != nil || slices.ContainsFunc(snapshots, u.isIn) {
		return err == nil, err
	}
	chains, err := chain.List(ctx, u.archive, u.Epoch)
	for _, c := range slices.Backward(chains) {
		if err := u.agrees(ctx, c, u.last, u.last); !isUnfit(err) {
			return err == nil, err
		}
	}
	return false, err
}

// isIn reports that the snapshot has the data's last write. A reverted disk reuses indexes, so the
// index alone decides only for data without a write in its WAL.
func (u *Uploader) isIn(b cluster.Backup) bool {
	isAsNew := b.Epoch == u.Epoch && b.ClusterID == u.ClusterID && b.Index >= cmp.Or(u.last, u.applied)
	if !u.wal.Holds(b.Entries.First, b.Entries.Last) {
		return isAsNew && u.last == 0
	}
	return isAsNew && u.hasDigest(b.Entries) == nil
}

// CanAddTo reports whether the data has writes that a restore could use in place of the snapshot b and
// the log up to the entry end. Without a readable database, its WAL must continue those.
func (u *Uploader) CanAddTo(ctx context.Context, b cluster.Backup, end uint64) (bool, error) {
	if u.revision > 0 {
		return u.last > 0 || u.revision > b.Revision, nil
	}
	if b.Key == "" || b.ClusterID != u.ClusterID || !u.wal.Holds(end, u.last) {
		return false, nil
	}
	switch _, err := u.bridge(ctx, b); {
	case isUnfit(err):
		return false, nil
	case err != nil:
		return false, err
	}
	differs, err := u.Diverged(ctx)
	return !differs && err == nil, err
}

// LastWrite is the last entry of the WAL that has an effect. It is zero if there is none.
func (u *Uploader) LastWrite() (none raftlog.Mark) {
	if u.last == 0 {
		return none
	}
	return u.wal.Mark(u.last)
}

// Diverged reports whether a committed write of the data differs from the stored log, and agrees with
// no stored history. Terms and indexes then say nothing about what is lost: reverted disks reuse them.
func (u *Uploader) Diverged(ctx context.Context) (differs bool, err error) {
	chains, err := chain.List(ctx, u.archive, u.Epoch)
	if err != nil {
		return false, err
	}
	compared := map[cluster.History]bool{}
	for _, c := range slices.Backward(chains) {
		h, _, err := u.archive.Log.Header(ctx, c.Epoch, c.Number, c.Last())
		if err == nil && h.ClusterID == u.ClusterID && !compared[c.History()] {
			write := u.wal.LastWrite(min(h.Last, max(u.wal.Commit, u.applied)))
			if err = u.agrees(ctx, c, write, write); err == nil {
				return false, nil
			}
		}
		if errors.Is(err, errDiffers) {
			differs, compared[c.History()] = true, true
		} else if err != nil && !isUnfit(err) {
			return false, err
		}
	}
	return differs, nil
}
