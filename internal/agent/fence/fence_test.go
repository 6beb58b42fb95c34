package fence

import (
	"context"
	"errors"
	"sync"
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

var first = cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "first", By: "a"}
var second = cluster.Charter{Cluster: "test", Epoch: 2, Nonce: "second", By: "d", Lineage: "first"}

// path is one node's way to the store.
type path struct {
	*store.Store
	fails, hangs atomic.Bool
	reads        atomic.Int64
}

func (p *path) reach() error {
	if p.hangs.Load() {
		time.Sleep(10 * time.Second) // even if the store returns meanwhile
		return errors.New("no answer")
	}
	if p.fails.Load() {
		return errors.New("refused")
	}
	return nil
}

func (p *path) Read(ctx context.Context, key string) ([]byte, error) {
	p.reads.Add(1)
	if err := p.reach(); err != nil {
		return nil, err
	}
	return p.Store.Read(ctx, key)
}

func (p *path) Create(ctx context.Context, key string, data []byte) error {
	if err := p.reach(); err != nil {
		return err
	}
	return p.Store.Create(ctx, key, data)
}

// machine is a Fence with a stand-in for the agent's loop, its book and its etcd.
type machine struct {
	*Fence
	path            *path
	member          bool
	holdsLoss       bool
	quorum, stopped atomic.Bool
	revision        atomic.Int64
	end             func()

	bookMu  sync.Mutex
	charter cluster.Charter
}

func (m *machine) Facts() plan.Ledger {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	members := []cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{"http://a:2380"}}}
	return plan.Ledger{Charter: cluster.Known(m.charter), Checkpoint: cluster.Known(cluster.Checkpoint{Members: members, Vetoers: []string{"a"}, Site: "ca:1"})}
}

func (m *machine) ReadSoon() {
	if c, err := ledger.Open(m.path.Store, "test").Charter(context.Background(), 0); err == nil {
		m.bookMu.Lock()
		defer m.bookMu.Unlock()
		m.charter = c
	}
}

func (m *machine) RereadVerdict() {}

func (m *machine) Stop(context.Context) error {
	m.stopped.Store(true)
	return nil
}

func (m *machine) round() plan.Observation {
	o := plan.Observation{Now: time.Now(), Self: plan.Self{Name: m.Name, Scheme: "http"}, Ledger: m.Facts(), Disk: cluster.Disk{State: cluster.DiskEmpty},
		Settings: plan.Settings{Cluster: "test", HasStore: true, AutoRecover: true, FoundingWait: 30 * time.Second},
		View:     cluster.Known(cluster.View{Authoritative: true, Site: "ca:1"})}
	var proc Etcd
	if m.member {
		o.Disk = cluster.Disk{State: cluster.DiskData, MemberID: 1, Index: 9, Stamp: &cluster.Stamp{Cluster: "test", Epoch: 1, Charter: first}}
		o.Etcd = cluster.Known(cluster.EtcdState{Healthy: m.quorum.Load(), Revision: m.revision.Load()})
		o.Process.Running, proc = true, m
	}
	f := m.Observe(o)
	o.Fence, o.Successor, o.ToldOver = f.Claims, f.Successor, f.ToldOver
	o.Fence.HoldsLoss = m.holdsLoss
	m.Publish(&node.Snapshot{Observation: o})
	m.Watch(o, proc)
	return o
}

type world struct {
	t     *testing.T
	store *store.Store
	dirs  map[string]string
}

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		st, err := store.Open(t.Context(), "mem://fence-"+node.Nonce(), "test")
		must(t, err)
		t.Cleanup(func() { st.Close() })
		w := &world{t, st, map[string]string{}}
		w.write(first)
		test(t, w)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) write(c cluster.Charter) {
	_, err := ledger.Open(w.store, "test").WriteCharter(w.t.Context(), c)
	must(w.t, err)
}

// start runs the only member if the name is a, and otherwise an empty node that takes it for gone.
// The loop has one round: whatever follows must not depend on it.
func (w *world) start(name string) *machine {
	if w.dirs[name] == "" {
		w.dirs[name] = w.t.TempDir()
	}
	m := &machine{path: &path{Store: w.store}, member: name == "a", holdsLoss: name == "loser", charter: first}
	m.quorum.Store(true)
	m.Fence = New(node.New(node.Config{Cluster: "test", Name: name, DataDir: w.dirs[name]}),
		Parts{Store: ledger.Open(m.path, "test"), Book: m, Reader: m, ConfirmQuorum: func(context.Context) bool { return m.quorum.Load() }})
	m.round()
	ctx, cancel := context.WithCancel(context.Background())
	m.Go(ctx, m.Run)
	m.end = func() { cancel(); m.Work.Wait() }
	w.t.Cleanup(m.end)
	synctest.Wait()
	return m
}

func (m *machine) mayStart() bool {
	return m.round().Fence.Unanswered([]string{"a"}, plan.ClaimSilence)
}

func TestMemberVetoes(t *testing.T) {
	for name, quorum := range map[string]bool{"with quorum": true, "during an election": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := w.start("a")
				a.quorum.Store(quorum)
				time.Sleep(time.Millisecond) // it has just polled
				d := w.start("d")
				time.Sleep(plan.ClaimSilence - time.Second)
				if v := d.round().Fence.Veto; v.By != "a" || v.Quorum != quorum {
					t.Fatalf("the veto is %+v", v)
				}
				a.end()
				d.end()
				d = w.start("d")
				if time.Sleep(time.Hour); d.round().Fence.Veto.By != "a" || d.mayStart() {
					t.Error("a restart has undone the veto")
				}
			})
		})
	}
}

func TestNodeWithLostWritesPostsNoClaim(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		m := w.start("loser")
		time.Sleep(2 * plan.ClaimSilence)
		if newest := m.round().Fence.Newest; !newest.Absent() {
			t.Errorf("the newest entry is %+v, want none", newest.Value())
		}
	})
}

// A member answers only the newest entry, so a claim that another entry follows must count for nothing.
func TestLossEntryEndsAClaim(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		d := w.start("d")
		time.Sleep(plan.ClaimSilence - time.Second)
		_, err := ledger.Open(w.store, "test").AppendClaim(t.Context(), cluster.ClaimEntry{Epoch: 1, Number: 2, Kind: cluster.ClaimLoss, By: "e", Nonce: "loss"})
		must(t, err)
		time.Sleep(plan.ClaimSilence - time.Second)
		if d.mayStart() {
			t.Error("the silence before the loss entry still counts")
		}
		time.Sleep(plan.ClaimSilence)
		if !d.mayStart() {
			t.Error("no new claim has stayed unanswered")
		}
	})
}

func TestSilenceNeedsTheStore(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		d, e := w.start("d"), w.start("e")
		if time.Sleep(plan.ClaimSilence - time.Second); d.mayStart() {
			t.Error("the claim is too young")
		}
		d.path.fails.Store(true)
		time.Sleep(time.Minute)
		if d.path.fails.Store(false); !e.mayStart() || e.round().Fence.Newest.Value().Number != 1 {
			t.Errorf("e does not share the first claim: %+v", e.round().Fence)
		}
		if time.Sleep(plan.ClaimSilence - time.Second); d.mayStart() {
			t.Error("the outage counts as silence")
		}
		if time.Sleep(2 * plan.ClaimSilence); !d.mayStart() {
			t.Errorf("the claim never matures: %+v", d.round().Fence)
		}
	})
}

// TestVetoBeatsAPausedClaimant: the decision is made, the member returns, and only then is it carried out.
func TestVetoBeatsAPausedClaimant(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		d := w.start("d")
		time.Sleep(time.Minute)
		decided := plan.PermitOf(d.round())
		a := w.start("a")
		if err := d.Start(t.Context(), decided, second); !errors.Is(err, node.ErrStale) {
			t.Errorf("starting: %v", err)
		}
		if time.Sleep(time.Minute); a.stopped.Load() {
			t.Error("the member was superseded")
		}
	})
}

func TestVetoAfterTheStoreLostClaims(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start("a")
		d := w.start("d")
		time.Sleep(time.Minute)
		d.end()
		for _, n := range []string{"1", "2"} {
			must(t, w.store.Delete(t.Context(), "ledger/0000000001/claims/000000000"+n+".json"))
		}
		time.Sleep(recheckPoll + plan.ClaimPoll)
		e := w.start("e")
		if time.Sleep(plan.ClaimSilence); e.round().Fence.Veto.By != "a" {
			t.Errorf("no veto: %+v", e.round().Fence)
		}
	})
}

func TestSupersededMemberStops(t *testing.T) {
	const limit = 3*time.Second - plan.StopGrace
	startOnly := func(w *world) { // its author dies before it writes the bootstrap record
		_, err := ledger.Open(w.store, "test").AppendClaim(w.t.Context(), cluster.ClaimEntry{Epoch: 1, Number: 1, Kind: cluster.ClaimStart, Nonce: "s", Charter: &second})
		must(w.t, err)
	}
	outage := func(fault func(*path) *atomic.Bool) func(*world, *machine) {
		return func(w *world, a *machine) {
			fault(a.path).Store(true)
			time.Sleep(20*time.Second + time.Millisecond)
			w.write(second)
			if a.stopped.Load() {
				w.t.Error("a store outage has stopped etcd")
			}
			fault(a.path).Store(false)
		}
	}
	tell := func(a *machine) { a.Hear(cluster.Report{Name: "d", Charter: &second}, "") }
	for name, supersede := range map[string]func(*world, *machine){
		"an idle member":        func(w *world, _ *machine) { startOnly(w) },
		"after a failing store": outage(func(p *path) *atomic.Bool { return &p.fails }),
		"after a hanging store": outage(func(p *path) *atomic.Bool { return &p.hangs }),
		"a busy member, by an earlier release": func(w *world, a *machine) {
			a.revision.Add(1)
			a.round()
			time.Sleep(5 * time.Second)
			w.write(second)
		},
		"told without the store":     func(_ *world, a *machine) { a.path.fails.Store(true); tell(a) },
		"told while the store hangs": func(_ *world, a *machine) { a.path.hangs.Store(true); tell(a) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				a := w.start("a")
				time.Sleep(10*time.Minute + time.Millisecond)
				supersede(w, a)
				if time.Sleep(limit); !a.stopped.Load() {
					t.Fatal("etcd still runs")
				}
				if o := a.round(); o.ToldOver != "d" || o.Successor.Epoch != 2 {
					t.Errorf("the planner is told %q, %+v", o.ToldOver, o.Successor)
				}
				a.end()
				if restarted := New(a.Node, a.Parts); restarted.told.believedSuccessor().Epoch != 2 {
					t.Error("a restart would forget the later epoch")
				}
			})
		})
	}
}

func TestReaderCompletesAStart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		d := w.start("d")
		time.Sleep(time.Minute)
		decided := plan.PermitOf(d.round())
		d.end()
		must(t, d.Start(t.Context(), decided, second))
		e := w.start("e")
		if c, err := ledger.Open(w.store, "test").Charter(t.Context(), 0); err != nil || c.Nonce != second.Nonce || e.Facts().Charter.Value().Epoch != 2 {
			t.Errorf("the ledger has %+v, %v", c, err)
		}
	})
}

// TestDrillDoesNotStopTheOriginal: an agent on a copy of the store reports an epoch that ours lacks.
func TestDrillDoesNotStopTheOriginal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a")
		for range 10 {
			a.Hear(cluster.Report{Name: "drill", Charter: &second}, "")
			time.Sleep(time.Second)
		}
		a.path.fails.Store(true)
		a.Hear(cluster.Report{Name: "drill", Charter: &second}, "")
		if time.Sleep(time.Minute); a.stopped.Load() || a.round().ToldOver != "" {
			t.Error("the drill has stopped etcd")
		}
	})
}

func TestAsk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, d := w.start("a"), w.start("d")
		time.Sleep(time.Minute)
		named := cluster.ClaimEntry{Epoch: 1} // the operator names a as lost
		if veto, err := d.Ask(t.Context(), named); err != nil || veto == nil || !veto.Quorum {
			t.Errorf("beside a quorum: %+v, %v", veto, err)
		}
		a.quorum.Store(false)
		if veto, err := d.Ask(t.Context(), named); err != nil || veto != nil {
			t.Errorf("beside a member without quorum: %+v, %v", veto, err)
		}
		d.path.fails.Store(true)
		time.Sleep(plan.ClaimPoll)
		if _, err := d.Ask(t.Context(), named); err == nil {
			t.Error("a failing store passes for silence")
		}
	})
}

// TestIdleCost prices three idle members at S3's $0.40 for a million reads, over 31 days.
func TestIdleCost(t *testing.T) {
	const others = 60 // an hour, by the book and the watch on the store: see TestIdleStore
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a")
		time.Sleep(10 * time.Minute)
		reads, before := a.path.reads.Load(), w.store.Requests()
		time.Sleep(time.Hour)
		reads = a.path.reads.Load() - reads
		for op, n := range w.store.Requests() {
			if op != "read" && n != before[op] {
				t.Errorf("%d %s requests", n-before[op], op)
			}
		}
		dollars := float64(reads+others) * 3 * 24 * 31 * 0.40 / 1e6
		if t.Logf("%d reads an hour: $%.2f a month", reads, dollars); dollars > 2 || reads < int64(time.Hour/plan.ClaimPoll) {
			t.Error("want a read every two seconds, for at most $2")
		}
	})
}
