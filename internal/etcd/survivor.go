package etcd

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/sys/durable"
)

// ForceCommit makes every entry in a stopped member's log committed. It is
// for a copy of the survivor that seeds the next epoch: started with
// --force-new-cluster, etcd throws away what lies above the commit index in
// the file, and that index lags, so acknowledged writes would be lost. An
// entry that never had a quorum comes to life too: a write that nobody was
// told about, which is no lie to anyone.
//
// The log is written anew under a member ID that was never used. etcd exits when it
// applies, or has applied, the removal of its own ID, and --force-new-cluster cannot
// add a removed ID: under its old one, a removed member's log could never be replayed.
//
// A crash in it leaves a copy that is of no use. Doing it twice is fine.
func ForceCommit(etcdDir string) error {
	if err := forceCommit(walDir(etcdDir)); err != nil {
		return fmt.Errorf("committing the whole log of %s: %w", etcdDir, err)
	}
	return nil
}

func forceCommit(dir string) error {
	from, err := lastSnapshot(dir)
	if err != nil {
		return err
	}
	metadata, state, entries, err := readLog(dir, from)
	if err != nil {
		return err
	}
	last := entryID{from.GetTerm(), from.GetIndex()}
	if n := len(entries); n > 0 {
		last = entryID{entries[n-1].GetTerm(), entries[n-1].GetIndex()}
	}
	if last.Index > state.GetCommit() {
		state = committed(state, last)
	}
	if metadata, err = strangerOf(metadata); err != nil {
		return err
	}
	return replaceLog(dir, metadata, from, state, entries)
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

// readLog reads a log as etcd does at its start: a torn last record,
// which was never acknowledged, is cut off once.
func readLog(dir string, from *walpb.Snapshot) (metadata []byte, _ *raftpb.HardState, _ []*raftpb.Entry, _ error) {
	for repaired := false; ; repaired = true {
		w, err := wal.Open(zap.NewNop(), dir, from)
		if err != nil {
			return nil, nil, nil, err
		}
		metadata, state, entries, err := w.ReadAll()
		if err = errors.Join(err, w.Close()); err == nil {
			return metadata, state, entries, nil
		}
		if repaired || !errors.Is(err, io.ErrUnexpectedEOF) || !wal.Repair(zap.NewNop(), dir) {
			return nil, nil, nil, err
		}
	}
}

// replaceLog writes a new log and puts it in the place of dir.
func replaceLog(dir string, metadata []byte, from *walpb.Snapshot, state *raftpb.HardState, entries []*raftpb.Entry) error {
	renewed := filepath.Join(filepath.Dir(dir), "wal.renewed")
	w, err := wal.Create(zap.NewNop(), renewed, metadata)
	if err != nil {
		return err
	}
	if from.GetIndex() > 0 {
		err = w.SaveSnapshot(from)
	}
	if err == nil {
		err = w.Save(state, entries)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return durable.Rename(renewed, dir)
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
