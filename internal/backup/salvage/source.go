package salvage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

// errUnrelated says that something stored is not known to be of the same history as the data.
var errUnrelated = errors.New("the WAL does not continue from it")

// errDiffers says that it is known not to be.
var errDiffers = fmt.Errorf("%w: their entries differ", errUnrelated)

// isUnfit reports that a source or a history is of no use for this data, so that another is tried.
// After any other error the upload is repeated as it was.
func isUnfit(err error) bool {
	if errors.Is(err, seal.ErrIdentityUnread) {
		return false
	}
	return archive.IsDamage(err) || slices.ContainsFunc([]error{errUnrelated, chain.ErrNone, seal.ErrNoIdentity, store.ErrNotFound},
		func(kind error) bool { return errors.Is(err, kind) })
}

// triedSnapshots bounds the stored snapshots that are compared with the WAL, on each side of the loss.
const triedSnapshots = 3

// sources returns the snapshots that a history could begin with, the best first. One from before the
// loss lets the log list each write. The last one has no key, and is the member's own database.
func (u *Uploader) sources(ctx context.Context) ([]cluster.Backup, error) {
	all, _, err := backup.List(ctx, u.archive.Sealed)
	var earlier, later []cluster.Backup
	for _, b := range all {
		switch {
		case b.Epoch != u.Epoch || b.ClusterID != u.ClusterID || u.last == 0:
		case b.Index <= u.shared && len(earlier) < triedSnapshots:
			earlier = append(earlier, b)
		case b.Index > u.shared && b.Index < u.last && len(later) < triedSnapshots:
			later = append(later, b)
		}
	}
	return slices.Concat(earlier, later, []cluster.Backup{{Index: u.applied}}), err
}

// bridge checks that a source is an earlier state of the data. It returns the stored chain that
// leads from it to the WAL, if the WAL does not reach back that far.
func (u *Uploader) bridge(ctx context.Context, b cluster.Backup) (none chain.Chain, err error) {
	switch {
	case b.Key == "" && u.revision == 0:
		return none, fmt.Errorf("its database cannot be read: %w", backup.ErrDamaged)
	case b.Key == "" && u.last > u.applied && !u.wal.Holds(u.applied+1, u.last):
		return none, fmt.Errorf("its database ends at entry %d: %w", u.applied, errUnrelated)
	case b.Key == "":
		return none, nil
	case u.wal.Holds(min(b.Index+1, b.Entries.First), b.Entries.Last):
		return none, u.hasDigest(b.Entries)
	}
	// A write that both logs have shows that they agree before it.
	i := slices.IndexFunc(u.wal.Marks, func(m raftlog.Mark) bool {
		return m.Index > max(b.Index, b.Entries.Last) && m.Effect != raftlog.NoEffect
	})
	chains, err := chain.List(ctx, u.archive, b.Epoch)
	if err != nil || i < 0 {
		return none, cmp.Or(err, errUnrelated)
	}
	for _, c := range slices.Backward(chains) {
		if c.History() != b.History {
			continue
		}
		if _, err = u.archive.Log.From(ctx, c, b.Index); err == nil {
			err = u.agrees(ctx, c, u.wal.Marks[i].Index, u.wal.Marks[i].Index)
		}
		if !isUnfit(err) {
			return c, err
		}
	}
	return none, errUnrelated
}

func (u *Uploader) hasDigest(f cluster.Fingerprint) error {
	entries, err := collect(u.wal.Entries(f.First, f.Last))
	if err == nil && raftlog.Digest(entries) != f.Digest {
		return errDiffers
	}
	return err
}

// agrees checks that a chain has the same entries as the WAL, from first to last.
func (u *Uploader) agrees(ctx context.Context, c chain.Chain, first, last uint64) error {
	if !u.wal.Holds(first, last) {
		return errUnrelated
	}
	var stored []*raftpb.Entry
	err := u.readStored(ctx, c, first, last, func(e *raftpb.Entry, _ string) error {
		stored = append(stored, e)
		return nil
	})
	if err != nil {
		return err
	}
	for _, e := range stored {
		if u.isFatal(e) && len(e.GetData()) == 0 { // it was left out
			own, err := collect(u.wal.Entries(e.GetIndex(), e.GetIndex()))
			if err != nil {
				return err
			}
			e.Data = own[0].Data
		}
	}
	return u.hasDigest(cluster.Fingerprint{First: first, Last: last, Digest: raftlog.Digest(stored)})
}

// readStored calls each for a chain's entries from first to last, with the etcd version that wrote them.
func (u *Uploader) readStored(ctx context.Context, c chain.Chain, first, last uint64, each func(e *raftpb.Entry, etcd string) error) error {
	from, err := u.archive.Log.From(ctx, c, first-1)
	if err != nil {
		return err
	}
	for s, err := range u.archive.Log.Walk(ctx, from, c.Last()) {
		for _, e := range s.Entries {
			if err == nil && first <= e.GetIndex() && e.GetIndex() <= last {
				err = each(e, s.Etcd)
			}
		}
		if err != nil || s.Last >= last {
			return err
		}
	}
	return chain.ErrNone
}

func collect(entries iter.Seq2[*raftpb.Entry, error]) (all []*raftpb.Entry, err error) {
	for e, err := range entries {
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}
