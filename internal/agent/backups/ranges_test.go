package backups

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// leadsFixture is a leader whose store has snapshots at revisions 1, 20 and 34, and log up to 64.
func leadsFixture(t *testing.T, dir string) *Backups {
	st, err := store.Open(t.Context(), "file://"+dir, "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	bs := bare(t, node.Config{Cluster: "test"}, Parts{Vault: node.Vault{Store: st}})
	bs.shows(true)
	return bs
}

// promised is the oldest revision in the report, or 0.
func (bs *Backups) promised() int64 {
	r := bs.Latest().Report
	if bs.reach.report(bs.Latest().Observation, &r); r.Restorable == nil {
		return 0
	}
	return r.Restorable.Ranges[0].FirstRevision
}

func TestRangesAreListedRarely(t *testing.T) {
	dir, _ := storefixture.Write(t, "3.6.0", true, nil)
	synctest.Test(t, func(t *testing.T) {
		bs := leadsFixture(t, dir)
		go bs.RunJobs(t.Context(), rangesJob(bs.reach))
		step := func(story string, d time.Duration, lists, shows bool) {
			before := bs.Store.Requests()
			time.Sleep(d)
			synctest.Wait()
			if listed := !maps.Equal(before, bs.Store.Requests()); listed != lists || (bs.promised() > 0) != shows {
				t.Errorf("%s: listed %t, and promises revision %d", story, listed, bs.promised())
			}
		}
		step("just elected", time.Second, false, false)
		step("settled", time.Minute, true, true)
		step("idle", 58*time.Minute, false, true)
		step("after an hour", 2*time.Minute, true, true)
		bs.reach.stale.Store(true)
		step("after pruning", time.Minute, true, true)
		bs.shows(false)
		step("a follower", 2*time.Hour, false, false)
		bs.shows(true)
		step("elected again", time.Second, false, false)
	})
}

func TestNothingIsPromisedWhileItIsDeleted(t *testing.T) {
	dir, _ := storefixture.Write(t, "3.6.0", true, nil)
	bs := leadsFixture(t, dir)
	list := func() int64 {
		if _, err := bs.reach.find(t.Context()); err != nil {
			t.Fatal(err)
		}
		return bs.promised()
	}
	whole, older := list(), func(b cluster.Backup) bool { return b.Revision < 34 }
	done := bs.reach.withdraw(t.Context(), older)
	if before, during := bs.promised(), list(); whole >= 20 || before < 34 || during != before {
		t.Errorf("promised revision %d, then %d before the deletion and %d during it", whole, before, during)
	}
	if done(); !bs.reach.stale.Load() || list() != whole {
		t.Errorf("promised revision %d after a deletion that failed", bs.promised())
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if bs.reach.withdraw(ended, older); bs.promised() != 0 {
		t.Errorf("promised revision %d without a listing", bs.promised())
	}
}

func TestGapIsJournalledOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tries atomic.Int32
		bs := bare(t, node.Config{}, Parts{Gap: func(context.Context, cluster.LogGap) error {
			if tries.Add(1) == 1 {
				return errors.New("the store is down")
			}
			return nil
		}})
		for range 2 {
			bs.gaps.journal(t.Context(), cluster.LogGap{Epoch: 1, Chain: 1, Segment: 7})
			time.Sleep(time.Hour)
		}
		if tries.Load() != 2 {
			t.Errorf("%d attempts", tries.Load())
		}
	})
}

// TestFoundDamageLeavesTheRanges: a follower has marked the oldest snapshot, and then the leader the next.
func TestFoundDamageLeavesTheRanges(t *testing.T) {
	dir, manifests := storefixture.Write(t, "3.6.0", true, nil)
	synctest.Test(t, func(t *testing.T) {
		bs := leadsFixture(t, dir)
		go bs.RunJobs(t.Context(), rangesJob(bs.reach))
		finds := func(bs *Backups, key string) {
			bs.Reread = func(ctx context.Context, _ int64) ([]string, error) {
				return []string{key}, bs.Archive(bs.Store, nil).MarkDamage(ctx, map[string]bool{key: true})
			}
			bs.reread(t.Context())
		}
		promises := func(least int64) {
			time.Sleep(time.Minute)
			if got := bs.promised(); got < least || got > least+9 {
				t.Errorf("the ranges begin at revision %d, want %d or a little later", got, least)
			}
		}
		promises(1)
		follower, s := leadsFixture(t, dir), *bs.Latest()
		finds(follower, manifests[0])
		s.Observation.Reports = make([]cluster.Report, 1)
		follower.reach.report(s.Observation, &s.Observation.Reports[0])
		bs.Publish(&s)
		promises(20)
		finds(bs, manifests[1])
		promises(34)
	})
}
