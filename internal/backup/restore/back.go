package restore

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/input"
)

// This file goes back to quarantined data. That is another restore, because moving the data back would
// lower the revision, and old watchers would then miss every change.

// WayBack is the restore that brings back the data in Dir. It is zero if there was none.
// The other fields are only for a cluster of several members.
type WayBack struct {
	Dir string
	// At is a stored state with every write of Dir, which spares copying Dir to the others, or "".
	At string
	// End is that of Dir's log. The member whose log ends last has every acknowledged write.
	End LogEnd
	// Bump also covers this restore, of which the store may never learn.
	Bump uint64
}

// LogEnd is the last entry of a member's log.
type LogEnd struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// wayBack describes the return to dir from a cluster that begins at the revision first.
func (c *Job) wayBack(ctx context.Context, st *archive.Archive, dir string, first int64) WayBack {
	if dir == "" || len(c.members) == 1 {
		return WayBack{Dir: dir}
	}
	disk := etcd.ReadDisk(dir, dir)
	_, revision, _ := etcd.Position(dir) // without it, the bump is only larger
	w := WayBack{Dir: dir, End: LogEnd{disk.Term, disk.Index}, Bump: covering(DefaultBump, max(first-revision, 0))}
	if end := c.storedEnd(ctx, st, disk.ClusterID); end.Base.Key != "" && end.Base.History == 0 { // a later history may lack stored writes
		data := oldData{dir: dir, WALMember: etcd.WALMember{ClusterID: disk.ClusterID}}
		if isStored, _ := data.read(st, end.Base.Epoch).Stored(ctx); isStored { // in doubt, dir is used
			w.At = replay.LineOf(end.Base).String()
		}
	}
	return w
}

// storedEnd plans the last stored state of an etcd cluster. It is zero if that cannot be restored.
func (c *Job) storedEnd(ctx context.Context, st *archive.Archive, id cluster.ClusterID) replay.Plan {
	newest, found := cluster.First(c.since.snapshots, func(b cluster.Backup) bool { return b.ClusterID == id })
	choice, err := st.Choose(ctx, archive.Target{Cut: replay.Cut{In: replay.LineOf(newest)}}, archive.Headers)
	if !found || err != nil || choice.Refusal() != nil {
		return replay.Plan{}
	}
	return choice.Plan
}

// planFrom checks the directory From. It returns a plan that only describes that data, and its storedEnd.
func (c *Job) planFrom(ctx context.Context, st *archive.Archive, site Site) (p, stored replay.Plan, err error) {
	if own, wal := site.ownData(), datadir.ToWALDir(c.From); SamePath(c.From, site.DataDir) && own.Term > restoredTerm {
		c.from = own
	} else if SamePath(wal, site.walDir()) {
		return p, stored, input.Bad(fmt.Errorf("from: %s is etcd's current WAL; give a quarantined directory, and link its member/wal to its own WAL directory", wal))
	} else {
		c.from = oldData{c.From, wal, etcd.ReadWALMember(wal)}
	}
	unreadable := input.Bad(fmt.Errorf("from: %s holds no data of etcd that can be read: %s", c.From, cmp.Or(etcd.ReadDisk(c.From, c.From).Detail, "its database or its WAL is missing or damaged")))
	if c.from.ClusterID == 0 {
		return p, stored, unreadable
	}
	if err := c.readSince(ctx, st, p); err != nil {
		return p, stored, err
	}
	stored = c.storedEnd(ctx, st, c.from.ClusterID)
	p.Base = cluster.Backup{Epoch: stored.Base.Epoch, Etcd: stored.Base.Etcd, ClusterID: c.from.ClusterID, Size: stored.Base.Size}
	db, missing := os.Stat(datadir.ToBackendFileName(c.from.dir))
	if _, _, damaged := etcd.Position(c.from.dir); missing == nil && damaged == nil {
		p.Base.Size, p.Base.At = db.Size(), db.ModTime()
		return p, stored, nil
	}
	if continues, err := c.from.read(st, stored.Base.Epoch).CanAddTo(ctx, stored.Base, stored.End()); !continues {
		return p, stored, cmp.Or(err, unreadable)
	}
	wal, err := raftlog.ReadStopped(c.from.wal)
	c.beneathWAL, p.Base.At = stored, wal.Written
	return p, stored, err
}

// applyFrom makes a data directory with every write of From's WAL.
func (c *Job) applyFrom(ctx context.Context, st *archive.Archive, dir, version string, wal raftlog.Stopped, to Output) error {
	apply := func(db string) error { return replay.ApplyWAL(ctx, db, version, wal, c.from.Index) }
	if c.beneathWAL.Base.Key != "" {
		_, err := replay.BuildThen(ctx, st.Source(), c.beneathWAL, progressTo(to.Warnings), apply, backup.ScratchTarget(dir))
		return err
	}
	if err := os.MkdirAll(datadir.ToMemberDir(dir), 0o700); err != nil {
		return err
	}
	if err := etcd.CopyDir(datadir.ToSnapDir(dir), datadir.ToSnapDir(c.from.dir)); err != nil {
		return err
	}
	return apply(datadir.ToBackendFileName(dir))
}

// stageFrom is stage for the directory From, which it only reads.
func (c *Job) stageFrom(ctx context.Context, st *archive.Archive, p replay.Plan, work string, to Output) (_ Result, err error) {
	defer failure.During(&err, "restoring from "+c.From)
	began, copied, r := time.Now(), filepath.Join(work, c.Name+".old"), replay.Result{Plan: p}
	wal, err := raftlog.ReadStopped(c.from.wal)
	if err != nil {
		return Result{}, err
	}
	if err := c.applyFrom(ctx, st, copied, p.Base.Etcd, wal, to); err != nil {
		return Result{}, err
	}
	if r.Index, r.Revision, err = etcd.Position(copied); err != nil {
		return Result{}, err
	}
	r.Index = max(r.Index, c.from.Index) // a restore from the store has reset it
	if last := wal.LastWrite(c.from.Index); last > 0 {
		c.lastWrite = fmt.Sprint(wal.Mark(last))
	}
	target := c.targets(work)[0]
	target.Settle = c.settle(p, to.Warnings, progressTo(to.Warnings))
	err = backup.Rebuild(ctx, copied, target)
	return c.result(r, time.Since(began)), err
}
