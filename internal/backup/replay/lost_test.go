package replay

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// sketch is a store whose snapshots and entries nobody will apply: an index is made
// a second, and is a revision.
type sketch struct {
	t    *testing.T
	dir  string
	st   *store.Store
	src  Source
	etcd string // which has written the log
}

func newSketch(t *testing.T) *sketch {
	t.Helper()
	dir := t.TempDir()
	st, err := store.Open(t.Context(), "file://"+dir, "c")
	if err != nil {
		t.Fatal(err)
	}
	codec := chain.NewCodec(nil)
	return &sketch{t, dir, st, Source{Store: st, Cluster: "c", Log: chain.Reader{Objects: st, Codec: codec, Cluster: "c"}}, "3.7.0"}
}

func second(index uint64) time.Time { return start.Add(time.Duration(index) * time.Second) }

func (s *sketch) snapshot(epoch cluster.Epoch, index uint64) cluster.Backup {
	s.t.Helper()
	return s.snapshotAt(epoch, index, second(index))
}

func (s *sketch) snapshotAt(epoch cluster.Epoch, index uint64, at time.Time) cluster.Backup {
	s.t.Helper()
	return s.snapshotOf(epoch, index, int64(index), at)
}

func (s *sketch) snapshotOf(epoch cluster.Epoch, index uint64, revision int64, at time.Time) cluster.Backup {
	s.t.Helper()
	db := filepath.Join(s.t.TempDir(), "db")
	if err := os.WriteFile(db, make([]byte, 512), 0o600); err != nil {
		s.t.Fatal(err)
	}
	state := cluster.EtcdState{Version: "3.7.0", Term: 1, Applied: index, Revision: revision}
	b, err := new(backup.Live).Take(s.t.Context(), snapshotFile{db, state}, s.st, backup.Meta{Cluster: "c", Epoch: epoch, By: "a", Now: at})
	if err != nil {
		s.t.Fatal(err)
	}
	return b
}

// stored has the store say that a snapshot came to it at that time.
func (s *sketch) stored(b cluster.Backup, at time.Time) {
	s.t.Helper()
	for _, key := range []string{b.Key, b.Object} {
		if err := os.Chtimes(filepath.Join(s.dir, "c", key), at, at); err != nil {
			s.t.Fatal(err)
		}
	}
}

// chain writes n segments of ten entries each, from an index on.
func (s *sketch) chain(epoch cluster.Epoch, number int, first uint64, n int) {
	s.t.Helper()
	s.chainBy(epoch, number, first, n, func(int) time.Duration { return 0 })
}

// chainBy is chain with the clock of whoever writes a segment off by so much.
func (s *sketch) chainBy(epoch cluster.Epoch, number int, first uint64, n int, off func(segment int) time.Duration) {
	s.t.Helper()
	end := cluster.LogEnd{Epoch: epoch, Chain: number, Index: first - 1, Revision: int64(first) - 1, SHA256: strings.Repeat("0", 64)}
	for i := range n {
		one := chain.Segment{Header: chain.Header{Cluster: "c", Epoch: epoch, Chain: number, Number: end.Number + 1, Previous: end.SHA256, ClusterID: 9, Etcd: s.etcd, By: "a",
			FirstRevision: end.Revision, LastRevision: end.Revision + 10, From: second(end.Index).Add(off(i + 1)), To: second(end.Index + 10).Add(off(i + 1))}}
		if one.Number == 1 {
			one.Base = "backups/x.json"
		}
		for i := range uint64(10) {
			one.Entries = append(one.Entries, &raftpb.Entry{Term: proto.Uint64(1), Index: proto.Uint64(end.Index + 1 + i), Type: raftpb.EntryNormal.Enum(), Data: []byte("x")})
		}
		object, next, err := s.src.Log.Codec.Encode(one)
		if err == nil {
			err = s.st.Create(s.t.Context(), one.Key(), object)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		end = next
	}
}

func (s *sketch) gone(keys ...string) {
	s.t.Helper()
	for _, key := range keys {
		if err := s.st.Delete(s.t.Context(), key); err != nil {
			s.t.Fatal(err)
		}
	}
}

// spoil has a segment's header be wrong.
func (s *sketch) spoil(epoch cluster.Epoch, number int, segment uint64) {
	s.t.Helper()
	key := chain.Key(epoch, number, segment)
	object, err := s.st.Read(s.t.Context(), key)
	if err == nil {
		object[20] ^= 1
		err = s.st.Put(s.t.Context(), key, object)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// says is the first plan in a line.
func (s *sketch) says(cut Cut) string {
	s.t.Helper()
	plans, err := Survey(s.t.Context(), s.src, cut)
	if err != nil {
		return err.Error()
	}
	p := plans[0]
	if err := p.Short(); err != nil && p.Damage() == "" {
		return err.Error()
	}
	line := fmt.Sprintf("epoch %d, %d and %d segments to %d", p.Base.Epoch, p.Base.Index, p.Segments, p.End())
	if p.Damage() != "" {
		line += ": " + p.Damage()
	}
	for _, b := range p.Passed {
		line += fmt.Sprintf("; passed over, lost: %v", b.Lost)
		if b.Wants > 0 {
			line += fmt.Sprintf(", unless the log makes revision %d", b.Wants)
		}
	}
	return line
}

// TestLost: each store has lost something, or only looks so.
func TestLost(t *testing.T) {
	t.Parallel()
	hole := func(s *sketch) {
		s.snapshot(1, 10)
		s.chain(1, 1, 11, 2)
		s.snapshot(1, 50)
		s.chain(1, 2, 51, 2)
	}
	for name, tt := range map[string]struct {
		make func(s *sketch)
		cut  Cut
		want string
	}{
		"chains on their snapshots": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 5, 2)
			s.snapshot(1, 50)
			s.chain(1, 2, 45, 2)
		}, want: "epoch 1, 50 and 2 segments to 64"},
		"a hole in the log, before the newest snapshot": {make: hole, cut: Cut{Time: second(49)}, want: "no stored snapshot or log reaches that point: 2026-03-10T12:00:49Z is between 2026-03-10T12:00:30Z (revision 30) and 2026-03-10T12:00:50Z (revision 50), the nearest restorable times; use one of them instead"},
		"that hole, the moment before it":               {make: hole, cut: Cut{Time: second(30)}, want: "epoch 1, 10 and 2 segments to 30"},
		"that hole, the moment after it":                {make: hole, cut: Cut{Time: second(50)}, want: "epoch 1, 50 and 0 segments to 50"},
		"that hole, and after all that is stored":       {make: hole, cut: Cut{Time: second(9999)}, want: "epoch 1, 50 and 2 segments to 70"},
		"nothing was written between two snapshots": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.snapshotAt(1, 10, second(50))
		}, cut: Cut{Time: second(49)}, want: "epoch 1, 10 and 0 segments to 10"},
		"between two epochs": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.snapshot(2, 50)
		}, cut: Cut{Time: second(49)}, want: "no stored snapshot or log reaches that point: 2026-03-10T12:00:49Z is between 2026-03-10T12:00:10Z (revision 10) and 2026-03-10T12:00:50Z (revision 50), the nearest restorable times; use one of them instead"},
		"a chain that begins behind the cut": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.chain(1, 2, 51, 2)
		}, cut: Cut{Time: second(40)}, want: "no stored snapshot or log reaches that point: 2026-03-10T12:00:40Z is after 2026-03-10T12:00:30Z (revision 30), the latest restorable time, and later writes cannot be restored; use that time instead"},
		"a chain that begins before the cut": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.chain(1, 2, 51, 2)
		}, cut: Cut{Time: second(60)}, want: "epoch 1, 10 and 2 segments to 30: segments 1 to 2 of chain 2 of epoch 1 begin at index 51, and no listed snapshot reaches that point: a manifest or the earlier log is missing"},
		"pruned up to the oldest snapshot": {make: func(s *sketch) {
			s.snapshot(1, 28)
			s.chain(1, 1, 5, 5)
			s.gone(chain.Key(1, 1, 1), chain.Key(1, 1, 2))
		}, want: "epoch 1, 28 and 3 segments to 54"},
		"pruned beyond it": {make: func(s *sketch) {
			s.snapshot(1, 18)
			s.chain(1, 1, 5, 5)
			s.gone(chain.Key(1, 1, 1), chain.Key(1, 1, 2))
		}, want: "epoch 1, 18 and 0 segments to 18: segments 3 to 5 of chain 1 of epoch 1 begin at index 25, and no listed snapshot reaches that point: a manifest or the earlier log is missing"},
		"a snapshot of a new epoch, and its log": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			b := s.snapshot(2, 5)
			s.chain(2, 1, 6, 1)
			s.gone(b.Key, b.Object)
		}, want: "epoch 1, 10 and 2 segments to 30: segments 1 to 1 of chain 1 of epoch 2 begin at index 6, and no listed snapshot reaches that point: a manifest or the earlier log is missing"},
		"the manifest of a new epoch's only snapshot": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.gone(s.snapshot(2, 5).Key)
		}, want: "epoch 1, 10 and 0 segments to 10; passed over, lost: true"},
		"an orphan that the log reaches": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.gone(s.snapshot(1, 25).Key)
		}, want: "epoch 1, 10 and 2 segments to 30; passed over, lost: false"},
		"an orphan that the log may reach": {make: func(s *sketch) { // what a segment says of its revision is a lower bound
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.gone(s.snapshot(1, 31).Key)
		}, want: "epoch 1, 10 and 2 segments to 30; passed over, lost: false, unless the log makes revision 31"},
		"an orphan that is older": {make: func(s *sketch) {
			s.gone(s.snapshot(1, 5).Key)
			s.snapshot(1, 10)
		}, want: "epoch 1, 10 and 0 segments to 10"},
		"an orphan behind the cut": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.gone(s.snapshot(1, 25).Key)
		}, cut: Cut{Time: second(20)}, want: "no stored snapshot or log reaches that point: 2026-03-10T12:00:20Z is after 2026-03-10T12:00:10Z (revision 10), the latest restorable time, and later writes cannot be restored; use that time instead"},
		"holes before and behind the snapshot": {make: func(s *sketch) {
			s.snapshot(1, 37)
			s.chain(1, 1, 1, 7)
			s.gone(chain.Key(1, 1, 2), chain.Key(1, 1, 6))
		}, want: "epoch 1, 37 and 2 segments to 50: segment 6 of chain 1 is missing"},
		"a hole right behind it, of two": {make: func(s *sketch) {
			s.snapshot(1, 30)
			s.chain(1, 1, 1, 7)
			s.gone(chain.Key(1, 1, 4), chain.Key(1, 1, 5))
		}, want: "epoch 1, 30 and 0 segments to 30: segment 4 of chain 1 is missing"},
		"a hole that the snapshot covers in part": {make: func(s *sketch) {
			s.snapshot(1, 33)
			s.chain(1, 1, 1, 7)
			s.gone(chain.Key(1, 1, 4))
		}, want: "epoch 1, 33 and 0 segments to 33: segment 4 of chain 1 is missing"},
		// An idle cluster had a new snapshot, and the restore refused, for ever.
		"damage before a snapshot, and nothing written since": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.spoil(1, 1, 2)
			later := time.Now().Add(time.Minute)
			s.stored(s.snapshotAt(1, 30, later), later)
		}, want: "epoch 1, 30 and 0 segments to 30"},
		"damage stored after a snapshot": {make: func(s *sketch) {
			s.snapshotAt(1, 20, time.Now().Add(-time.Minute))
			s.chain(1, 1, 11, 2)
			s.spoil(1, 1, 2)
		}, want: "epoch 1, 20 and 0 segments to 20: no such segment in the chain: reading log/0000000001/000001/0000000002.seg: damaged: its header: the format is \"quorate sdgment v1\", not \"quorate segment v1\""},
		"damage stored after a snapshot, whose taker's clock was ahead": {make: func(s *sketch) {
			s.snapshotAt(1, 20, time.Now().Add(time.Hour))
			s.chain(1, 1, 11, 2)
			s.spoil(1, 1, 2)
		}, want: "epoch 1, 20 and 0 segments to 20: no such segment in the chain: reading log/0000000001/000001/0000000002.seg: damaged: its header: the format is \"quorate sdgment v1\", not \"quorate segment v1\""},
		"damage before a chain that is whole": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.spoil(1, 1, 2)
			s.snapshot(1, 30)
			s.chain(1, 2, 31, 1)
			s.snapshot(1, 40)
		}, want: "epoch 1, 40 and 0 segments to 40"},
		"an index of an epoch that is over": {make: func(s *sketch) {
			s.snapshot(1, 10)
			s.chain(1, 1, 11, 2)
			s.snapshot(2, 5)
			s.chain(2, 1, 6, 3)
		}, cut: Cut{Index: 25, Epoch: 1}, want: "epoch 1, 10 and 2 segments to 30"},
		"nothing but data": {make: func(s *sketch) { s.gone(s.snapshot(1, 5).Key) },
			want: `cluster "c" has no usable snapshot: no stored snapshot or log reaches that point; `},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSketch(t)
			tt.make(s)
			if got := s.says(tt.cut); got != tt.want && !(strings.HasSuffix(tt.want, "; ") && strings.HasPrefix(got, tt.want)) {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}

// TestEndCut: what a person is told to type leads there and nowhere else.
func TestEndCut(t *testing.T) {
	t.Parallel()
	s := newSketch(t)
	s.snapshot(1, 10)
	s.chain(1, 1, 11, 2)
	typed := func(c Cut) string {
		plans, err := Survey(t.Context(), s.src, c)
		if err != nil {
			t.Fatal(err)
		}
		return plans[0].EndCut()
	}
	if got := typed(Cut{}); got != "index=30" {
		t.Errorf("of the newest epoch: %s", got)
	}
	s.snapshotAt(2, 5, second(100))
	got := typed(Cut{Time: second(30)})
	cut, err := ParseCut(got)
	if err != nil || got != "index=1/30" || s.says(cut) != "epoch 1, 10 and 2 segments to 30" {
		t.Errorf("of one that is over: %s, %v, %s", got, err, s.says(cut))
	}
}

// TestBehindAHole: what a charter promises, too, needs no segment before its
// snapshot; and it is told why the log behind one is not promised.
func TestBehindAHole(t *testing.T) {
	t.Parallel()
	s := newSketch(t)
	b := s.snapshot(1, 37)
	s.chain(1, 1, 1, 7)
	s.gone(chain.Key(1, 1, 2))
	end, why, err := Behind(t.Context(), s.src, b)
	if err != nil || why != "" || end.Index != 70 {
		t.Errorf("the log ends at %+v, %q: %v", end, why, err)
	}
	p, err := Fixed(t.Context(), s.src, b, end)
	if err != nil || p.Segments != 4 || p.From.Number != 3 {
		t.Errorf("the charter's plan is %+v, %v", p, err)
	}
	if p, err := p.Whole(t.Context(), s.src); err != nil || p.Broken != "" {
		t.Errorf("it is read as %+v, %v", p, err)
	}
	s.gone(chain.Key(1, 1, 4))
	if end, why, err := Behind(t.Context(), s.src, b); err != nil || why != "segment 4 of chain 1 is missing" || end != (cluster.LogEnd{}) {
		t.Errorf("the log ends at %+v, %q: %v", end, why, err)
	}
}

// TestBehindOfAnotherEtcd: a log that is whole is not given up because the etcd for it is
// not here: whoever waits for it loses nothing.
func TestBehindOfAnotherEtcd(t *testing.T) {
	t.Parallel()
	s := newSketch(t)
	s.etcd = "3.99.0"
	b := s.snapshot(1, 37)
	s.chain(1, 1, 1, 7)
	end, why, err := Behind(t.Context(), s.src, b)
	if err != nil || why != "" || end.Index != 70 {
		t.Errorf("nobody asks for etcds: the log ends at %+v, %q: %v", end, why, err)
	}
	s.src.Etcds = func(string) ([]string, error) { return nil, ErrOtherMinor }
	if end, _, err := Behind(t.Context(), s.src, b); !errors.Is(err, ErrOtherMinor) || end != (cluster.LogEnd{}) {
		t.Errorf("it is not here: the log ends at %+v: %v", end, err)
	}
	s.src.Etcds = func(string) ([]string, error) { return []string{"etcd"}, nil }
	if end, _, err := Behind(t.Context(), s.src, b); err != nil || end.Index != 70 {
		t.Errorf("it is here: the log ends at %+v: %v", end, err)
	}
	b.ClusterID = 8
	if end, why, err := Behind(t.Context(), s.src, b); err != nil || end != (cluster.LogEnd{}) || !strings.Contains(why, "it belongs to etcd cluster") {
		t.Errorf("the log of another cluster ends at %+v, %q: %v", end, why, err)
	}
}

// TestWhole: a plan ends before the first segment with a bad byte.
func TestWhole(t *testing.T) {
	t.Parallel()
	for bad, want := range map[uint64]uint64{4: 0, 5: 40, 7: 60} {
		s := newSketch(t)
		s.snapshot(1, 37)
		s.chain(1, 1, 1, 7)
		plans, err := Survey(t.Context(), s.src, Cut{})
		if err != nil {
			t.Fatal(err)
		}
		key := chain.Key(1, 1, bad)
		object, err := s.st.Read(t.Context(), key)
		if err == nil {
			object[len(object)-1] ^= 1
			err = s.st.Put(t.Context(), key, object)
		}
		if err != nil {
			t.Fatal(err)
		}
		p, err := plans[0].Whole(t.Context(), s.src)
		if err != nil || p.Broken == "" || p.Last.Index != want || p.Segments != int(bad)-4 || p.Bytes >= plans[0].Bytes || want == 0 && (p.From != cluster.LogEnd{}) {
			t.Errorf("segment %d: %+v, %v", bad, p, err)
		}
	}
}
