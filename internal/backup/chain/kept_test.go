package chain

import (
	"path/filepath"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func keptSegment(number uint64) Segment {
	return Segment{Header: Header{Epoch: 1, Chain: 1, Number: number, Entries: 1}, Entries: []*raftpb.Entry{{Index: &number}}, Signed: true, objectSum: "sum"}
}

func TestKeptDropsTheOldest(t *testing.T) {
	const last = keptFiles*keptFileSegments + 1
	k := NewKept(t.TempDir())
	defer k.Close()
	for number := uint64(1); number <= last; number++ {
		k.add(keptSegment(number))
	}
	k.Freeze()
	k.add(keptSegment(last + 1))
	for number, want := range map[uint64]bool{keptFileSegments: false, keptFileSegments + 1: true, last: true, last + 1: false} {
		s, found := k.get(keptSegment(number).position())
		if found != want || found && (s.Entries[0].GetIndex() != number || !s.Signed || s.objectSum != "sum") {
			t.Errorf("segment %d: found %t, as %+v", number, found, s)
		}
	}
}

func TestKeptGivesWay(t *testing.T) {
	full, missing := NewKept(t.TempDir()), NewKept(filepath.Join(t.TempDir(), "missing"))
	full.Spare(1 << 60)
	for name, k := range map[string]*Kept{"without free space": full, "without its directory": missing, "nil": nil} {
		k.add(keptSegment(1))
		if _, found := k.get(keptSegment(1).position()); found {
			t.Errorf("%s: it has kept a segment", name)
		}
	}
}
