package restore

import (
	"cmp"
	"context"
	"fmt"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/salvage"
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

// UnstoredError refuses to restore the store's newest state over later writes. The operator must choose.
type UnstoredError struct {
	Replacement Replacement
	End         LogEnd // of this member's log
}

func (e *UnstoredError) Error() string {
	return fmt.Sprintf("the data of %s holds writes that the store lacks, so nothing was changed. Its log ends at term %d, index %d, and the stored log at index %d",
		e.Replacement.Self.Name, e.End.Term, e.End.Index, e.Replacement.Plan.End())
}

// checkUnstored returns an UnstoredError if the member's own data can give writes of this cluster that the store cannot.
func (r Replacement) checkUnstored(ctx context.Context, st *archive.Archive) error {
	own, base, charter := r.ownData(), r.Plan.Base, r.stored.charter
	isStoredCluster := own.ClusterID == base.ClusterID || own.ClusterID == charter.Seed.ClusterID
	replacesIt := etcd.ReadRestored(own.dir) == etcd.Restored{Replaces: charter.Nonce, ClusterID: own.ClusterID} // no agent has seen it
	if own.Term <= restoredTerm || !isStoredCluster && !replacesIt {
		return nil
	}
	data := salvage.Read(st, salvage.Data{Dir: own.dir, WALDir: own.wal, Epoch: base.Epoch, ClusterID: own.ClusterID, Lacks: func(_, _ uint64) bool { return false }})
	if !data.CanAddTo(base) {
		return nil
	}
	if isStored, err := data.Stored(ctx); err != nil {
		return fmt.Errorf("looking for writes that the store lacks: %w; to restore without them, use --at %s", err, FixedPoint(r.Plan))
	} else if isStored {
		return nil
	}
	return input.Bad(&UnstoredError{r, LogEnd{own.Term, own.Index}})
}
