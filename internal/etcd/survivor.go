package etcd

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/sys/failure"
)

// ForceCommit copies a stopped member's data from etcdDir into the empty directory dst, with every
// entry of its log committed. It only reads etcdDir. A crash leaves a copy that is of no use.
//
// The copy is for the survivor that starts the next epoch. With --force-new-cluster, etcd drops the
// entries above the commit index in the file, and that index lags, so acknowledged writes would be
// lost. An entry that never had a quorum is applied too: no client was told that it had failed.
//
// The log is written anew under a member ID that was never used. etcd exits when it
// applies, or has applied, the removal of its own ID, and --force-new-cluster cannot
// add a removed ID: under its old one, a removed member's log could never be replayed.
//
// The entries after end are left out, unless it is 0. proceed is called often during the copy
// of the database, and its error ends it.
func ForceCommit(dst, etcdDir string, end uint64, proceed func() error) (err error) {
	defer failure.During(&err, "committing the whole log of "+etcdDir)
	if err := os.MkdirAll(datadir.ToMemberDir(dst), 0o700); err != nil {
		return err
	}
	var all errgroup.Group
	var copied entryID
	var whole logEnd
	copyDatabase := sync.OnceValue(func() error {
		return copyDirWhile(filepath.Dir(datadir.ToBackendFileName(dst)), filepath.Dir(datadir.ToBackendFileName(etcdDir)), proceed)
	})
	all.Go(copyDatabase)
	all.Go(func() (err error) { copied, err = commitLog(dst, etcdDir, end, copyDatabase); return err })
	all.Go(func() (err error) { whole, err = (&walReader{dir: datadir.ToWALDir(etcdDir)}).read(); return err })
	if err := all.Wait(); err != nil {
		return err
	}
	if last := whole.last(); copied != last && (end == 0 || copied.Index != end) { // etcd's reader takes a cut in any file for the end
		return fmt.Errorf("the log ends at entry %d, but could be copied only up to entry %d", last.Index, copied.Index)
	}
	return nil
}

// commitLog writes the new log into the data directory dst, and returns its last entry.
// awaitDatabase returns once dst has its database. A running etcd locks the original.
func commitLog(dst, etcdDir string, end uint64, awaitDatabase func() error) (last entryID, _ error) {
	from, err := lastSnapshot(datadir.ToWALDir(etcdDir))
	if err != nil {
		return last, err
	}
	metadata, state, entries, err := readLog(datadir.ToWALDir(etcdDir), from)
	if err == nil {
		err = awaitDatabase()
	}
	if err != nil {
		return last, err
	}
	applied, _, unread := Position(dst)
	if end > 0 {
		if past := max(applied, from.GetIndex()); past > end {
			return last, fmt.Errorf("it cannot end at entry %d, because entry %d has been applied", end, past)
		}
		entries = slices.DeleteFunc(entries, func(e *raftpb.Entry) bool { return e.GetIndex() > end })
	}
	last = entryID{from.GetTerm(), from.GetIndex()}
	if n := len(entries); n > 0 {
		last = entryID{entries[n-1].GetTerm(), entries[n-1].GetIndex()}
	}
	if last.Index > state.GetCommit() || end > 0 {
		state = committed(state, last)
	}
	if metadata, err = strangerOf(metadata); err != nil {
		return last, err
	}
	if unread == nil { // otherwise etcd judges the database
		emptyAppliedWrites(entries, applied)
	}
	return last, writeLog(datadir.ToWALDir(dst), metadata, from, state, entries)
}

// emptyAppliedWrites drops the content of the writes that the database already holds. They are most
// of a log, and etcd would read them several times only to skip them.
func emptyAppliedWrites(entries []*raftpb.Entry, applied uint64) {
	for _, e := range entries {
		var r etcdserverpb.InternalRaftRequest
		if e.GetIndex() <= applied && e.GetType() == raftpb.EntryNormal && proto.Unmarshal(e.Data, &r) == nil && (r.Put != nil || r.Txn != nil) {
			e.Data = nil
		}
	}
}

// committed is the hard state that has everything up to last committed. A
// vote belongs to its term only.
func committed(state *raftpb.HardState, last entryID) *raftpb.HardState {
	term, vote := state.GetTerm(), state.GetVote()
	if last.Term > term {
		term, vote = last.Term, 0
	}
	return &raftpb.HardState{Term: &term, Vote: &vote, Commit: &last.Index}
}

// lastSnapshot is where etcd itself would begin to read the log.
func lastSnapshot(dir string) (*walpb.Snapshot, error) {
	snaps, err := wal.ValidSnapshotEntries(zap.NewNop(), dir)
	if err != nil {
		return nil, err
	}
	if len(snaps) == 0 {
		return &walpb.Snapshot{}, nil
	}
	return snaps[len(snaps)-1], nil
}

// readLog reads a log as etcd does at its start. It leaves out a torn last record, which was never
// acknowledged.
func readLog(dir string, from *walpb.Snapshot) (metadata []byte, _ *raftpb.HardState, _ []*raftpb.Entry, _ error) {
	w, err := wal.OpenForRead(zap.NewNop(), dir, from)
	if err != nil {
		return nil, nil, nil, err
	}
	defer w.Close()
	return w.ReadAll()
}

func writeLog(dir string, metadata []byte, from *walpb.Snapshot, state *raftpb.HardState, entries []*raftpb.Entry) error {
	w, err := wal.Create(zap.NewNop(), dir, metadata)
	if err != nil {
		return err
	}
	if from.GetIndex() > 0 {
		err = w.SaveSnapshot(from)
	}
	if err == nil {
		err = w.Save(state, entries)
	}
	return errors.Join(err, w.Close())
}

// strangerOf is the metadata of a log in the same cluster, under another member id.
func strangerOf(metadata []byte) ([]byte, error) {
	var meta etcdserverpb.Metadata
	if err := proto.Unmarshal(metadata, &meta); err != nil {
		return nil, fmt.Errorf("decoding the metadata: %w", err)
	}
	var id [8]byte
	_, _ = rand.Read(id[:]) // never fails
	meta.NodeID = new(binary.BigEndian.Uint64(id[:])>>1 | 1)
	return proto.Marshal(&meta)
}
