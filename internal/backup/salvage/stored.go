package salvage

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// These compare the data with what the cluster itself has stored of its epoch.

// Stored reports whether the epoch's own snapshots or log already hold the data's last write.
func (u *Uploader) Stored(ctx context.Context) (bool, error) {
	snapshots, _, err := backup.List(ctx, u.archive.Sealed)
	if err != nil || slices.ContainsFunc(snapshots, func(b cluster.Backup) bool {
		return b.Epoch == u.Epoch && b.ClusterID == u.ClusterID && b.Index >= cmp.Or(u.last, u.applied) &&
			(!u.wal.Holds(b.Entries.First, b.Entries.Last) || u.hasDigest(b.Entries) == nil)
	}) {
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

// CanAddTo reports that the database can be read, and that the data has a write in its WAL or a later revision than b.
func (u *Uploader) CanAddTo(b cluster.Backup) bool {
	return u.revision > 0 && (u.last > 0 || u.revision > b.Revision)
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
