package storewatch

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// storedLog writes, packs and prunes a real log of epoch 1. Each segment holds one entry.
type storedLog struct {
	t   *testing.T
	st  *store.Store
	end cluster.LogEnd
}

// newStoredLog begins after the snapshot of keeping, so segment n ends at index 5+n.
func newStoredLog(t *testing.T, st *store.Store) *storedLog {
	return &storedLog{t, st, cluster.LogEnd{Epoch: 1, Chain: 1, Index: 5, SHA256: "base"}}
}

func (l *storedLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *storedLog) ship(segments int) {
	codec := chain.NewCodec(nil)
	for range segments {
		h := chain.Header{Cluster: "test", Epoch: 1, Chain: l.end.Chain, Number: l.end.Number + 1, Previous: l.end.SHA256,
			By: "a", Etcd: "3.7.3", From: time.Now(), To: time.Now()}
		if h.Number == 1 {
			h.Base = "backups/base.json"
		}
		entry := &raftpb.Entry{Index: new(l.end.Index + 1), Term: new(uint64(1))}
		object, end, err := codec.Encode(chain.Segment{Header: h, Entries: []*raftpb.Entry{entry}})
		l.must(errors.Join(err, l.st.Create(l.t.Context(), h.Key(), object)))
		l.end = end
	}
}

func (l *storedLog) newChain() { l.end.Chain, l.end.Number = l.end.Chain+1, 0 }

func (l *storedLog) newest() chain.Chain {
	chains, err := chain.List(l.t.Context(), l.st, 1)
	l.must(err)
	return chains[len(chains)-1]
}

// pack packs the newest chain's segments below a number.
func (l *storedLog) pack(before uint64) {
	l.t.Helper()
	packed := 0
	l.must(chain.Pack(l.t.Context(), l.st, l.newest(), before, l.t.TempDir(), func(n int) { packed += n }))
	if packed == 0 {
		l.t.Fatalf("nothing before segment %d was packed", before)
	}
}

// delete deletes the newest chain's segments and packs within those numbers.
func (l *storedLog) delete(from, to uint64) {
	_, err := chain.Drop(l.t.Context(), l.st, l.newest().Between(from, to))
	l.must(err)
}

// TestLookAfterUpkeep: when the clock steps ahead, packing and retention reach segments that the
// leader has not checked yet. That is no loss, and it hides none. The leader last saw segment 2.
func TestLookAfterUpkeep(t *testing.T) {
	for name, row := range map[string]struct {
		then func(*rig, *storedLog)
		lost string // "": nothing
	}{
		"packed": {then: func(_ *rig, l *storedLog) {
			l.ship(200)
			l.pack(80)
			l.pack(180)
		}},
		"a new chain is packed": {then: func(_ *rig, l *storedLog) {
			l.newChain()
			l.ship(100)
			l.pack(80)
		}},
		"packed, and a later segment is lost": {lost: chain.Key(1, 1, 90), then: func(_ *rig, l *storedLog) {
			l.ship(100)
			l.pack(80)
			l.delete(90, 90)
		}},
		"the first pack is lost": {lost: chain.Key(1, 1, 79), then: func(_ *rig, l *storedLog) {
			l.ship(100)
			l.pack(80)
			l.delete(1, 79)
		}},
		"a later pack is lost, although a snapshot holds its data": {lost: chain.Key(1, 1, 80), then: func(r *rig, l *storedLog) {
			l.ship(200)
			l.pack(80)
			l.pack(180)
			l.delete(80, 179)
			stored(l.t, r, 5+190)
		}},
		"packed, and rolled back": {lost: chain.Key(1, 1, 96), then: func(_ *rig, l *storedLog) {
			l.ship(100)
			l.pack(80)
			l.delete(96, 102)
		}},
		"a pack has expired": {then: func(r *rig, l *storedLog) {
			l.ship(100)
			l.pack(80)
			stored(l.t, r, 5+79)
			l.delete(1, 79)
		}},
		"the beginning of a new chain has expired": {then: func(r *rig, l *storedLog) {
			l.newChain()
			l.ship(100)
			stored(l.t, r, 5+2+50)
			l.delete(1, 50)
		}},
		"one segment more is gone than has expired": {lost: chain.Key(1, 1, 51), then: func(r *rig, l *storedLog) {
			l.ship(100)
			stored(l.t, r, 5+50)
			l.delete(1, 51)
		}},
		"expired, and a later segment is lost": {lost: chain.Key(1, 1, 90), then: func(r *rig, l *storedLog) {
			l.ship(100)
			stored(l.t, r, 5+50)
			l.delete(1, 50)
			l.delete(90, 90)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, st := keeping(t)
				time.Sleep(time.Minute)
				l := newStoredLog(t, st)
				l.ship(2)
				keeps(r, l.end)
				time.Sleep(9*time.Minute + time.Second/2)
				row.then(r, l)
				keeps(r, l.end)
				time.Sleep(10 * time.Minute)
				if why := lacking(r); (why == "") != (row.lost == "") || !strings.Contains(why, row.lost) {
					t.Errorf("the leader reports %q, want the loss of %q", why, row.lost)
				}
			})
		})
	}
}

// TestGrowthIsSeenAfterUpkeep: a node was paused or cut off, and the segments after the last one that
// it saw are packed or pruned by now. The log must not look still, or the node would replace a live cluster.
func TestGrowthIsSeenAfterUpkeep(t *testing.T) {
	upkeeps := map[string]func(*storedLog){
		"packed":                func(l *storedLog) { l.ship(100); l.pack(80) },
		"pruned":                func(l *storedLog) { l.ship(100); l.delete(1, 80) },
		"a new chain is packed": func(l *storedLog) { l.newChain(); l.ship(100); l.pack(80) },
	}
	checks := map[string]func(*testing.T, *rig) error{
		"the next check": func(t *testing.T, r *rig) error {
			time.Sleep(time.Minute)
			return r.log.check(t.Context(), 1)
		},
		"the last check before a recovery": func(t *testing.T, r *rig) error {
			_, err := r.RereadLog(t.Context(), 1, false)
			return err
		},
	}
	for what, upkeep := range upkeeps {
		for when, check := range checks {
			t.Run(what+", "+when, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := inEpoch(t, 1)
					l := newStoredLog(t, r.Store)
					l.ship(2)
					r.shows(seeking)
					l.must(r.log.check(t.Context(), 1))
					upkeep(l)
					l.must(check(t, r))
					if seen, end := r.seen(), r.log.end(t.Context(), 1); seen.Still != 0 || seen.Growths == 0 || end.Before(l.end) {
						t.Errorf("still for %s after %d growths, at segment %d of chain %d", seen.Still, seen.Growths, end.Number, end.Chain)
					}
				})
			})
		}
	}
}
