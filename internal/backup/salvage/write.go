package salvage

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

// segmentBytes is the size of the entries at which a segment ends.
const segmentBytes = 1 << 20

// fill uploads what is missing of this data's own history.
func (u *Uploader) fill(ctx context.Context, h *history) error {
	err := h.load(ctx, u.archive)
	if err != nil || h.finished() {
		return err
	}
	source := cluster.Backup{Index: u.applied}
	if h.Source != "" {
		if source, err = backup.Read(ctx, u.archive.Sealed, h.Source); err != nil {
			return err
		}
	}
	bridge, err := u.bridge(ctx, source)
	if err == nil && h.base.Key == "" {
		h.base, err = u.storeBase(ctx, h, source)
	}
	if err != nil || h.Last == 0 {
		return err
	}
	w, inWAL := &writer{Uploader: u, h: h}, u.wal.Marks[0].Index
	next := min(h.base.Index+1, u.last)
	switch {
	case h.end.Number > 0:
		next = h.end.Index + 1
	case u.shared > 0: // the log has all lost writes even if the snapshot is later, so that other members can compare theirs
		next = min(next, max(inWAL, u.shared+1))
	}
	if next < inWAL {
		if err := u.readStored(ctx, bridge, next, inWAL-1, func(e *raftpb.Entry, etcd string) error { return w.add(ctx, e, etcd) }); err != nil {
			return err
		}
	}
	return w.addWAL(ctx, max(next, inWAL))
}

func (u *Uploader) storeBase(ctx context.Context, h *history, source cluster.Backup) (cluster.Backup, error) {
	at := cmp.Or(u.wal.Written, time.Now()).UTC()
	meta := backup.Meta{Cluster: u.archive.Cluster, Epoch: h.Epoch, History: h.History, By: u.Node, Now: at,
		Fork: cluster.Fork{At: at, Reason: "quarantined data on " + u.Node, Shared: u.shared, Reaches: h.Last}}
	if source.Key != "" {
		return backup.CopyAs(ctx, u.archive.Sealed, source, meta)
	}
	state := cluster.EtcdState{ClusterID: u.ClusterID, Version: u.Etcd}
	if u.wal.Holds(u.applied, u.applied) {
		state.Term = u.wal.Mark(u.applied).Term
	}
	return backup.TakeStopped(ctx, u.archive.Sealed, datadir.ToBackendFileName(u.Dir), state, meta)
}

// join adds this data's further entries to another member's finished history, if the two logs agree.
func (u *Uploader) join(ctx context.Context, h *history) error {
	switch err := h.load(ctx, u.archive); {
	case err != nil:
		return err
	case u.last == 0 || h.Last == 0:
		return errUnrelated
	case !h.finished():
		return ErrBusy
	}
	common := min(u.last, h.end.Index)
	if err := u.agrees(ctx, h.log, u.wal.LastWrite(common), common); err != nil || common == u.last {
		return err
	}
	return (&writer{Uploader: u, h: h}).addWAL(ctx, common+1)
}

// writer appends segments to a history.
type writer struct {
	*Uploader
	h       *history
	entries []*raftpb.Entry
	size    int
	etcd    string // that wrote the entries
}

func (w *writer) addWAL(ctx context.Context, first uint64) error {
	for e, err := range w.wal.Entries(first, w.last) {
		if err == nil {
			err = w.add(ctx, e, w.Etcd)
		}
		if err != nil {
			return err
		}
	}
	return w.flush(ctx)
}

// exact is the entry after which the database shows the revision. A segment ends there, so that
// readers can check their replay.
func (w *writer) exact() uint64 { return min(w.applied, w.last) }

func (w *writer) add(ctx context.Context, e *raftpb.Entry, etcd string) error {
	if etcd != w.etcd {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if w.isFatal(e) {
		e.Data = nil
	}
	w.entries, w.size, w.etcd = append(w.entries, e), w.size+raftlog.Size(e), etcd
	if w.size >= segmentBytes || e.GetIndex() == w.exact() {
		return w.flush(ctx)
	}
	return nil
}

// flush writes the next segment. It returns store.ErrExists if another member has written it first.
func (w *writer) flush(ctx context.Context) error {
	if len(w.entries) == 0 {
		return nil
	}
	s := chain.Segment{Header: w.header(w.entries[len(w.entries)-1].GetIndex()), Entries: w.entries}
	object, end, err := w.archive.Log.Codec.Encode(s)
	if err != nil {
		return err
	}
	switch outcome, err := chain.Put(ctx, w.archive, s.Key(), object, chain.Known{Previous: s.Previous}); {
	case err != nil:
		return err
	case outcome == chain.Differs:
		return fmt.Errorf("writing %s: %w", s.Key(), store.ErrExists)
	}
	w.h.end, w.h.committed, w.entries, w.size = end, s.Committed, nil, 0
	return nil
}

func (w *writer) header(last uint64) chain.Header {
	base, before := w.h.base, w.h.end
	at := cmp.Or(w.wal.Written, base.At).UTC()
	h := chain.Header{Cluster: w.archive.Cluster, ClusterID: w.ClusterID, Epoch: w.Epoch, Chain: base.History.FirstChain(), Number: before.Number + 1,
		FirstRevision: before.Revision, LastRevision: before.Revision, From: at, To: at, Previous: before.SHA256,
		Committed: max(w.h.committed, w.confirmed()), By: w.Node, Etcd: w.etcd}
	if h.Number == 1 {
		h.Base, h.Previous = base.Key, base.StoredSHA
	}
	if last >= base.Index {
		h.LastRevision = max(h.LastRevision, base.Revision)
	}
	if last == w.exact() {
		h.LastRevision, h.Ceiling = max(h.LastRevision, w.revision), chain.Bound{Index: last, Revision: w.revision}
	}
	return h
}
