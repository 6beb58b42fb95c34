package storewatch

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/backups"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/recovery"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// rig is the Watcher of node a, with the components that it works with.
type rig struct {
	*Watcher
	book    *state.Remote
	backups *backups.Backups
}

func newRig(t *testing.T, st *store.Store) *rig {
	n, vault := node.New(node.Config{Name: "a", Cluster: "test", DataDir: t.TempDir()}), node.Vault{Store: st}
	book := state.NewRemote(n, vault.Store, n.Counters("errors", "").WithLabelValues())
	contents := NewContents(n, vault, book)
	bs := backups.New(n, backups.Parts{Vault: vault, Contents: contents})
	rc := recovery.New(n, recovery.Parts{Vault: vault, Ledger: book, Contents: contents, Backups: bs})
	return &rig{New(contents, Parts{Ledger: book, Backups: bs, Recovery: rc}), book, bs}
}

// Run runs the book and the Watcher.
func (r *rig) Run(ctx context.Context) {
	var both sync.WaitGroup
	both.Go(func() { r.book.Run(ctx) })
	r.Watcher.Run(ctx)
	both.Wait()
}

func (r *rig) start(t *testing.T) {
	done := make(chan struct{})
	go func() { r.Run(t.Context()); close(done) }()
	t.Cleanup(func() { <-done })
	synctest.Wait()
}

// seen returns the ledger as the next round would observe it.
func (r *rig) seen() plan.Ledger {
	o := r.Latest().Observation
	o.Ledger = r.book.Facts()
	o.Ledger.Backups, _ = r.Observe(o)
	return o.Ledger
}

// shows publishes an observation, and waits for what follows at once.
func (r *rig) shows(o plan.Observation) {
	r.Publish(&node.Snapshot{Observation: o, Report: cluster.Report{Keeper: node.Leads(o)}})
	r.Round()
	synctest.Wait()
}

func (r *rig) add(t *testing.T, key string) {
	t.Helper()
	if err := r.Store.Create(t.Context(), key, []byte("{}")); err != nil {
		t.Fatal(err)
	}
}

var old = cluster.Peer{Name: "old", Host: "old", PeerPort: 2380, State: cluster.Terminated}

func charter(e cluster.Epoch) cluster.Charter {
	return cluster.Charter{Cluster: "test", Epoch: e, Nonce: node.Nonce(), By: old.Name, Founders: []cluster.Founder{{Name: old.Name, PeerURL: old.PeerURL("http")}}}
}

// inEpoch returns a rig that is not running yet, on a store in that epoch.
func inEpoch(t *testing.T, epoch cluster.Epoch) *rig {
	t.Helper()
	st, err := store.Open(t.Context(), "mem://watch-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	r := newRig(t, st)
	for e := range epoch {
		if err := r.book.WriteCharter(t.Context(), charter(e+1)); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// Observations for which only plan.WatchesLog holds, only plan.SeeksBackup, and neither.
var (
	watching = plan.Observation{Self: plan.Self{Scheme: "http"}, View: cluster.Known(cluster.View{Authoritative: true, Peers: []cluster.Peer{old}}),
		Disk: cluster.Disk{State: cluster.DiskEmpty}, Now: time.Unix(1, 0), UnhealthySince: time.Unix(1, 0),
		Settings: plan.Settings{HasStore: true, AutoRecover: true, FoundingWait: time.Hour}}
	seeking = plan.Observation{Self: watching.Self, Disk: cluster.Disk{State: cluster.DiskData}}
	waiting = plan.Observation{Self: watching.Self}
	leading = plan.Observation{Disk: seeking.Disk, Etcd: cluster.Known(cluster.EtcdState{Healthy: true, Leader: 1, MemberID: 1})}
)

// slowSearch takes searchTime to find the same backup each time.
type slowSearch struct{ searches, downloads atomic.Int32 }

const searchTime = 10 * time.Second

func (s *slowSearch) Search(_ context.Context, _ cluster.Disk, _ string, _ bool, verified cluster.Backup) (plan.Backups, error) {
	if s.searches.Add(1); verified.Key == "" {
		s.downloads.Add(1)
	}
	time.Sleep(searchTime)
	return plan.Backups{Backup: cluster.Known(cluster.Backup{Key: "found", Epoch: 1})}, nil
}

func (*slowSearch) SearchAhead(context.Context, plan.Observation) {}

func (*slowSearch) DiscardUnneeded(plan.Observation) {}

// searching returns a rig that has just begun a search in epoch 1.
func searching(t *testing.T) (*rig, *slowSearch) {
	r, s := inEpoch(t, 1), &slowSearch{}
	r.Recovery = s
	r.add(t, chain.Key(1, 1, 1))
	r.start(t)
	r.shows(seeking)
	if s.searches.Load() != 1 {
		t.Fatal("the search did not begin at once")
	}
	return r, s
}

// TestEndedEpoch: the ledger is read during a search, and the result of a search in an epoch that
// has ended is dropped.
func TestEndedEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := searching(t)
		r.shows(waiting)
		before := plan.Observation{Ledger: r.book.Facts()}
		if _, err := ledger.Open(r.Store, "test").WriteCharter(t.Context(), charter(2)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if e := r.seen().Charter.Value().Epoch; e != 2 {
			t.Errorf("during the search the epoch is %d, want 2", e)
		}
		time.Sleep(searchTime)
		if l := r.seen(); !l.Backup.Unknown() {
			t.Errorf("epoch 2 has the result of epoch 1: %+v", l.Backups)
		}
		r.NoteBackup(cluster.Backup{Epoch: 2})
		if before.Ledger.Backups, _ = r.Observe(before); !before.Ledger.Backup.Unknown() || !r.seen().Backup.Known() {
			t.Errorf("an observation of epoch 1 has %+v, and one of epoch 2 has %+v", before.Ledger.Backups, r.seen().Backups)
		}
	})
}

// TestGrowthRepeatsTheSearch: growth during a search makes its result stale. The search is
// repeated when the log has settled, without another download of the snapshot.
func TestGrowthRepeatsTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := searching(t)
		for n := range uint64(60) {
			r.add(t, chain.Key(1, 1, n+2))
			time.Sleep(500 * time.Millisecond)
		}
		if l := r.seen(); !l.Backup.Known() || !l.Unread || !l.Grew.IsZero() || s.searches.Load() != 1 {
			t.Errorf("while the log grows: %+v after %d searches", l.Backups, s.searches.Load())
		}
		time.Sleep(searchTime + 3*time.Second)
		if l := r.seen(); !l.Backup.Known() || l.Unread || s.searches.Load() != 2 || s.downloads.Load() != 1 {
			t.Errorf("afterwards: %+v after %d searches and %d downloads", l.Backups, s.searches.Load(), s.downloads.Load())
		}
	})
}

// TestRefilledLog: the store is put back to an earlier state, and a search reads that. Segments that
// return afterwards make its result stale, although the tracker had seen them before.
func TestRefilledLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := searching(t)
		r.add(t, chain.Key(1, 1, 2))
		time.Sleep(3 * searchTime)
		if err := r.Store.Delete(t.Context(), chain.Key(1, 1, 2)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(verifyGap + searchTime)
		decided, searches := r.seen(), s.searches.Load()
		r.add(t, chain.Key(1, 1, 2))
		if now, err := r.RereadLog(t.Context(), 1, true); err != nil || decided.Unread || now == decided.Growths {
			t.Errorf("the last check misses the segment: %+v, %v", decided.Backups, err)
		}
		time.Sleep(2 * searchTime)
		if s.searches.Load() == searches {
			t.Error("the search is not repeated")
		}
	})
}

// TestLateSnapshot: a snapshot that arrives during a search or after it makes the result stale, once.
// No segment shows it if log shipping is off.
func TestLateSnapshot(t *testing.T) {
	for _, after := range []time.Duration{time.Second, 2 * searchTime} {
		synctest.Test(t, func(t *testing.T) {
			r, s := searching(t)
			time.Sleep(after)
			r.add(t, "backups/0000000001/20261201T000000Z-1-"+strings.Repeat("a", 16)+".json")
			time.Sleep(searchTime)
			decided := r.seen()
			if now, err := r.RereadLog(t.Context(), 1, true); err != nil || decided.Unread || now == decided.Growths {
				t.Errorf("after %s, the last check misses the snapshot: %+v, %v", after, decided.Backups, err)
			}
			time.Sleep(2 * searchTime)
			decided = r.seen()
			if now, err := r.RereadLog(t.Context(), 1, true); err != nil || decided.Unread || now != decided.Growths || s.searches.Load() != 2 {
				t.Errorf("after %d searches: %+v, %v", s.searches.Load(), decided.Backups, err)
			}
		})
	}
}

// TestUnchangedLog: the last check finds that the log has grown since the decision, whether or not
// the tracker has seen that already.
func TestUnchangedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inEpoch(t, 1)
		r.start(t)
		r.shows(watching)
		for n, pause := range []time.Duration{0, time.Second} {
			decided := r.seen()
			r.add(t, chain.Key(1, 1, uint64(n+1)))
			time.Sleep(pause)
			if now, err := r.RereadLog(t.Context(), 1, true); err != nil || now == decided.Growths {
				t.Errorf("%s after a new segment: %v", pause, err)
			}
			if l := r.seen(); l.Grew.IsZero() || !l.Unread {
				t.Errorf("the growth is not known: %+v", l.Backups)
			}
			if now, err := r.RereadLog(t.Context(), 1, true); err != nil || now != r.seen().Growths {
				t.Errorf("decided again: %v", err)
			}
		}
	})
}

// outrun is a node whose pull finds that another node has just copied the segments.
type outrun struct {
	*backups.Backups
	other *atomic.Pointer[func()]
}

func (o outrun) Pull(context.Context, cluster.LogEnd) (int, error) {
	if pull := o.other.Swap(nil); pull != nil {
		(*pull)()
	}
	return 0, nil
}

func TestAnotherNodePullsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, other := inEpoch(t, 1), new(atomic.Pointer[func()])
		r.Backups = outrun{r.backups, other}
		r.start(t)
		r.shows(watching)
		decided := r.seen()
		other.Store(new(func() { r.add(t, chain.Key(1, 1, 1)) }))
		if now, err := r.RereadLog(t.Context(), 1, true); err != nil || now == decided.Growths {
			t.Errorf("the new segment is not noticed; error %v", err)
		}
	})
}

// TestUnchangedEmptyStore: the store is listed once more before an empty first bootstrap.
func TestUnchangedEmptyStore(t *testing.T) {
	r := inEpoch(t, 0)
	left := "backups/0000000001/20261201T000000Z-1-" + strings.Repeat("a", 16) + ".json"
	r.add(t, left)
	if err := r.MayBeginEmpty(t.Context()); !errors.Is(err, node.ErrStale) || !r.seen().Backup.Known() {
		t.Errorf("beside a backup: %v, known %v", err, r.seen().Backup)
	}
	if err := errors.Join(r.Store.Delete(t.Context(), left), r.MayBeginEmpty(t.Context())); err != nil {
		t.Error(err)
	}
}

// TestNoBackupBeforeComparing: a leader's backup is unknown, so that it takes none, until it has
// compared the store with its memory. It compares at once.
func TestNoBackupBeforeComparing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inEpoch(t, 1)
		r.start(t)
		stored(t, r, 5)
		r.HearStored(cluster.Stored{Epoch: 1, Index: 20, Term: 1})
		o := leading
		o.Ledger = r.book.Facts()
		if o.Ledger.Backups, _ = r.Observe(o); !o.Ledger.Backup.Unknown() || r.Compared() {
			t.Errorf("before the comparison: %+v", o.Ledger.Backups)
		}
		r.shows(leading)
		if !r.seen().Backup.Known() || !r.Compared() || r.Lacks() == "" {
			t.Errorf("after it: %+v, and the store lacks %q", r.seen().Backups, r.Lacks())
		}
	})
}

// TestNoteBackup: a backup that has just been taken counts in its own epoch, never
// for an older one, and nobody has read it.
func TestNoteBackup(t *testing.T) {
	for _, test := range []struct {
		known, taken cluster.Backup
		want         uint64
		unread       bool
	}{
		{cluster.Backup{Epoch: 2, Index: 5}, cluster.Backup{Epoch: 2, Index: 7}, 7, true},
		{cluster.Backup{Epoch: 2, Index: 5}, cluster.Backup{Epoch: 2, Index: 4}, 5, false},
		{cluster.Backup{Epoch: 1, Index: 9}, cluster.Backup{Epoch: 2, Index: 7}, 7, true},
		{cluster.Backup{Epoch: 1, Index: 5}, cluster.Backup{Epoch: 1, Index: 7}, 5, false},
	} {
		r := inEpoch(t, 2)
		r.update(2, func(f *facts) { f.Backup = cluster.Known(test.known) })
		r.NoteBackup(test.taken)
		if f := r.seen(); f.Backup.Value().Index != test.want || f.Unread != test.unread {
			t.Errorf("%+v after %+v: %+v", test.taken, test.known, f)
		}
	}
}
