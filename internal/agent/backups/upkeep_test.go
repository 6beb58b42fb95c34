package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/agedstore"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

const (
	oneDay    = 24 * time.Hour
	storeLook = 2 * time.Second // the pause of upkeep's job
)

// guardedBucket asks before each deletion.
type guardedBucket struct {
	*agedstore.Bucket
	beforeDelete func(key string) error
	beforeRead   func(key string) error // may be nil
	deletions    atomic.Int64
}

func (b *guardedBucket) Delete(ctx context.Context, key string) error {
	if err := b.beforeDelete(key); err != nil {
		return err
	}
	b.deletions.Add(1)
	return b.Bucket.Delete(ctx, key)
}

// Write fails after ctx has ended, as a real store's does.
func (b *guardedBucket) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return b.Bucket.Write(ctx, key, data, onlyIfAbsent)
}

// tenDays is a leader whose store has ten days of hourly segments, and a snapshot every six hours.
// Revisions and indexes count the hours. The first snapshot is named.
type tenDays struct {
	*Backups
	t      *testing.T
	bucket *guardedBucket
	taken  []cluster.Backup
	*upkeepRunners
}

// upkeepRunners run the upkeep of each store, one poll at a time.
type upkeepRunners struct{ ofStore, ofCopy *node.Runner }

func (bs *Backups) newUpkeepRunners() *upkeepRunners {
	return &upkeepRunners{bs.NewRunner(bs.storeUpkeep.Job()), bs.NewRunner(bs.copyUpkeep.Job())}
}

// leads publishes that this node is the leader and the only member, and hears those agents.
func (bs *Backups) leads(others ...cluster.Report) {
	s := &node.Snapshot{Report: cluster.Report{Keeper: true}}
	o := &s.Observation
	o.Ledger.Lock, o.Reports, o.Self.PeerURL = cluster.Absent[cluster.Lock](), others, "http://a:2380"
	o.Members = cluster.Known([]cluster.Member{{ID: 1, Name: "a", PeerURLs: []string{o.Self.PeerURL}}})
	bs.Publish(s)
}

// withNoise is a member whose snapshot does not compress to less than so many bytes.
type withNoise struct {
	atRevision
	bytes int
}

func (m withNoise) Snapshot(context.Context) (io.ReadCloser, error) {
	db := make([]byte, 32<<10)
	rand.NewChaCha8([32]byte{}).Read(db[:m.bytes])
	sum := sha256.Sum256(db)
	return io.NopCloser(bytes.NewReader(append(db, sum[:]...))), nil
}

// withTenDays has snapshots so large that the window keeps one a day.
func withTenDays(t *testing.T, test func(*testing.T, tenDays)) { withTenDaysOf(t, 24<<10, test) }

func withTenDaysOf(t *testing.T, snapshotBytes int, test func(*testing.T, tenDays)) {
	synctest.Test(t, func(t *testing.T) {
		r := tenDays{t: t, bucket: &guardedBucket{Bucket: agedstore.New(), beforeDelete: func(string) error { return nil }}}
		first, err1 := objectstore.Open(r.bucket, "mem://first", "rig")
		second, err2 := objectstore.Open(agedstore.New(), "mem://second", "rig")
		codec := chain.NewCodec(nil)
		r.ok(errors.Join(err1, err2))
		var end cluster.LogEnd
		for hour := uint64(1); hour <= 241; hour++ {
			time.Sleep(time.Hour)
			s := chain.Segment{Header: chain.Header{Cluster: "rig", Epoch: 1, Chain: 1, Number: hour, Previous: end.SHA256, Etcd: "3.7.3", From: time.Now(), To: time.Now()},
				Entries: []*raftpb.Entry{{Term: new(uint64(1)), Index: &hour, Type: raftpb.EntryNormal.Enum(), Data: []byte("x")}}}
			meta := backup.Meta{Cluster: "rig", Epoch: 1, By: "a", Now: time.Now()}
			if hour == 1 {
				s.Base, meta.Name = "b", "first"
			} else {
				s.Times = chain.Sightings{{Index: hour - 1, At: end.At, Until: time.Now()}}
			}
			object, next, err := codec.Encode(s)
			r.ok(errors.Join(err, first.Create(t.Context(), s.Key(), object)))
			if end = next; hour%6 == 1 {
				b, err := new(backup.Live).Take(t.Context(), withNoise{atRevision(hour), snapshotBytes}, first, meta)
				r.ok(err)
				r.taken = append(r.taken, b)
			}
		}
		r.Backups = bare(t, node.Config{Cluster: "rig", DataDir: t.TempDir()}, Parts{Vault: node.Vault{Store: first}, Copy: second, Deltas: true, ProveEvery: 6 * time.Hour})
		r.upkeepRunners = r.newUpkeepRunners()
		r.SetRetention(plan.Retention{Last: 2, Window: 7 * oneDay})
		r.leads(lateShipper())
		r.ok(r.copier.copyOnce(t.Context(), true))
		r.storeUpkeep.Want()
		test(t, r)
	})
}

func (r tenDays) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// pass runs both jobs for a time.
func (r tenDays) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(storeLook) {
		r.ofStore.Poll(r.t.Context())
		r.ofCopy.Poll(r.t.Context())
	}
}

// holds checks the snapshots' revisions, and the log.
func (r tenDays) holds(st *store.Store, want string) {
	r.t.Helper()
	all, _, err := backup.List(r.t.Context(), st)
	chains, unlisted := chain.List(r.t.Context(), st, 0)
	r.ok(errors.Join(err, unlisted))
	got := fmt.Sprintf("| %d segments from %d", chains[0].Len(), chains[0].First())
	for _, b := range all {
		got = fmt.Sprint(b.Revision, " ", got)
	}
	if got != want {
		r.t.Errorf("%s holds %s, want %s", st, got, want)
	}
}

// packsEndAt checks the last segment of each pack.
func (r tenDays) packsEndAt(st *store.Store, want ...uint64) {
	r.t.Helper()
	chains, err := chain.List(r.t.Context(), st, 0)
	r.ok(err)
	var got []uint64
	for _, p := range chains[0].Packs() {
		got = append(got, p.Last)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("the packs in %s end at %v, want %v", st, got, want)
	}
}

func (r tenDays) shows(want string) {
	r.t.Helper()
	if got := noticesOf(r.Node); len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
		r.t.Errorf("status shows %q, want %q", got, want)
	}
}

const (
	wholeWindow = "1 67 91 115 139 163 187 211 235 241 | 174 segments from 68"
	oneDayLess  = "1 91 115 139 163 187 211 235 241 | 150 segments from 92"
	noWindow    = "1 235 241 | 6 segments from 236"
)

func TestUpkeepPrunesAndPacks(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		r.leads()
		r.pass(time.Minute)
		r.shows("")
		for _, st := range []*store.Store{r.Store, r.Copy} {
			r.holds(st, wholeWindow)
			r.packsEndAt(st, 225)
			stored := archive.New(st, "rig", nil, nil)
			for back := range uint64(7 * 24) {
				at := r.taken[40].At.Add(-time.Duration(back)*time.Hour - time.Second)
				c, err := stored.Choose(t.Context(), archive.Target{Cut: replay.Cut{Time: at}}, archive.List)
				if err = errors.Join(err, c.Refusal()); err != nil || c.Plan.End() != 240-back {
					t.Fatalf("%d hours ago: index %d, %v", back, c.Plan.End(), err)
				}
			}
		}
	})
}

// A lost object costs the time up to the next snapshot, and pruning does not make that a day.
func TestWindowResumesAfterALoss(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		r.ok(errors.Join(r.Store.Delete(t.Context(), chain.Key(1, 1, 118)), r.Copy.Delete(t.Context(), chain.Key(1, 1, 142))))
		r.pass(time.Minute)
		r.holds(r.Store, "1 67 91 115 121 139 163 187 211 235 241 | 173 segments from 68")
		r.holds(r.Copy, "1 67 91 115 121 139 145 163 187 211 235 241 | 173 segments from 68")
	})
}

func TestPackingWaitsForALaggingStore(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		r.leads(cluster.Report{Log: &cluster.LogReport{Shipping: true, Copy: cluster.Lag{Behind: time.Minute}}})
		r.pass(time.Hour)
		r.holds(r.Store, wholeWindow)
		r.packsEndAt(r.Store)
		r.pass(plan.PackPatience)
		r.packsEndAt(r.Store, 225)
		r.holds(r.Copy, wholeWindow)
		r.packsEndAt(r.Copy)
	})
}

func TestLockedObjectsStopNothing(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		r.bucket.beforeDelete = func(key string) error {
			if strings.HasSuffix(key, r.taken[1].Key) || strings.HasSuffix(key, chain.Key(1, 1, 3)) {
				return errors.New("legal hold")
			}
			return nil
		}
		r.pass(time.Minute)
		r.holds(r.Store, "1 7 67 91 115 139 163 187 211 235 241 | 175 segments from 3")
		if jobs := r.FailingJobs(); len(jobs) != 1 || !strings.Contains(jobs[0].Error, "legal hold") {
			t.Errorf("failing: %v", jobs)
		}
		r.bucket.beforeDelete = func(string) error { return nil }
		r.pass(plan.PruneAgain)
		r.holds(r.Store, wholeWindow)
		if r.shows(""); len(r.FailingJobs()) > 0 {
			t.Errorf("still failing: %v", r.FailingJobs())
		}
	})
}

func TestUpkeepEndsWithLeadership(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		var deletions atomic.Int64
		r.bucket.beforeDelete = func(string) error {
			deletions.Add(1)
			r.Publish(&node.Snapshot{})
			time.Sleep(3 * time.Second)
			return nil
		}
		if r.pass(time.Minute); deletions.Load() != 1 {
			t.Errorf("%d deletions", deletions.Load())
		}
	})
}

func TestNamedSnapshot(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		refuses := func(name, want string) {
			t.Helper()
			if _, err := r.Backup(t.Context(), control.BackupRequest{Keep: name}); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", name, err, want)
			}
		}
		r.SetRetention(plan.Retention{Last: 2})
		r.pass(time.Minute)
		r.holds(r.Copy, noWindow)
		for name, want := range map[string]string{"first": "already named", "42": "must be a letter", "7d": "must be a letter", "a/b": "want up to", "Yesterday": "reads as a time"} {
			refuses(name, want)
		}
		stored := archive.New(r.Store, "rig", nil, nil)
		named := archive.Target{Cut: replay.Cut{Name: "first"}}
		if c, err := stored.Choose(t.Context(), named, archive.Headers); errors.Join(err, c.Refusal()) != nil || c.Plan.End() != 1 {
			t.Errorf("plan %+v, %v", c, err)
		}
		if _, err := r.Release(t.Context(), "other"); !strings.Contains(fmt.Sprint(err), "the names are first") {
			t.Error(err)
		}
		_, err := r.Release(t.Context(), "first")
		r.ok(err)
		if _, err := stored.Choose(t.Context(), named, archive.Headers); !errors.Is(err, replay.ErrNothing) {
			t.Errorf("after the release: %v", err)
		}
		r.storeUpkeep.Want()
		r.pass(time.Minute)
		r.holds(r.Store, strings.TrimPrefix(noWindow, "1 "))
		r.holds(r.Copy, strings.TrimPrefix(noWindow, "1 "))
		r.shows("")
	})
}
