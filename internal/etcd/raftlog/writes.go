package raftlog

import (
	"os"
	"path/filepath"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Effect is what an entry may change for clients.
type Effect uint8

// Each effect includes the ones before it.
const (
	NoEffect      Effect = iota // elections, membership, reads, compactions and alarms
	Writes                      // leases, users or roles
	MayRevise                   // a delete, a transaction or a lease's end, which makes at most one revision
	MakesRevision               // a put, which makes one unless it is rejected
)

// effects are by field of etcd's InternalRaftRequest.
var effects = map[protowire.Number]Effect{4: MakesRevision, 5: MayRevise, 6: MayRevise, 9: MayRevise, 7: NoEffect, 10: NoEffect, 11: NoEffect}

func effectOf(e *raftpb.Entry) Effect {
	if !Changes(e) {
		return NoEffect
	}
	for b := e.GetData(); len(b) > 0; {
		field, _, width := protowire.ConsumeField(b)
		if width < 0 {
			break
		}
		if effect, known := effects[field]; known {
			return effect
		}
		b = b[width:]
	}
	return Writes
}

// Mark is an entry without its data.
type Mark struct {
	Term, Index uint64
	Effect      Effect
}

// Outline returns the last unbroken run of entries in a stopped member's WAL, committed or not. It
// ends at the first record that cannot be read.
func Outline(dir string) (marks []Mark, err error) {
	names, err := list(dir)
	if err != nil {
		return nil, err
	}
	var readers []fileutil.FileReader
	for _, n := range names {
		f, err := os.Open(filepath.Join(dir, n.file))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		readers = append(readers, fileutil.NewFileReader(f))
	}
	decoder := wal.NewDecoder(readers...)
	for rec := new(walpb.Record); decoder.Decode(rec) == nil; {
		switch e := new(raftpb.Entry); {
		case rec.GetType() == wal.CrcType:
			decoder.UpdateCRC(rec.GetCrc())
		case rec.GetType() == wal.EntryType && proto.Unmarshal(rec.GetData(), e) == nil:
			marks = append(before(marks, e.GetIndex()), Mark{e.GetTerm(), e.GetIndex(), effectOf(e)})
		}
	}
	return marks, nil
}

// before returns the marks that lead up to an entry with this index. A new leader overwrites
// entries, and a snapshot leaves a gap.
func before(marks []Mark, index uint64) []Mark {
	if len(marks) == 0 || index < marks[0].Index || index > marks[len(marks)-1].Index+1 {
		return marks[:0]
	}
	return marks[:index-marks[0].Index]
}
