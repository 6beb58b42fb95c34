package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	// spaceEvery is how often the space is measured while the cluster has quorum.
	spaceEvery = 5 * time.Second
	// spaceStep rounds the need in the warning, so that its text seldom changes. A restore that has
	// filled the disk waits for this much more.
	spaceStep = 64 << 20
	// guessFor is how long it waits, because something else may have filled the disk.
	guessFor = time.Minute
)

// spaceWatch is used only by the agent's loop.
type spaceWatch struct {
	last cluster.RestoreSpace
	at   time.Time

	logEnd    raftlog.Applied // for which lastWrite was read
	lastWrite uint64

	failed spaceFailure
}

// spaceFailure is what the last failed restore needs. guess is set if it filled the disk although
// its need was met.
type spaceFailure struct {
	epoch       cluster.Epoch
	need, guess int64
	at          time.Time
}

func (f spaceFailure) awaits(e cluster.Epoch, now time.Time) int64 {
	switch {
	case f.epoch != e:
		return 0
	case now.Sub(f.at) < guessFor:
		return max(f.need, f.guess)
	}
	return f.need
}

// ObserveSpace measures the space for a restore, and warns if this node's data could not be restored.
func (rc *Recovery) ObserveSpace(ctx context.Context, o plan.Observation) cluster.RestoreSpace {
	w, serves := &rc.space, o.Etcd.Value().HasQuorum()
	if serves && o.Now.Sub(w.at) < spaceEvery {
		return w.last
	}
	s := cluster.RestoreSpace{Free: rc.freeSpace(), Retry: w.failed.awaits(o.Ledger.Charter.Value().Epoch, o.Now)}
	s.Total, s.Quarantined = reserve.RoomIn(rc.Beside()).Total, reserve.Quarantined(rc.Beside())
	if o.Disk.State == cluster.DiskData {
		s.OwnLog, _ = backup.SurvivorNeeds(rc.Etcd.DataDir) // unknown holds nothing back
	}
	if s.Short() && !serves {
		if end := (raftlog.Applied{Index: o.Disk.Index, Term: o.Disk.Term}); end != w.logEnd {
			w.logEnd, w.lastWrite = end, raftlog.LastWrite(ctx, rc.WALDir(), end)
		}
		s.LastWrite = w.lastWrite
	}
	rc.Notice("restore space", spaceWarning(s, rc.Beside()))
	w.last, w.at = s, o.Now
	return s
}

func spaceWarning(s cluster.RestoreSpace, dir string) error {
	if !s.Short() {
		return nil
	}
	warning := fmt.Errorf("a recovery from this member's data would need up to %s of free space in %s, which has less: free space, or enlarge the file system",
		humanize.IBytes(uint64((s.OwnLog+spaceStep-1)/spaceStep*spaceStep)), dir)
	return reserve.WithQuarantined(warning, dir)
}

// freeSpace is cluster.RestoreSpace.Free. A restore may be writing or deleting its files meanwhile,
// which must not look like a shortage.
func (rc *Recovery) freeSpace() int64 {
	dir := rc.Beside()
	before := scratchSize(dir)
	free, err := volume.Free(volume.Nearest(dir))
	if err != nil {
		return 0
	}
	return max(free+max(before, scratchSize(dir)), 1)
}

// scratchSize adds up the files of unfinished restores.
func scratchSize(dir string) (size int64) {
	for _, prefix := range []string{partialPrefix, scratchPrefix, unpackPrefix} {
		for _, root := range namedIn([]string{dir}, prefix) {
			_ = filepath.WalkDir(root, func(_ string, e fs.DirEntry, err error) error {
				if err == nil && e.Type().IsRegular() {
					if info, err := e.Info(); err == nil {
						size += info.Size()
					}
				}
				return nil
			})
		}
	}
	return size
}

// noteSpace remembers what a restore for that epoch needs, if it has failed.
func (rc *Recovery) noteSpace(e cluster.Epoch, err error) {
	f := spaceFailure{epoch: e, at: time.Now()}
	var short *backup.SpaceError
	if errors.As(err, &short) {
		f.need = short.Need
	}
	if free := rc.freeSpace(); free >= f.need && (short != nil || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) {
		f.guess = free + spaceStep
	}
	rc.space.failed = f
}
