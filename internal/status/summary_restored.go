package status

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
)

// Restored is the moment that a recovery from the store brought back.
type Restored struct {
	// At is when the last restored Raft entry was committed, or when the snapshot was taken if no log follows it.
	At time.Time `json:"at"`
	// Revision is a lower bound, in the numbering from before the recovery.
	Revision int64 `json:"revision"`
}

// RestoredBy returns the moment that an epoch's restore source holds. It is zero for any source but a
// backup with all of its log: the record has no time for a rewind, a dropped entry or an import.
func RestoredBy(seed cluster.Seed) Restored {
	snapshot, _ := backup.Named(seed.Backup)
	switch {
	case snapshot.Epoch == 0 || seed.Rewind != cluster.Rewind{}:
		return Restored{}
	case seed.Log.Number == 0:
		return Restored{snapshot.At, snapshot.Revision}
	}
	return Restored{seed.Log.At.UTC(), max(snapshot.Revision, seed.Log.Revision)}
}

// String is the line that status prints.
func (r Restored) String() string {
	return fmt.Sprintf("restored from the store as of %s (revision %d or later)", r.At.Format(time.RFC3339), r.Revision)
}

// restored returns Status.Restored, once a node has the epoch's data.
func restored(reports []cluster.Report, epoch cluster.Epoch) Restored {
	for _, r := range reports {
		if r.Charter != nil && r.Charter.Epoch == epoch && r.Disk.Epoch() == epoch {
			return RestoredBy(r.Charter.Seed)
		}
	}
	return Restored{}
}
