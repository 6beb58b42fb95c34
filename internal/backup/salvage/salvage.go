// Package salvage uploads quarantined data as a history, so that its lost writes can be read and
// restored like any other part of the past. See DESIGN.md.
//
//	abandoned/histories/<epoch>/<history>.json   who uploads it, from what, and how far
//	abandoned/backups/<epoch>/…-h<history>.*     its one snapshot
//	abandoned/log/<epoch>/<chain>/…              its one chain
package salvage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

var (
	// ErrBusy says that another member is uploading what may be the same history.
	ErrBusy = errors.New("another member is uploading writes of the same epoch")
	// ErrUnreadable says that no history can be made of the data. Trying again does not help.
	ErrUnreadable = errors.New("the data is too damaged")
)

// Data is a quarantined data directory.
type Data struct {
	Dir       string
	WALDir    string // empty: the one in Dir
	Node      string
	Nonce     string // the same in each attempt, so that an upload resumes
	Epoch     cluster.Epoch
	ClusterID cluster.ClusterID
	Etcd      string // the version that wrote it
	// Lacks reports whether the current epoch lacks an entry.
	Lacks func(term, index uint64) bool
	// Fatal are entries on which etcd crashes. The history has empty entries in their places.
	Fatal []cluster.FatalEntry
	// Damaged are histories that must not be relied on.
	Damaged []cluster.History
}

// Result is a finished upload.
type Result struct {
	cluster.Salvage `json:"salvage"`
	// Manifest is the key of the history's snapshot, and End the segment that has the data's last write.
	Manifest string         `json:"manifest"`
	End      cluster.LogEnd `json:"end,omitzero"`
}

// Uploader holds what has been read of one directory.
type Uploader struct {
	Data
	archive *archive.Archive
	wal     raftlog.Stopped

	applied  uint64 // by the database; 0 if that cannot be read
	revision int64  // at applied
	last     uint64 // the last write in the WAL; 0 if there is none, or if the database is ahead of the WAL
	shared   uint64 // the entry before the first one that the cluster lacks
}

// Read reads the directory, and changes nothing in it.
func Read(a *archive.Archive, d Data) *Uploader {
	u := &Uploader{Data: d, archive: a}
	u.wal, _ = raftlog.ReadStopped(cmp.Or(d.WALDir, datadir.ToWALDir(d.Dir))) // the database may do without it
	u.applied, u.revision, _ = etcd.Position(d.Dir)                           // and the WAL without the database
	for _, f := range d.Fatal {
		u.wal.Ignore(f)
	}
	if n := len(u.wal.Marks); n > 0 && u.wal.Marks[n-1].Index >= u.applied {
		u.last = u.wal.LastWrite(u.wal.Marks[n-1].Index)
	}
	if i := slices.IndexFunc(u.wal.Marks, func(m raftlog.Mark) bool { return d.Lacks(m.Term, m.Index) }); i > 0 {
		u.shared = u.wal.Marks[i].Index - 1
	} else if i == 0 { // the WAL begins later than the loss
		u.shared = uint64(sort.Search(int(u.wal.Marks[0].Index), func(index int) bool { return d.Lacks(0, uint64(index)+1) }))
	}
	return u
}

// Upload makes sure that a salvaged history holds all writes of the data. It is safe to repeat, and
// continues where an earlier call ended. With patient, it returns ErrBusy instead of starting a
// second history beside an unfinished one.
func (u *Uploader) Upload(ctx context.Context, patient bool) (Result, error) {
	for {
		s, err := u.upload(ctx, patient)
		if !errors.Is(err, store.ErrExists) { // another member has taken the number, or appended a segment
			return s, err
		}
	}
}

func (u *Uploader) upload(ctx context.Context, patient bool) (none Result, err error) {
	histories, err := list(ctx, u.archive, u.Epoch)
	if err != nil {
		return none, err
	}
	var tried []string // the sources of this data's histories that cannot be finished
	busy := false
	for _, h := range histories {
		switch {
		case h.Nonce == u.Nonce:
			tried, err = append(tried, h.Source), u.fill(ctx, h)
		case h.ClusterID != u.ClusterID, slices.Contains(u.Damaged, h.History):
			continue
		default:
			err = u.join(ctx, h)
		}
		if busy = busy || errors.Is(err, ErrBusy); !errors.Is(err, ErrBusy) && !isUnfit(err) {
			return h.result(), err
		}
	}
	if busy && patient {
		return none, ErrBusy
	}
	return u.start(ctx, cluster.FirstSalvaged+cluster.History(len(histories)), tried)
}

// start uploads a new history from the best source that has not been tried.
func (u *Uploader) start(ctx context.Context, number cluster.History, tried []string) (none Result, err error) {
	sources, err := u.sources(ctx)
	if err != nil {
		return none, err
	}
	cause := errors.New("its database cannot be read")
	for _, b := range sources {
		if slices.Contains(tried, b.Key) {
			continue
		}
		if _, err = u.bridge(ctx, b); err == nil {
			h := &history{record: record{Epoch: u.Epoch, History: number, ClusterID: u.ClusterID, By: u.Node, Nonce: u.Nonce, Source: b.Key, Last: u.last}}
			if err := h.claim(ctx, u.archive); err != nil {
				return none, err
			}
			if number, err = number+1, u.fill(ctx, h); err == nil {
				return h.result(), nil
			}
		}
		if !isUnfit(err) {
			return none, err
		}
		cause = err
	}
	return none, fmt.Errorf("%w: no stored snapshot leads to its WAL, and %w", ErrUnreadable, cause)
}
