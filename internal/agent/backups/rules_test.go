package backups

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/agedstore"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// rulesBucket counts the writes of the rules, and can refuse them.
type rulesBucket struct {
	*agedstore.Bucket
	writes          int
	full, immutable bool
}

func (b *rulesBucket) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	if strings.Contains(key, "retention/rules/") {
		b.writes++
	}
	switch _, exists := b.Stored()[key]; {
	case b.full:
		return errors.New("HTTP 507 InsufficientStorage")
	case b.immutable && exists:
		return fs.ErrPermission
	}
	return b.Bucket.Write(ctx, key, data, onlyIfAbsent)
}

func (b *rulesBucket) Delete(ctx context.Context, key string) error {
	if b.immutable {
		return fs.ErrPermission
	}
	return b.Bucket.Delete(ctx, key)
}

// recording is a leader with two stores and a window of a week.
type recording struct {
	tenDays
	first *rulesBucket
}

func withRecording(t *testing.T, test func(*testing.T, recording)) {
	synctest.Test(t, func(t *testing.T) {
		r := recording{tenDays{t: t}, &rulesBucket{Bucket: agedstore.New()}}
		first, err1 := objectstore.Open(r.first, "mem://first", "rig")
		second, err2 := objectstore.Open(agedstore.New(), "mem://second", "rig")
		r.ok(errors.Join(err1, err2))
		r.Backups = bare(t, node.Config{Cluster: "rig"}, Parts{Vault: node.Vault{Store: first}, Copy: second})
		r.upkeepRunners = r.newUpkeepRunners()
		r.leads()
		r.snapshot(1)
		r.keeps(7, storeLook)
		test(t, r)
	})
}

func (r recording) snapshot(revision uint64) cluster.Backup {
	b, err := new(backup.Live).Take(r.t.Context(), atRevision(revision), r.Store, backup.Meta{Cluster: "rig", Epoch: 1, By: "a", Now: time.Now()})
	r.ok(err)
	r.Note(b)
	return b
}

func (r recording) keeps(days, passing time.Duration) {
	r.SetRetention(plan.Retention{Last: 2, Window: days * oneDay})
	r.pass(passing)
}

func (r recording) read(st *store.Store) (*retention.Recorded, error) {
	return retention.RulesPlace{Store: st, Cluster: "rig"}.Read(r.t.Context())
}

func (r recording) says(st *store.Store, days time.Duration) {
	r.t.Helper()
	if got, err := r.read(st); got == nil || got.Policy.Window != days*oneDay {
		r.t.Errorf("%s has the record %+v (%v), want %d days", st, got, err, days)
	}
}

func TestRulesAreRecordedOnlyWhenTheyChange(t *testing.T) {
	withRecording(t, func(t *testing.T, r recording) {
		r.says(r.Store, 7)
		r.says(r.Copy, 7)
		writes, tested := r.first.writes, r.snapshot(2)
		r.pass(2 * time.Hour)
		r.Publish(&node.Snapshot{})
		r.keeps(1, time.Minute) // as a follower
		r.leads()
		r.keeps(7, time.Minute)
		if r.first.writes != writes {
			t.Errorf("%d writes of the same rules", r.first.writes-writes)
		}
		r.HearProven(tested.Key)
		r.keeps(30, storeLook)
		r.says(r.Store, 30)
		r.says(r.Copy, 30)
		if got, _ := r.read(r.Copy); got.Tested != tested.Key {
			t.Errorf("the second store names %q as restore-tested", got.Tested)
		}
		if left, err := r.Store.List(t.Context(), "retention/rules/"); len(left) != 2 {
			t.Errorf("want one record and its marker: %v, %v", left, err)
		}
	})
}

func TestRecordedRulesAreTheAgreedOnes(t *testing.T) {
	withRecording(t, func(t *testing.T, r recording) {
		other := cluster.Report{Name: "b", PeerURL: "http://b:2380", Limits: plan.OwnLimits(plan.Observation{}, plan.Retention{Last: 1, Window: 30 * oneDay})}
		s := *r.Latest()
		s.Observation.Reports = []cluster.Report{other}
		s.Observation.Members = cluster.Known(append(s.Observation.Members.Value(), cluster.Member{ID: 2, Name: "b", PeerURLs: []string{other.PeerURL}}))
		s.Observation.Ledger.Lock = cluster.Known(cluster.Lock{Expires: time.Now().Add(time.Hour)}) // paused
		r.Publish(&s)
		r.pass(storeLook)
		r.says(r.Store, 30)
	})
}

func TestRulesInAStoreThatForbidsOverwrites(t *testing.T) {
	withRecording(t, func(t *testing.T, r recording) {
		r.first.immutable = true
		r.keeps(30, storeLook)
		r.says(r.Store, 30)
		r.shows("")
	})
}

func TestRulesInAFullStore(t *testing.T) {
	for _, lasts := range []time.Duration{time.Minute, oneDay} {
		withRecording(t, func(t *testing.T, r recording) {
			r.first.full = true
			r.keeps(2, storeLook)
			r.says(r.Store, 7) // it keeps more than the agents do
			r.keeps(30, lasts)
			if got, err := r.read(r.Store); err == nil {
				t.Errorf("a record that keeps too little still counts: %+v", got)
			}
			if most := 10 + int(lasts/plan.PruneAgain); r.first.writes > most || len(r.storeUpkeep.Shortenings()) > 0 || len(r.FailingJobs()) > 0 {
				t.Errorf("%d writes in %s; shortened: %v; failing: %v", r.first.writes, lasts, r.storeUpkeep.Shortenings(), r.FailingJobs())
			}
			r.shows("")
			r.says(r.Copy, 30)
			r.first.full = false
			r.pass(min(2*lasts, plan.PruneAgain+time.Minute))
			r.says(r.Store, 30)
		})
	}
}

func TestSnapshotRepairsTheRules(t *testing.T) {
	withRecording(t, func(t *testing.T, r recording) {
		r.ok(r.Store.Put(t.Context(), "retention/rules/0000000001.json", []byte("damaged")))
		r.snapshot(2)
		r.pass(storeLook)
		r.says(r.Store, 7)
	})
}
