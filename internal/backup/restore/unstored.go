package restore

import (
	"cmp"
	"context"
	"fmt"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/salvage"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
)

// oldData is a stopped member's data. Its WALMember is zero if the WAL cannot be read.
type oldData struct {
	dir, wal string
	etcd.WALMember
}

// ownData also finds what an interrupted exchange has moved.
func (s Site) ownData() oldData {
	dir, wal := s.DataDir, s.walDir()
	if name := s.pending().Quarantine; name != "" && !s.HoldsData() {
		dir = s.quarantine(name).DataDir
		wal = cmp.Or(s.kept(name).WALDir, s.WALDir, datadir.ToWALDir(dir))
	}
	return oldData{dir, wal, etcd.ReadWALMember(wal)}
}

// read reads the data as a part of that epoch.
func (d oldData) read(st *archive.Archive, epoch cluster.Epoch) *salvage.Uploader {
	return salvage.Read(st, salvage.Data{Dir: d.dir, WALDir: d.wal, Epoch: epoch, ClusterID: d.ClusterID, Lacks: func(_, _ uint64) bool { return false }})
}

// UnstoredError refuses to restore what was meant to be the newest state over later writes. The operator must choose.
type UnstoredError struct {
	Replacement Replacement
	End         LogEnd // of this member's log
	Restored    uint64 // the last entry of the state to restore
}

func (e *UnstoredError) Error() string {
	holds, source := "holds", cmp.Or(e.Replacement.From, "the store")
	if e.End.Index <= e.Restored {
		holds = "may hold"
	}
	return fmt.Sprintf("the data of %s %s writes that %s lacks, so nothing was changed. Its log ends at term %d, index %d, and the log in %[3]s at index %[6]d",
		e.Replacement.Self.Name, holds, source, e.End.Term, e.End.Index, e.Restored)
}

// checkOwnWrites returns an UnstoredError if the member's own data can give writes that the state to restore lacks.
func (c *Job) checkOwnWrites(ctx context.Context, st *archive.Archive, r Replacement) error {
	if c.From == "" {
		return r.checkUnstored(ctx, st)
	}
	own := r.ownData()
	last := own.read(st, 0).LastWrite()
	isLater := cmp.Or(cmp.Compare(last.Term, c.from.Term), cmp.Compare(last.Index, c.from.Index)) > 0
	if own.ClusterID == c.from.ClusterID && isLater {
		return input.Bad(&UnstoredError{r, LogEnd{own.Term, own.Index}, c.from.Index})
	}
	return nil
}

// checkUnstored is checkOwnWrites for a state from the store.
func (r Replacement) checkUnstored(ctx context.Context, st *archive.Archive) error {
	own, base, charter := r.ownData(), r.Plan.Base, r.stored.charter
	isStoredCluster := own.ClusterID == base.ClusterID || own.ClusterID == charter.Seed.ClusterID
	replacesIt := etcd.ReadRestored(own.dir) == etcd.Restored{Replaces: charter.Nonce, ClusterID: own.ClusterID} // no agent has seen it
	if own.Term <= restoredTerm || !isStoredCluster && !replacesIt {
		return nil
	}
	data := own.read(st, base.Epoch)
	canAdd, err := data.CanAddTo(ctx, base, r.Plan.End())
	isStored := false
	if canAdd {
		isStored, err = data.Stored(ctx)
	}
	if err != nil {
		return fmt.Errorf("looking for writes that the store lacks: %w; to restore without them, use --at %s", err, FixedPoint(r.Plan))
	}
	if !canAdd || isStored {
		return nil
	}
	return input.Bad(&UnstoredError{r, LogEnd{own.Term, own.Index}, r.Plan.End()})
}
