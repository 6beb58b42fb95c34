package salvage

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// stored is the last entry of the fixture's log. Its newest snapshot is at entry 43.
const stored = 73

type rig struct {
	*testing.T
	*archive.Archive
}

func newRig(t *testing.T) rig {
	t.Parallel()
	dir, _ := storefixture.Write(t, version.Version, true, nil)
	st, err := store.Open(t.Context(), "file://"+dir, "test")
	a := archive.New(st, "test", nil, nil)
	r := rig{t, a}
	r.must(err)
	return r
}

func (r rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// disk is a member without a database, whose WAL has been purged up to first. From entry fork on,
// its puts have that mark in their values.
func (r rig) disk(first, fork, last, commit uint64, mark string) *Uploader {
	dir := r.TempDir()
	w, err := wal.Create(zap.NewNop(), datadir.ToWALDir(dir), nil)
	r.must(err)
	var entries []*raftpb.Entry
	for i := first; i <= last; i++ {
		value := fmt.Sprint(i - 11)
		if i >= fork {
			value = fmt.Sprint(mark, i)
		}
		data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: i - 10}, Put: &pb.PutRequest{Key: []byte("k"), Value: []byte(value)}})
		r.must(err)
		entries = append(entries, &raftpb.Entry{Term: new(uint64(1)), Index: new(i), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	r.must(errors.Join(w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: &commit}, entries), w.Close()))
	return Read(r.Archive, Data{Dir: dir, Node: "a", Nonce: dir, Epoch: 1, Etcd: version.Version, Lacks: func(_, index uint64) bool { return index > stored }})
}

func (r rig) upload(u *Uploader, want cluster.History) Result {
	r.Helper()
	result, err := u.Upload(r.Context(), true)
	if err != nil || result.History != want || !result.Logged {
		r.Fatalf("%+v, %v; want history %d with a log", result, err, want)
	}
	return result
}

// listed collects what `quorate data log` shows: values, with a question mark if unconfirmed.
type listed struct{ value, text string }

func (l *listed) Change(c keytable.Change) { l.value = string(c.Value) }
func (l *listed) Gap(timeline.Gap) error   { return errors.New("a gap") }

func (l *listed) Revision(_ cluster.Point, o replay.Origin, _ int) func() error {
	line := l.value + map[bool]string{true: "?"}[o.Unconfirmed] + " "
	return func() error { l.text += line; return nil }
}

func (r rig) reader(warned *string) *timeline.Reader {
	return timeline.New(r.Archive, timeline.Options{Dir: r.TempDir(), Progress: func(string, int64, int64) {}, Warn: func(text string) { *warned += text }})
}

func end(h cluster.History) timeline.Target {
	return timeline.Target{Cut: replay.Cut{In: replay.Line{Epoch: 1, History: h}}}
}

func (r rig) wantLog(h cluster.History, want string) {
	r.Helper()
	var l listed
	if _, err := r.reader(new(string)).Log(r.Context(), keytable.Range{}, nil, end(h), &l); err != nil || l.text != want {
		r.Errorf("history %d lists %q, want %q: %v", h, l.text, want, err)
	}
}

func TestMembersShareAHistory(t *testing.T) {
	r := newRig(t)
	r.upload(r.disk(60, 74, 76, 75, "x"), 1001)
	r.wantLog(1001, "x74 x75 x76? ")
	r.upload(r.disk(70, 74, 78, 77, "x"), 1001)
	r.upload(r.disk(50, 74, 74, 74, "x"), 1001)
	r.wantLog(1001, "x74 x75 x76 x77 x78? ")
	r.upload(r.disk(60, 74, 75, 75, "y"), 1002)
	r.wantLog(1002, "y74 y75 ")

	var warned string
	_, err := r.reader(&warned).Get(t.Context(), keytable.Range{}, end(1001), func(*mvccpb.KeyValue) error { return nil })
	if err != nil || !strings.Contains(warned, "history=1/1001@index=77 is the state before them") {
		t.Errorf("warned %q: %v", warned, err)
	}
	if c, err := r.Choose(t.Context(), archive.Target{}, archive.EveryByte); err != nil || c.Refusal() != nil || c.Plan.End() != stored {
		t.Errorf("a recovery would restore up to entry %d: %v %v", c.Plan.End(), err, c.Refusal())
	}
}

func TestHistoryOutlivesItsSource(t *testing.T) {
	r := newRig(t)
	result := r.upload(r.disk(60, 74, 75, 75, "x"), 1001)
	all, _, err := backup.List(t.Context(), r.Sealed)
	r.must(errors.Join(err, backup.Prune(t.Context(), r.Sealed, all)))
	chains, err := chain.List(t.Context(), r.Archive, 0)
	r.must(err)
	for _, c := range chains {
		_, err := chain.Drop(t.Context(), r.Store, c)
		r.must(err)
	}
	r.wantLog(1001, "x74 x75 ")
	if n, err := Delete(t.Context(), r.Store, 1, 1001); n != 3 || err != nil {
		t.Errorf("deleted %d objects: %v", n, err)
	}
	if remains, err := result.Remains(t.Context(), r.Archive, false); remains || err != nil {
		t.Errorf("it remains: %v", err)
	}
}

func TestUnfinishedHistory(t *testing.T) {
	r := newRig(t)
	first, second := r.disk(60, 74, 75, 75, "x"), r.disk(60, 74, 76, 76, "x")
	r.upload(first, 1001)
	r.must(r.Store.Delete(t.Context(), chain.Key(1, cluster.FirstSalvaged.FirstChain(), 1)))
	if _, err := r.reader(new(string)).Get(t.Context(), keytable.Range{}, end(1001), nil); err == nil || !strings.Contains(err.Error(), "still being uploaded") {
		t.Errorf("reading it: %v", err)
	}
	if _, err := second.Upload(t.Context(), true); !errors.Is(err, ErrBusy) {
		t.Errorf("beside it: %v", err)
	}
	if own, err := second.Upload(t.Context(), false); own.History != 1002 {
		t.Errorf("after the wait: %+v, %v", own, err)
	}
	r.upload(first, 1001)
	r.wantLog(1001, "x74 x75 ")
}

func TestAnotherLogIsNeverSpliced(t *testing.T) {
	r := newRig(t)
	reverted, behind := r.disk(60, 55, 80, 80, "z"), r.disk(60, 99, 70, 70, "")
	if _, err := reverted.Upload(t.Context(), true); !errors.Is(err, ErrUnreadable) {
		t.Errorf("without a database: %v", err)
	}
	for u, want := range map[*Uploader]bool{reverted: true, behind: false, r.disk(60, 70, 72, 69, "uncommitted"): false} {
		if diverged, err := u.Diverged(t.Context()); diverged != want || err != nil {
			t.Errorf("up to entry %d: diverged %t: %v", u.last, diverged, err)
		}
		if inStore, err := u.Stored(t.Context()); inStore != (u == behind) || err != nil {
			t.Errorf("up to entry %d: stored %t: %v", u.last, inStore, err)
		}
	}
}

// Only the content of a stored entry shows that a write is stored, wherever the WAL ends among the snapshots.
func TestStoredByContent(t *testing.T) {
	r := newRig(t)
	for last := uint64(20); last <= stored+1; last += 3 {
		for fork, want := range map[uint64]bool{last - 1: false, last: false, last + 1: last <= stored} {
			if got, err := r.disk(last-2, fork, last, last, "z").Stored(t.Context()); got != want || err != nil {
				t.Errorf("a WAL up to entry %d that differs from entry %d on: stored %t, %v", last, fork, got, err)
			}
		}
	}
}

func TestFatalEntryIsLeftOut(t *testing.T) {
	r := newRig(t)
	for range 2 {
		u := r.disk(60, 74, 76, 76, "x")
		u.Data.Fatal = []cluster.FatalEntry{{Term: 1, Index: 75}}
		r.upload(Read(r.Archive, u.Data), 1001)
	}
	r.wantLog(1001, "x74 x76? ")
}

func TestDamagedHistoryIsReplaced(t *testing.T) {
	r := newRig(t)
	u := r.disk(60, 74, 75, 75, "x")
	result := r.upload(u, 1001)
	b, err := backup.Read(t.Context(), r.Sealed, result.Manifest)
	r.must(err)
	for _, intact := range []bool{true, false} {
		if remains, err := result.Remains(t.Context(), r.Archive, true); remains != intact || err != nil {
			t.Errorf("it remains: %t, %v", remains, err)
		}
		r.must(r.Put(t.Context(), b.Object, make([]byte, b.StoredSize)))
	}
	u.Nonce, u.Damaged = "again", []cluster.History{1001}
	r.upload(u, 1002)
	r.wantLog(1002, "x74 x75 ")
}
