package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// written returns entries of one term whose requests differ from those of another leader.
func written(leader string, term, first, last uint64) (all []*raftpb.Entry) {
	for i := first; i <= last; i++ {
		e := entry(term, i)
		e.Data = fmt.Appendf(e.Data, " by %s", leader)
		all = append(all, e)
	}
	return all
}

// walOf commits the parts in turn. The member receives a snapshot where a part leaves a gap.
func walOf(t *testing.T, parts ...[]*raftpb.Entry) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	var end uint64
	for _, part := range parts {
		first, last := part[0], part[len(part)-1]
		if before := first.GetIndex() - 1; before > end {
			err = w.SaveSnapshot(&walpb.Snapshot{Index: &before, Term: first.Term, ConfState: &raftpb.ConfState{}})
		}
		if err := errors.Join(err, w.Save(&raftpb.HardState{Term: last.Term, Commit: last.Index}, part)); err != nil {
			t.Fatal(err)
		}
		end = last.GetIndex()
	}
	return dir
}

func TestSinceTermOf(t *testing.T) {
	log := slices.Concat(written("a", 2, 1, 10), written("a", 3, 11, 9000), written("a", 4, 9001, 9010))
	whole, joined, applied := walOf(t, log), walOf(t, log[99:]), Applied{Index: 9005, Term: 4}
	for name, row := range map[string]struct {
		dir          string
		index, first uint64
	}{
		"the first term":                 {whole, 10, 1},
		"the start of a term":            {whole, 11, 11},
		"the end of a term":              {whole, 9000, 11},
		"beyond the applied entries":     {whole, 20000, 9001},
		"the WAL begins within the term": {joined, 500, 100},
	} {
		f, err := SinceTermOf(t.Context(), row.dir, applied, row.index)
		if err != nil || f.First != row.first || f.Last != 9005 || f.Digest != Digest(log[row.first-1:9005]) {
			t.Errorf("%s: %+v, %v; want entries %d to 9005", name, f, err, row.first)
		}
	}
	if f, err := SinceTermOf(t.Context(), joined, applied, 50); !errors.Is(err, ErrGap) {
		t.Errorf("before the WAL: %+v, %v", f, err)
	}
}

// TestRepeatedTerm: leaders a and b have both used term 3. A follower of b has continued with a's entries.
func TestRepeatedTerm(t *testing.T) {
	shared, applied := written("a", 2, 1, 10), Applied{Index: 30, Term: 3}
	leader := walOf(t, shared, written("a", 3, 11, 30))
	newest, errNewest := Newest(t.Context(), leader, applied)
	since, errSince := SinceTermOf(t.Context(), leader, applied, 20)
	if err := errors.Join(errNewest, errSince); err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct {
		dir  string
		same bool
		err  error
	}{
		"the same log":                     {leader, true, nil},
		"it kept all of b's entries":       {walOf(t, shared, written("b", 3, 11, 20), written("a", 3, 21, 30)), false, nil},
		"it had only the first of them":    {walOf(t, shared, written("b", 3, 11, 11), written("a", 3, 12, 30)), false, nil},
		"a snapshot has replaced its data": {walOf(t, shared, written("b", 3, 11, 20), written("a", 3, 26, 30)), false, ErrGap},
	} {
		if same, err := Contains(t.Context(), row.dir, applied, newest); !same {
			t.Errorf("%s: the newest entries differ: %v", name, err)
		}
		if same, err := Contains(t.Context(), row.dir, applied, since); same != row.same || !errors.Is(err, row.err) {
			t.Errorf("%s: %t, %v; want %t, %v", name, same, err, row.same, row.err)
		}
	}
}
