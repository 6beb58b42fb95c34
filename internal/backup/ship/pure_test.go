package ship

import (
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// TestRevisionIsABound: an index and a revision of one answer are not of one
// moment, and what a segment claims is never too much.
func TestRevisionIsABound(t *testing.T) {
	var m marks
	now := time.Unix(0, 0)
	for i, poll := range []struct {
		index    uint64
		revision int64
		want     int64
	}{{10, 8, 0}, {12, 11, 8}, {12, 11, 11}, {13, 13, 11}, {13, 13, 13}} {
		m.note(poll.index, poll.revision, now.Add(time.Duration(i)*time.Second))
		if got := m.revisionAt(poll.index); got != poll.want {
			t.Errorf("poll %d: %d, want %d", i, got, poll.want)
		}
	}
}

func TestMarksNeverUnderstate(t *testing.T) {
	var m marks
	start := time.Unix(0, 0)
	at := map[uint64]time.Time{}
	for i := uint64(1); i <= 3*maxMarks; i++ {
		at[i] = start.Add(time.Duration(i) * time.Second)
		m.note(i, int64(i), at[i])
	}
	if len(m.list) > maxMarks {
		t.Errorf("%d marks", len(m.list))
	}
	now := at[3*maxMarks]
	for safe := uint64(0); safe < 3*maxMarks; safe += 97 {
		m.settle(safe)
		if got, want := m.unshipped(now), now.Sub(at[safe+1]); got < want {
			t.Errorf("with %d stored: %s, want %s at least", safe, got, want)
		}
	}
	if m.settle(3 * maxMarks); m.unshipped(now) != 0 {
		t.Errorf("all is stored, and %s is told", m.unshipped(now))
	}
}

func TestOrder(t *testing.T) {
	for name, row := range map[string]struct {
		nodes []node
		age   time.Duration
		want  string // who ships
	}{
		"the first follower":              {[]node{{name: "a", leader: true}, {name: "c"}, {name: "b"}}, 0, "b"},
		"a leader alone":                  {[]node{{name: "a", leader: true}}, 0, "a"},
		"the second, after a while":       {[]node{{name: "a", leader: true}, {name: "b"}, {name: "c"}}, patience, "bc"},
		"the leader, after more":          {[]node{{name: "a", leader: true}, {name: "b"}, {name: "c"}}, patience + morePatience, "abc"},
		"not who cannot":                  {[]node{{name: "a", leader: true}, {name: "b", unable: true}, {name: "c"}}, 0, "c"},
		"the leader before who cannot":    {[]node{{name: "a", leader: true}, {name: "b", unable: true}}, 0, "a"},
		"the first, when nobody can":      {[]node{{name: "a", leader: true, unable: true}, {name: "b", unable: true}}, 0, "b"},
		"nobody, where there is no voter": {nil, time.Hour, ""},
	} {
		got := ""
		for _, name := range []string{"a", "b", "c"} {
			if turn(name, row.nodes, row.age) {
				got += name
			}
		}
		if got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

// TestBlind: a member that refuses to say how it is may commit anything, if nobody ships.
func TestBlind(t *testing.T) {
	var m marks
	start := time.Unix(1000, 0)
	m.note(5, 5, start)
	m.settle(5)
	for _, step := range []struct {
		yes      bool
		at, want time.Duration
	}{{true, 10, 0}, {true, 15, 5}, {false, 20, 0}, {true, 30, 0}, {true, 31, 1}} {
		now := start.Add(step.at * time.Second)
		m.blind(step.yes, now)
		if got := m.unshipped(now); got != step.want*time.Second {
			t.Errorf("after %d s: %s, want %d s", step.at, got, step.want)
		}
	}
}

func TestNodesOf(t *testing.T) {
	good := cluster.Report{Name: "a", Log: &cluster.LogReport{End: cluster.LogEnd{Epoch: 3}}, Etcd: cluster.EtcdState{Healthy: true, MemberID: 1, Leader: 2}, Charter: &cluster.Charter{Epoch: 3}}
	for name, row := range map[string]struct {
		change func(*cluster.Report)
		want   int
	}{
		"a voter":               {func(*cluster.Report) {}, 1},
		"a learner":             {func(r *cluster.Report) { r.Etcd.Learner = true }, 0},
		"one that is not well":  {func(r *cluster.Report) { r.Etcd.Healthy = false }, 0},
		"one that ships not":    {func(r *cluster.Report) { r.Log = nil }, 0},
		"its data is elsewhere": {func(r *cluster.Report) { r.Log = &cluster.LogReport{} }, 0},
		"of another epoch":      {func(r *cluster.Report) { r.Charter = &cluster.Charter{Epoch: 2} }, 0},
		"ships to the copy":     {func(r *cluster.Report) { r.Charter = nil }, 1},
		"of none":               {func(r *cluster.Report) { r.Charter, r.Log = nil, &cluster.LogReport{} }, 0},
	} {
		r := good
		if row.change(&r); len(nodesOf(3, []cluster.Report{r})) != row.want {
			t.Errorf("%s: want %d", name, row.want)
		}
	}
}

// TestFits: not every segment that is there instead of ours is built upon.
func TestFits(t *testing.T) {
	before := cluster.LogEnd{Epoch: 1, Chain: 1, Number: 4, Index: 10, Term: 1, SHA256: "aa"}
	begin := cluster.LogEnd{Epoch: 1, Chain: 1, Index: 10, Term: 1, SHA256: "aa"}
	good := chain.Header{Epoch: 1, Chain: 1, Number: 5, First: 11, FirstTerm: 1, Previous: "aa", ClusterID: 7}
	for name, row := range map[string]struct {
		before cluster.LogEnd
		change func(*chain.Header)
		want   bool
	}{
		"another's, of the same log":      {before, func(*chain.Header) {}, true},
		"of another etcd cluster":         {before, func(h *chain.Header) { h.ClusterID = 8 }, false},
		"after another segment":           {before, func(h *chain.Header) { h.Previous = "bb" }, false},
		"a first one on another snapshot": {begin, func(h *chain.Header) { h.Number, h.Previous, h.First = 1, "bb", 5 }, true},
		"a first one of another cluster":  {begin, func(h *chain.Header) { h.Number, h.ClusterID = 1, 8 }, false},
	} {
		h := good
		row.change(&h)
		if err := fits(row.before, h, sending{etcd: 7}); (err == nil) != row.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestTooMuch: what a restore may have to replay is bounded, and counts from the newest
// full snapshot on.
func TestTooMuch(t *testing.T) {
	end := func(number uint64) cluster.LogEnd { return cluster.LogEnd{Number: number} }
	for name, row := range map[string]struct {
		grown growth
		end   uint64
		want  bool
	}{
		"nothing":                    {growth{}, 0, false},
		"as many segments as may be": {growth{number: 7}, 7 + fullAfterSegments, false},
		"one more":                   {growth{number: 7}, 8 + fullAfterSegments, true},
		"as many bytes as may be":    {growth{bytes: fullAfterBytes}, 1, false},
		"one more byte":              {growth{bytes: fullAfterBytes + 1}, 1, true},
		"a chain that began anew":    {growth{number: fullAfterSegments}, 1, false},
	} {
		if got := row.grown.tooMuch(end(row.end)); got != row.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	g := growth{key: "a", number: 7, bytes: fullAfterBytes + 1}
	if g.full("a", end(9)); !g.tooMuch(end(9)) {
		t.Error("the snapshot of before has ended it")
	}
	if g.full("b", end(9+fullAfterSegments)); g.tooMuch(end(9 + fullAfterSegments)) {
		t.Error("a new snapshot has not ended it")
	}
}

func TestBatchDue(t *testing.T) {
	now := time.Unix(1000, 0)
	put := func(size int) *raftpb.Entry {
		e := request(t, &etcdserverpb.InternalRaftRequest{ID: 1, Put: &etcdserverpb.PutRequest{Key: []byte("k"), Value: make([]byte, size)}})
		e.Index = proto.Uint64(7)
		return e
	}
	election := &raftpb.Entry{Index: proto.Uint64(7)}
	read := request(t, &etcdserverpb.InternalRaftRequest{Range: &etcdserverpb.RangeRequest{}})
	for name, row := range map[string]struct {
		entry *raftpb.Entry
		age   time.Duration
		want  bool
	}{
		"nothing":                 {nil, 0, false},
		"a write":                 {put(1), flushAfter - 1, false},
		"a write of before":       {put(1), flushAfter, true},
		"a big write":             {put(flushBytes), 0, true},
		"what changes nothing":    {read, time.Minute, false},
		"and has waited for long": {read, harmlessAfter, true},
		"an election alone":       {election, harmlessAfter, false},
	} {
		var b batch
		if row.entry != nil {
			b.add([]*raftpb.Entry{row.entry}, func(uint64) time.Time { return now })
		}
		if got := b.due(now.Add(row.age)); got != row.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
