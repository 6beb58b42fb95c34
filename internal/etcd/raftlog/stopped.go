package raftlog

import (
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
)

// Mark is an entry without its data.
type Mark struct {
	Term, Index uint64
	Effect      Effect
}

// Stopped is the last unbroken run of entries in a stopped member's WAL, committed or not. It ends
// at the first record that cannot be read.
type Stopped struct {
	Marks   []Mark
	Commit  uint64    // as recorded, which may lag
	Written time.Time // when the WAL was last written

	dir string
}

// ReadStopped reads the whole WAL in dir.
func ReadStopped(dir string) (Stopped, error) {
	s := Stopped{dir: dir}
	for rec, err := range records(dir) {
		e, state := new(raftpb.Entry), new(raftpb.HardState)
		switch {
		case err != nil:
			return s, err
		case rec.GetType() == wal.StateType && proto.Unmarshal(rec.GetData(), state) == nil:
			s.Commit = state.GetCommit()
		case rec.GetType() == wal.EntryType && proto.Unmarshal(rec.GetData(), e) == nil:
			s.Marks = append(before(s.Marks, e.GetIndex()), Mark{e.GetTerm(), e.GetIndex(), EffectOf(e)})
		}
	}
	if names, _ := list(dir); len(names) > 0 {
		if info, err := os.Stat(filepath.Join(dir, names[len(names)-1].file)); err == nil {
			s.Written = info.ModTime()
		}
	}
	return s, nil
}

// before returns the marks that lead up to an entry with this index. A new leader overwrites
// entries, and a snapshot leaves a gap.
func before(marks []Mark, index uint64) []Mark {
	if len(marks) == 0 || index < marks[0].Index || index > marks[len(marks)-1].Index+1 {
		return marks[:0]
	}
	return marks[:index-marks[0].Index]
}

// Holds reports whether the run has these entries.
func (s Stopped) Holds(first, last uint64) bool {
	return len(s.Marks) > 0 && s.Marks[0].Index <= first && first <= last && last <= s.Marks[len(s.Marks)-1].Index
}

// Mark returns an entry that the run holds.
func (s Stopped) Mark(index uint64) Mark { return s.Marks[index-s.Marks[0].Index] }

// Ignore takes the effect from an entry that no member could apply.
func (s Stopped) Ignore(f cluster.FatalEntry) {
	if s.Holds(f.Index, f.Index) && f.Is(s.Mark(f.Index).Term, f.Index) {
		s.Marks[f.Index-s.Marks[0].Index].Effect = NoEffect
	}
}

// LastWrite returns the index of the last entry up to that one which has an effect, or 0.
func (s Stopped) LastWrite(upTo uint64) uint64 {
	for _, m := range slices.Backward(s.Marks) {
		if m.Index <= upTo && m.Effect != NoEffect {
			return m.Index
		}
	}
	return 0
}

// Entries reads the entries from first to last again, in constant memory.
func (s Stopped) Entries(first, last uint64) iter.Seq2[*raftpb.Entry, error] {
	return func(yield func(*raftpb.Entry, error) bool) {
		next := first
		for rec, err := range records(s.dir) {
			if err != nil || !s.Holds(next, last) {
				break
			}
			e := new(raftpb.Entry)
			if rec.GetType() != wal.EntryType || proto.Unmarshal(rec.GetData(), e) != nil || e.GetIndex() != next || e.GetTerm() != s.Mark(next).Term {
				continue
			}
			if next++; !yield(e, nil) {
				return
			}
		}
		if next <= last {
			yield(nil, fmt.Errorf("reading entry %d in %s: %w", next, s.dir, ErrGap))
		}
	}
}

// records yields a WAL's records, up to the first that cannot be read.
func records(dir string) iter.Seq2[*walpb.Record, error] {
	return func(yield func(*walpb.Record, error) bool) {
		names, err := list(dir)
		var readers []fileutil.FileReader
		for _, n := range names {
			var f *os.File
			if f, err = os.Open(filepath.Join(dir, n.file)); err != nil {
				break
			}
			defer f.Close()
			readers = append(readers, fileutil.NewFileReader(f))
		}
		if err != nil {
			yield(nil, err)
			return
		}
		decoder := wal.NewDecoder(readers...)
		for rec := new(walpb.Record); decoder.Decode(rec) == nil; {
			if rec.GetType() == wal.CrcType {
				decoder.UpdateCRC(rec.GetCrc())
			} else if !yield(rec, nil) {
				return
			}
		}
	}
}
