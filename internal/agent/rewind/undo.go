package rewind

import (
	"cmp"
	"fmt"
	"math"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/volume"
)

// newWAL is the size of the two WAL files with which a restored etcd starts.
const newWAL = 2 * 64_000_000

// undoSpace is what decides whether the undo of a rewind fits, in bytes.
type undoSpace struct {
	target  int64 // the database after the rewind
	restore int64 // what a restore of the present state needs
}

// newUndoSpace takes the database's size now and at the target, and the version of etcd.
func newUndoSpace(now, target int64, etcd string) undoSpace {
	undo := replay.Plan{Base: cluster.Backup{Size: now}, Segments: 1, Etcd: etcd}
	return undoSpace{target: target, restore: undo.Needs()}
}

// voterSpace is a voter's data volume before the rewind.
type voterSpace struct {
	name string
	// free and total are 0 if they are unknown.
	free, total int64
	// stored is what a directory store on the same volume gains before the undo restores.
	stored      int64
	quarantined string
}

// warning says that the undo would not fit on that voter, or returns "". The rewind frees
// nothing, because the present data stays in quarantine.
func (u undoSpace) warning(v voterSpace) string {
	left := max(v.free-u.target-newWAL-v.stored, 0)
	need := u.restore + reserve.AfterRestore(cmp.Or(v.total, math.MaxInt64), u.target)
	if v.free == 0 || left >= need {
		return ""
	}
	text := fmt.Sprintf("%s would have too little free space to undo this rewind: the undo needs about %d MiB, and about %d MiB would be left, "+
		"because the present data stays in quarantine. Before an undo, enlarge the volume or delete that copy; see %s",
		v.name, need>>20, left>>20, reserve.QuarantineManual)
	if v.quarantined != "" {
		text += ". Already, " + v.quarantined
	}
	return text
}

// undoWarnings has a warning for each voter on which the undo would not fit. o is from before the
// trial restore, whose files would count as used. base is the snapshot that the rewind starts from.
func (rw *Rewinder) undoWarnings(o plan.Observation, now cluster.EtcdState, base cluster.Backup, targetSize int64) (warnings []string) {
	space := newUndoSpace(now.DBSize, targetSize, now.Version)
	own := voterSpace{name: o.Self.Name, free: o.Care.Own.Room, total: o.Disk.Space.Total, quarantined: o.Disk.Space.Quarantined}
	if dir := rw.Store.Folder(); dir != "" && volume.Same(dir, rw.Etcd.DataDir) {
		// The present state and the target are stored by the rewind, and the target again by the undo.
		compression := float64(base.StoredSize) / float64(max(base.Size, 1))
		own.stored = int64(compression * float64(now.DBSize+2*targetSize))
	}
	voters := []voterSpace{own}
	for _, r := range o.Reports {
		if m, ok := cluster.ByID(o.Members.Value(), r.Etcd.MemberID); ok && m.ID != now.MemberID {
			voters = append(voters, voterSpace{name: r.Name, free: r.Care.Room, total: r.Disk.Space.Total, quarantined: r.Disk.Space.Quarantined})
		}
	}
	for _, v := range voters {
		if text := space.warning(v); text != "" {
			warnings = append(warnings, text)
		}
	}
	return warnings
}
