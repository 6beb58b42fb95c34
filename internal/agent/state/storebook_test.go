package state

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// remote is the book of node a on that store.
func remote(st *store.Store) *Remote {
	n := node.New(node.Config{Name: "a", Cluster: "test"})
	return NewRemote(n, st, n.Counters("errors", "").WithLabelValues())
}

// lateStore has read one object for a while before it says so, the first time.
type lateStore struct {
	ledger.Store
	key           string
	asked, answer chan struct{}
	was           atomic.Bool
}

func (s *lateStore) Read(ctx context.Context, key string) ([]byte, error) {
	raw, err := s.Store.Read(ctx, key)
	if key == s.key && !s.was.Swap(true) {
		s.asked <- struct{}{}
		<-s.answer
	}
	return raw, err
}

// overtaken has the store's answer about one object come only after this node has
// written the next charter.
func overtaken(t *testing.T, st *store.Store, key string, next cluster.Epoch) plan.Ledger {
	t.Helper()
	ctx := t.Context()
	b := remote(st)
	b.Publish(&node.Snapshot{Observation: plan.Observation{Disk: cluster.Disk{State: cluster.DiskEmpty}}})
	late := &lateStore{Store: st, key: key, asked: make(chan struct{}), answer: make(chan struct{})}
	b.ledger, b.probed = ledger.Open(late, "test"), true
	passed := make(chan struct{})
	go func() { b.pass(ctx); close(passed) }()
	select {
	case <-late.asked:
	case <-time.After(10 * time.Second):
		t.Fatalf("nobody has asked for %s", key)
	}
	if err := b.WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: next, Nonce: node.Nonce(), By: "a"}); err != nil {
		t.Error(err)
	}
	close(late.answer)
	<-passed
	f := b.Facts()
	if got := f.Charter.Value().Epoch; got != next {
		t.Errorf("charter %d, want %d", got, next)
	}
	return f
}

// TestOvertaken: what the store says late of the epoch before counts for nothing in
// the one that is in force by then. Taken for its own, a list of members that are
// all lost would have the epoch that has just been founded recovered from.
func TestOvertaken(t *testing.T) {
	open := func(t *testing.T) *store.Store {
		st, err := store.Open(t.Context(), "mem://overtaken-"+node.Nonce(), "test")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { st.Close() })
		return st
	}
	t.Run("charter.json", func(t *testing.T) {
		overtaken(t, open(t), "ledger/0000000001/charter.json", 1)
	})
	for _, object := range []string{"started/a.json", "ready.json", "checkpoint.json", "verdict/0000000001.json"} {
		t.Run(object, func(t *testing.T) {
			st, ctx := open(t), t.Context()
			l := ledger.Open(st, "test")
			_, first := l.WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: 1, Nonce: node.Nonce(), By: "b"})
			_, mark := l.MarkStarted(ctx, cluster.StartedMark{Epoch: 1, Name: "a", DiskID: "lost"})
			if err := errors.Join(first, mark,
				l.MarkReady(ctx, cluster.ReadyMark{Epoch: 1, By: "b"}),
				l.WriteCheckpoint(ctx, cluster.Checkpoint{Epoch: 1, Term: 1, Members: []cluster.Member{{ID: 1, Name: "b"}}}),
				l.WriteVerdict(ctx, cluster.Verdict{Epoch: 1, Lost: []string{"b"}})); err != nil {
				t.Fatal(err)
			}
			f := overtaken(t, st, "ledger/0000000001/"+object, 2)
			if f.Mark.Known() || f.Ready.Known() || f.Checkpoint.Known() || f.Verdict.Known() {
				t.Errorf("of epoch 2 is known, after the store told of epoch 1: %+v", f)
			}
		})
	}
}

// TestDecidedOnAnOldList: a next epoch is not begun if the store tells of other
// members, or of another verdict, than it was decided on.
func TestDecidedOnAnOldList(t *testing.T) {
	ctx := t.Context()
	st, err := store.Open(ctx, "mem://old-list-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	l := ledger.Open(st, "test")
	first, err := l.WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: 1, Nonce: node.Nonce(), By: "b"})
	if err != nil {
		t.Fatal(err)
	}
	list := cluster.Checkpoint{Epoch: 1, Term: 1, Members: []cluster.Member{{ID: 1, Name: "b"}}}
	if err := l.WriteCheckpoint(ctx, list); err != nil {
		t.Fatal(err)
	}
	b := remote(st)
	b.probed = true
	b.Publish(&node.Snapshot{Observation: plan.Observation{Disk: cluster.Disk{State: cluster.DiskData}}})
	b.pass(ctx)
	begins := func(what string, outdated bool) {
		t.Helper()
		p := plan.PermitOf(plan.Observation{Ledger: b.Facts()})
		now := p
		if now.Members, now.Authorization, err = b.RereadMembers(ctx, first.Epoch); err != nil || (p.Outdated(now) != "") != outdated {
			t.Errorf("%s: %q, %v", what, p.Outdated(now), err)
		}
	}
	list.Members = append(list.Members, cluster.Member{ID: 2, Name: "c"})
	if err := l.WriteCheckpoint(ctx, list); err != nil {
		t.Fatal(err)
	}
	begins("another member", true)
	if got := b.Facts().Checkpoint.Value().Members; len(got) != 2 {
		t.Errorf("the list is still %v", got)
	}
	list.Vetoers = []string{"b"}
	if err := l.WriteCheckpoint(ctx, list); err != nil {
		t.Fatal(err)
	}
	begins("another release", true)
	if err := l.WriteVerdict(ctx, cluster.Verdict{Epoch: 1, Lost: []string{"b"}, At: time.Now()}); err != nil {
		t.Fatal(err)
	}
	begins("a verdict", true)
	if err := b.WriteVerdict(ctx, cluster.Verdict{Epoch: 1, Lost: []string{"b"}, GiveUp: []string{}, At: time.Now()}); err != nil {
		t.Fatal(err)
	}
	begins("what the store tells, and a word of our own", false)
}

// TestOnWhatIsThere: a founder that marks its disk
// sees its charter there, or an older mark may have been deleted with it.
func TestOnWhatIsThere(t *testing.T) {
	ctx := t.Context()
	st, err := store.Open(ctx, "mem://there-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	b := remote(st)
	b.Publish(&node.Snapshot{})
	mark := cluster.StartedMark{Epoch: 1, Name: "a", DiskID: "d"}
	if err := b.MarkStarted(ctx, mark); !errors.Is(err, ledger.ErrNone) {
		t.Errorf("marked without a charter: %v", err)
	}
	if _, err := b.ledger.Started(ctx, 1, "a"); !errors.Is(err, ledger.ErrNone) {
		t.Errorf("the mark is there: %v", err)
	}
	first := cluster.Charter{Cluster: "test", Epoch: 1, Seed: cluster.Seed{Kind: cluster.SeedEmpty}, Nonce: "n", By: "a"}
	if err := errors.Join(b.WriteCharter(ctx, first), b.MarkStarted(ctx, mark)); err != nil {
		t.Error(err)
	}
}

// TestLaterCharter: an older charter, or the one in force once more, changes nothing
// of what is known.
func TestLaterCharter(t *testing.T) {
	list := cluster.Known(cluster.Checkpoint{Epoch: 2, Members: []cluster.Member{{ID: 1, Name: "b"}}})
	for epoch, stays := range map[cluster.Epoch]bool{1: true, 2: true, 3: false} {
		b := remote(nil)
		b.cached = plan.Ledger{Charter: cluster.Known(cluster.Charter{Epoch: 2}), Checkpoint: list}
		b.setCharter(cluster.Charter{Epoch: epoch})
		f := b.Facts()
		if got := f.Charter.Value().Epoch; got != max(epoch, 2) || f.Checkpoint.Known() != stays {
			t.Errorf("charter %d after 2: %d is in force, and the list is %+v", epoch, got, f.Checkpoint)
		}
	}
}

// TestLateList: a list that an earlier keeper's late write has brought back is
// found by the keeper, without any change of the members.
func TestLateList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, st, l := settledKeeper(t)
		ctx := t.Context()
		list := func(term uint64, names ...string) cluster.Checkpoint {
			c := cluster.Checkpoint{Epoch: 1, Term: term}
			for i, n := range names {
				c.Members = append(c.Members, cluster.Member{ID: cluster.MemberID(i + 1), Name: n})
			}
			return c
		}
		const object = "ledger/0000000001/checkpoint.json"
		if err := l.WriteCheckpoint(ctx, list(1, "a", "b")); err != nil {
			t.Fatal(err)
		}
		old, err := st.Read(ctx, object)
		if err != nil {
			t.Fatal(err)
		}
		if err := b.WriteCheckpoint(ctx, list(2, "a", "c"), list(1, "a", "b")); err != nil {
			t.Fatal(err)
		}
		if err := st.Put(ctx, object, old); err != nil { // it had looked before, and was held up
			t.Fatal(err)
		}
		time.Sleep(2*calmPace + listSoon)
		if got := b.Facts().Checkpoint.Value().Members; len(got) != 2 || got[1].Name != "b" {
			t.Errorf("to the keeper the list is still %v, and the store holds another", got)
		}
	})
}

// settledKeeper reads its store until the test ends, and will not look at its list
// again for a while.
func settledKeeper(t *testing.T) (*Remote, *store.Store, *ledger.Ledger) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	st, err := store.Open(ctx, "mem://settled-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	l := ledger.Open(st, "test")
	if _, err := l.WriteCharter(ctx, cluster.Charter{Cluster: "test", Epoch: 1, Nonce: node.Nonce(), By: "b"}); err != nil {
		t.Fatal(err)
	}
	if err := l.MarkReady(ctx, cluster.ReadyMark{Epoch: 1, By: "b"}); err != nil {
		t.Fatal(err)
	}
	b := remote(st)
	b.Publish(&node.Snapshot{
		Observation: plan.Observation{Disk: cluster.Disk{State: cluster.DiskData, Stamp: &cluster.Stamp{Epoch: 1}}, Etcd: cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1, MemberID: 1})},
		Report:      cluster.Report{Keeper: true},
	})
	done := make(chan struct{})
	go func() { b.Run(ctx); close(done) }()
	t.Cleanup(func() {
		stop()
		<-done
		st.Close()
	})
	time.Sleep(30 * time.Minute)                               // long settled
	for due := time.Duration(0); due <= 2*calmPace+listSoon; { // what is due anyway is far away
		time.Sleep(calmPace)
		b.mu.Lock()
		due = time.Until(b.listDue)
		b.mu.Unlock()
	}
	return b, st, l
}

// TestLostCharter: the keeper notices that the ledger has lost its charter, by itself
// within the hour, and soon when somebody knows of none.
func TestLostCharter(t *testing.T) {
	for within, hears := range map[time.Duration]bool{wholeEvery + 2*calmPace: false, time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			b, st, _ := settledKeeper(t)
			if err := st.Delete(t.Context(), "ledger/0000000001/charter.json"); err != nil {
				t.Fatal(err)
			}
			if hears {
				b.Hear(cluster.Report{Name: "newcomer"})
			}
			time.Sleep(within)
			if f := b.Facts(); !f.Charter.Absent() {
				t.Errorf("after %s, heard of it %v: charter %+v", within, hears, f.Charter)
			}
		})
	}
}
