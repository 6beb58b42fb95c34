package ship

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// TestStoreFails: the age grows and is right, nothing is held in memory but two
// batches, and all is stored when the store is back.
func TestStoreFails(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.store.refuse = errStore
		began := time.Now()
		for range 300 {
			w.put(100, 1000)
			w.pass(100 * time.Millisecond)
		}
		for _, m := range w.nodes {
			want := time.Since(began)
			if got := m.Unshipped(time.Now()); got > want || got < want-time.Second {
				t.Errorf("%s says %s after %s", m.name, got, want)
			}
			if m.batch.bytes > maxBatch+2*2000 || m.sent != nil && len(m.sent.object) > maxBatch {
				t.Errorf("%s holds %d bytes", m.name, m.batch.bytes)
			}
			if m.Report().Unable == "" && m.Report().Shipping {
				t.Errorf("%s does not say that it cannot ship", m.name)
			}
			if r := m.Report(); r.Shipping && (r.Failing.Before(began) || time.Since(r.Failing) < unableAfter) {
				t.Errorf("%s says that the store fails since %s, and that began at %s", m.name, r.Failing, began)
			}
		}
		w.store.refuse = nil
		w.pass(retryMax + 20*time.Second)
		w.wantStored(1)
		for _, m := range w.nodes {
			if r := m.Report(); r.Shipping && !r.Failing.IsZero() {
				t.Errorf("%s says that the store fails, since %s", m.name, r.Failing)
			}
		}
	})
}

// TestPurgedMeanwhile: while the store is away etcd goes on cutting its log into files
// and purging them; those that are held make up for that.
func TestPurgedMeanwhile(t *testing.T) {
	smallFiles(t)
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 10)
		w.pass(time.Second)
		w.store.refuse = errStore
		w.outgrows()
		w.store.refuse = nil
		w.pass(retryMax + 20*time.Second)
		w.put(1, 10)
		w.pass(time.Second)
		w.wantStored(1)
	})
}

// TestLongSnapshot: while the snapshot that a chain is to begin on is being taken, etcd
// cuts its log and purges it; the chain goes on from the snapshot's begin all the same.
func TestLongSnapshot(t *testing.T) {
	smallFiles(t)
	inWorld(t, 3, func(w *world) {
		w.put(1, 10)
		w.pass(5 * time.Second)
		for taken := range 2 { // the first of all, and one after damage
			began := cluster.Backup{Epoch: w.epoch, Index: w.last, Term: 1, Revision: w.rev}
			w.outgrows()
			began.Key, began.At = fmt.Sprintf("backups/%d.json", taken), time.Now()
			w.must(w.store.Put(context.Background(), began.Key, []byte(began.Key)))
			w.backup = &began
			w.pass(20 * time.Second)
			w.wantStored(taken + 1)
			w.nodes[0].Restart("a proof failed", 0)
			w.nodes[1].Restart("a proof failed", 0)
			w.pass(5 * time.Second)
		}
	})
}

// smallFiles has etcd cut its log into files of 1 MiB.
func smallFiles(t *testing.T) {
	size := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = 1 << 20
	t.Cleanup(func() { wal.SegmentSizeBytes = size })
}

// outgrows writes ten such files, of which etcd purges all but the last two.
func (w *world) outgrows() {
	w.t.Helper()
	for range 10 {
		w.put(110, 10_000)
		w.pass(5 * time.Second)
		for _, m := range w.nodes {
			m.purge(2)
		}
	}
}

// purge removes the files of the log but the last few, as etcd does.
func (m *member) purge(left int) {
	m.w.t.Helper()
	files, err := filepath.Glob(filepath.Join(m.walDir(), "*.wal"))
	m.w.must(err)
	for _, f := range files[:max(0, len(files)-left)] {
		m.w.must(os.Remove(f))
	}
}

// TestRestartWithoutStore: while the store is away an agent that has just begun does
// not know the epoch, and nobody says that all is stored.
func TestRestartWithoutStore(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 10)
		w.pass(time.Second)
		w.wantStored(1)
		w.store.refuse = errStore
		w.put(1, 10)
		for _, m := range w.nodes {
			m.end()
		}
		w.epoch = 0
		for _, m := range w.nodes {
			m.start()
		}
		w.pass(30 * time.Second)
		for epoch := range 2 { // and for a while the charter is known, and the log's end is not
			w.epoch = cluster.Epoch(epoch)
			w.pass(10 * time.Second)
			for _, m := range w.nodes {
				if age := m.Unshipped(time.Now()); age < 39*time.Second {
					t.Errorf("in epoch %d %s says that %s is all", epoch, m.name, age)
				}
			}
		}
		w.store.refuse = nil
		w.pass(retryMax + 20*time.Second)
		w.wantStored(1)
	})
}

// TestAgeOutlivesTheAgent: what waits for a store that is away is as old after a restart
// as before, and dated so when it is stored at last.
func TestAgeOutlivesTheAgent(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 10)
		w.pass(time.Second)
		w.store.refuse = errStore
		began := time.Now()
		for range 600 { // more than are kept one by one
			w.put(1, 10)
			w.pass(time.Second)
		}
		for _, m := range w.nodes {
			m.end()
		}
		w.pass(20 * time.Second)
		for _, m := range w.nodes {
			m.start()
		}
		w.pass(2 * time.Second)
		for _, m := range w.nodes {
			if age, want := m.Unshipped(time.Now()), time.Since(began); age > want || age < want-2*time.Second {
				t.Errorf("%s says that what waits is %s old, not %s", m.name, age, want)
			}
		}
		w.store.refuse = nil
		w.pass(retryMax + 20*time.Second)
		w.wantStored(1)
		r := chain.Reader{Objects: w.store, Codec: w.codec, Cluster: "test"}
		if h, _, err := r.Header(context.Background(), w.epoch, 1, 2); err != nil || h.From.Before(began.Add(-time.Second)) || h.From.After(began.Add(3*time.Second)) {
			t.Errorf("the first that waited since %s is dated %s, %v", began, h.From, err)
		}
		if all := w.sightings(); len(all) < 600 {
			t.Errorf("the log has %d sightings of the 600 writes of the outage", len(all))
		}
		for range 30 {
			w.put(1, 10)
			w.pass(time.Second / 2)
		}
		for _, m := range w.nodes {
			if _, err := os.Stat(m.kept()); !os.IsNotExist(err) {
				t.Errorf("%s still remembers: %v", m.name, err)
			}
		}
	})
}

// TestSlowStore: batches grow, and the log keeps up.
func TestSlowStore(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.store.slow = 2 * time.Second
		for range 100 {
			w.put(100, 1000)
			w.pass(250 * time.Millisecond)
		}
		w.pass(20 * time.Second)
		w.wantStored(1)
		all, err := chain.List(context.Background(), w.store, 1)
		if err != nil || all[0].Len() > 30 {
			t.Errorf("%d segments of 10 MB in 25 s at 2 s each, %v", all[0].Len(), err)
		}
	})
}

// TestLongListing: after a restart of all, the end of a log of many pages is found
// however long they take.
func TestLongListing(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(10, 100)
		w.pass(time.Second)
		w.wantStored(1)
		w.store.listing = 2 * taskLimit
		for _, m := range w.nodes {
			m.end()
		}
		for _, m := range w.nodes {
			m.start()
		}
		w.put(10, 100)
		w.pass(2*taskLimit + 10*time.Second)
		w.wantStored(1)
	})
}

// TestTimesRise: a segment is not dated before the one that it continues, by a writer
// whose clock was a little ahead. Where that was wrong the log must tell.
func TestTimesRise(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.put(1, 10)
		w.pass(time.Second)
		wrong := time.Now().Add(time.Hour).UTC()
		w.nodes[0].position.end.At = wrong
		w.put(1, 10)
		w.pass(time.Second)
		if at := w.nodes[0].Report().End.At; time.Since(at) > 2*time.Second || time.Since(at) < 0 {
			t.Errorf("after a segment of %s, it is dated %s", wrong, at)
		}
		ahead := time.Now().Add(clocksDiffer).UTC()
		w.nodes[0].position.end.At = ahead
		for _, want := range []time.Duration{0, 3 * time.Minute} { // then our own clock is past it
			w.pass(want)
			w.put(1, 10)
			w.pass(time.Second)
			if at := w.nodes[0].Report().End.At; at.Before(ahead) || want == 0 && !at.Equal(ahead) || want > 0 && time.Since(at) > 2*time.Second {
				t.Errorf("%s after a segment of %s, it is dated %s", want, ahead, at)
			}
		}
		w.wantStored(1)
	})
}

// TestLies: a write that was done and reported failed is found, not repeated.
func TestLies(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.full()
		w.pass(5 * time.Second)
		w.store.lie = errStore
		for range 10 {
			w.put(2, 10)
			w.pass(2 * time.Second)
		}
		w.pass(20 * time.Second)
		w.wantStored(1)
	})
}
