package backups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/backups/upkeep"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	diskSize = 1 << 30
	hopeless = 100 << 20 // far more than the window holds
	never    = 1000 * oneDay
)

// crowded is tenDays after its first pruning, in a store whose space is scarce.
type crowded struct {
	tenDays
	isBucket bool
	late     time.Duration // by which the store counts a deletion
	lacks    int64         // bytes, if nothing had been deleted
	line     int64         // the free space that backups need
	reserved int64
	day      int64 // the size of a day's log and snapshot

	mu        sync.Mutex
	sizes     []sizeAt
	journal   []string
	noJournal bool
}

type sizeAt struct {
	at   time.Time
	size int64
}

func withCrowded(t *testing.T, isBucket bool, test func(*testing.T, *crowded)) {
	withCrowdedOf(t, 24<<10, isBucket, test)
}

func withCrowdedOf(t *testing.T, snapshotBytes int, isBucket bool, test func(*testing.T, *crowded)) {
	withTenDaysOf(t, snapshotBytes, func(t *testing.T, r tenDays) {
		c := &crowded{tenDays: r, isBucket: isBucket}
		r.Note(r.taken[40])
		r.storeUpkeep.Shortened = func(_ context.Context, s cluster.Shortening) error {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.noJournal {
				return errors.New("HTTP 507")
			}
			c.journal = append(c.journal, s.String())
			return nil
		}
		r.pass(time.Minute)
		chains, err := chain.List(t.Context(), r.Store, 0)
		r.ok(err)
		snapshot := r.taken[40].StoredSize
		c.day, c.line = snapshot+chains[0].Size()*24/int64(chains[0].Len()), snapshot+diskSize/40
		c.measure()
		if !isBucket {
			r.storeUpkeep.Room = func(context.Context) (reserve.Room, bool) {
				return reserve.Room{Total: diskSize, Free: c.line - c.lack(c.late), Reserved: c.reserved}, true
			}
		}
		test(t, c)
		r.Work.Wait()
	})
}

// forgetUpkeep gives the stores a new upkeep, which knows only what its file holds.
func (c *crowded) forgetUpkeep() {
	was := c.storeUpkeep
	c.storeUpkeep, c.copyUpkeep = upkeep.New(c.Node, was.Sources)
	c.storeUpkeep.Room = was.Room
	*c.upkeepRunners = *c.newUpkeepRunners()
}

// reelect has the upkeep of the second store begin a new leadership.
func (r tenDays) reelect() {
	was := r.Latest()
	r.Publish(&node.Snapshot{})
	r.ofCopy.Poll(r.t.Context())
	r.Publish(was)
}

// measure notes the size of the backups.
func (c *crowded) measure() {
	var size int64
	for _, prefix := range []string{"backups/", chain.Prefix} {
		all, err := c.Store.List(c.t.Context(), prefix)
		c.ok(err)
		for _, o := range all {
			if !strings.HasSuffix(o.Key, ".json") {
				size += o.Size
			}
		}
	}
	c.sizes = append(c.sizes, sizeAt{time.Now(), size})
}

// lack returns what the store lacks, without the deletions of the last late.
func (c *crowded) lack(late time.Duration) int64 {
	counted := c.sizes[0].size
	for _, s := range c.sizes {
		if time.Since(s.at) >= late {
			counted = s.size
		}
	}
	return c.lacks + counted - c.sizes[0].size
}

// lateShipper is behind in both stores, so nothing is packed. With one segment an hour, a pack would hold days.
func lateShipper() cluster.Report {
	late, end := cluster.Lag{Behind: time.Minute}, cluster.LogEnd{Epoch: 1, Chain: 1, Number: uint64(time.Now().Unix())}
	return cluster.Report{Name: "b", Log: &cluster.LogReport{Shipping: true, End: end, Store: late, Copy: late}}
}

// tick is one look of the leader. A bucket refuses the log while it counts a lack.
func (c *crowded) tick() {
	shipper := lateShipper()
	if c.isBucket && c.lack(c.late) > 0 || !c.isBucket && c.lack(c.late) > c.line {
		shipper.Log.End.Number, shipper.Log.Failing, shipper.Log.UnableKind.FullStore = 1, time.Now(), c.Store.String()
	}
	c.leads(shipper)
	deletions := c.bucket.deletions.Load()
	if c.ofStore.Poll(c.t.Context()); c.bucket.deletions.Load() != deletions {
		c.measure()
	}
	time.Sleep(10 * time.Second)
}

func (c *crowded) lacksFor(bytes int64, d time.Duration) {
	c.lacks = bytes
	for end := time.Now().Add(d); time.Now().Before(end); {
		c.tick()
	}
}

// restorable returns how far back every second can be restored.
func (c *crowded) restorable(st *store.Store) time.Duration {
	stored := archive.New(st, "rig", nil, nil)
	ranges, err := stored.Ranges(c.t.Context(), archive.RangeOptions{})
	c.ok(err)
	all := ranges.All()
	return c.taken[40].At.Sub(all[len(all)-1].From).Round(time.Hour)
}

const allHours = 173

func (c *crowded) keeps(hours time.Duration) {
	c.t.Helper()
	if got := c.restorable(c.Store); got != hours*time.Hour {
		c.t.Errorf("%s can be restored, want %d hours; status shows %q", got, hours, noticesOf(c.Node))
	}
}

func (c *crowded) says(want string) {
	c.t.Helper()
	if !strings.Contains(fmt.Sprint(noticesOf(c.Node)), want) {
		c.t.Errorf("status shows %q, want %q", noticesOf(c.Node), want)
	}
}

// restart has the agent forget all but its files.
func (c *crowded) restart() {
	c.Publish(&node.Snapshot{})
	c.ofStore.Poll(c.t.Context())
	c.Work.Wait()
	c.forgetUpkeep()
}

func TestWindowGivesWayOnADisk(t *testing.T) {
	withCrowded(t, false, func(t *testing.T, c *crowded) {
		c.lacksFor(c.day/2, 9*time.Minute)
		c.keeps(allHours)
		c.lacksFor(c.day/2, time.Hour)
		c.holds(c.Store, oneDayLess)
		c.restart()
		c.lacksFor(c.day/2, 2*time.Minute)
		c.shows("the backup window is shortened to begin at 2000-01-04T19:00:01Z")
		if want := "the times from 2000-01-03T19:00:00Z to 2000-01-04T19:00:00Z can no longer be restored from " + c.Store.String(); len(c.journal) != 1 || !strings.HasPrefix(c.journal[0], want) {
			t.Errorf("the journal has %q", c.journal)
		}
		c.lacksFor(4*c.day+c.day/2, 11*time.Minute) // writes succeed, so there is no daily limit
		c.keeps(allHours - 5*24)
		c.holds(c.Copy, wholeWindow)
		time.Sleep(7 * oneDay)
		c.leads()
		c.pass(time.Second)
		c.shows("")
	})
}

func TestWindowStaysIfItsSpaceWouldNotHelp(t *testing.T) {
	withCrowded(t, false, func(t *testing.T, c *crowded) {
		c.lacksFor(2*hopeless, time.Hour)
		c.shows("backups to " + c.Store.String() + " have stopped, because it is full; the backup window is kept for now, because deleting the whole window would not end the shortage")
		c.leads(cluster.Report{Log: &cluster.LogReport{Shipping: true, UnableKind: cluster.FailureKind{FullStore: c.Store.String()}}})
		c.lacks = 0 // and the shipper has yet to notice
		c.pass(10 * time.Second)
		c.lacksFor(0, time.Hour)
		c.holds(c.Store, wholeWindow)
		c.shows("")
	})
}

func TestWindowThinsSnapshotsFirst(t *testing.T) {
	for _, isBucket := range []bool{false, true} {
		withCrowdedOf(t, 1<<10, isBucket, func(t *testing.T, c *crowded) {
			if all, _ := c.catalog.Snapshots(); len(all) != 31 {
				t.Errorf("%d snapshots, want the named one and all of the window", len(all))
			}
			c.late = 16 * time.Minute
			c.lacksFor(12<<10, 2*time.Hour)
			c.holds(c.Store, wholeWindow)
			if c.shows(""); c.lack(0) > 0 || len(c.journal) > 0 {
				t.Errorf("%d bytes are lacking, and the journal has %q", c.lack(0), c.journal)
			}
		})
	}
}

// Elections neither hide a lasting shortage, nor make a leader forget that it has thinned the snapshots.
func TestShortageLastsThroughElections(t *testing.T) {
	for _, row := range []struct {
		away time.Duration
		want string
	}{{20 * time.Second, oneDayLess}, {3 * time.Minute, wholeWindow}} {
		for _, isBucket := range []bool{false, true} {
			withCrowded(t, isBucket, func(t *testing.T, c *crowded) {
				for range 4 {
					c.lacksFor(c.day/2, 4*time.Minute)
					c.Publish(&node.Snapshot{})
					c.pass(row.away)
				}
				c.holds(c.Store, row.want)
			})
		}
	}
	withCrowdedOf(t, 1<<10, true, func(t *testing.T, c *crowded) {
		c.late = 25 * time.Minute
		c.lacksFor(12<<10, 11*time.Minute)
		c.restart()
		c.lacksFor(12<<10, time.Hour)
		c.holds(c.Store, wholeWindow)
	})
}

// Only the part of a shortage that lasts is freed.
func TestWindowIgnoresAPeak(t *testing.T) {
	withCrowded(t, false, func(t *testing.T, c *crowded) {
		c.lacksFor(c.day/2, 9*time.Minute)
		c.lacksFor(4*c.day, 2*time.Minute)
		c.lacksFor(c.day/2, time.Hour)
		c.holds(c.Store, oneDayLess)
	})
}

func TestFreedSpaceCountsUnseen(t *testing.T) {
	for _, isBucket := range []bool{false, true} {
		withCrowded(t, isBucket, func(t *testing.T, c *crowded) {
			c.late = 20 * time.Minute
			c.lacksFor(c.day/2, 3*time.Hour)
			c.holds(c.Store, oneDayLess)
			c.shows("the backup window is shortened")
		})
	}
}

// A versioned bucket never counts a deletion. It also refuses the journal.
func TestEndlessShortageTakesASeventhADay(t *testing.T) {
	withCrowded(t, true, func(t *testing.T, c *crowded) {
		c.late, c.noJournal = never, true
		c.lacksFor(1, 20*time.Minute)
		c.keeps(allHours - 24)
		c.says("the store may not have counted the last deletion yet")

		c.restart()
		c.lacksFor(1, time.Hour)
		heard := c.storeUpkeep.Shortenings()
		c.Work.Wait()
		c.ok(os.Remove(c.Path(upkeep.StateFile))) // another node leads, which has only heard of it
		c.restart()
		c.leads(cluster.Report{Shortenings: heard})
		c.ofStore.Poll(t.Context())
		c.lacksFor(1, 22*time.Hour)
		c.keeps(allHours - 24)
		c.says("have stopped, because it is full; the backup window is kept for now, because at most a seventh of the window is deleted in a day")
		c.lacksFor(1, 2*time.Hour)
		c.keeps(allHours - 48)

		c.mu.Lock()
		c.noJournal = false
		c.mu.Unlock()
		c.lacksFor(0, 2*time.Minute)
		if c.Work.Wait(); len(c.journal) != 2 || strings.Contains(fmt.Sprint(noticesOf(c.Node)), "stopped") {
			t.Errorf("the journal has %q, and status %q", c.journal, noticesOf(c.Node))
		}
	})
}

func TestOnlyAFullBucketShortensTheWindow(t *testing.T) {
	for _, row := range []struct {
		reply string
		tries int
		want  string
	}{{"HTTP 403 QuotaExceeded", 3, oneDayLess}, {"HTTP 403 QuotaExceeded", 1, wholeWindow}, {"HTTP 403 AccessDenied", 3, wholeWindow}, {"i/o timeout", 3, wholeWindow}} {
		withTenDays(t, func(t *testing.T, r tenDays) {
			r.pass(time.Minute)
			err := errors.New(row.reply)
			if store.IsFullReply(row.reply) {
				err = store.FullError{Store: r.Store.String(), Err: err}
			}
			for range row.tries {
				r.noteFailure(t.Context(), err)
				r.pass(6 * time.Minute)
			}
			r.pass(time.Hour)
			r.holds(r.Store, row.want)
		})
	}
}

func TestFullCopyIsNotRefilled(t *testing.T) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		for range 12 {
			r.pass(time.Minute)
			r.copyUpkeep.NoteWrite(store.FullError{Store: r.Copy.String(), Err: errors.New("HTTP 507")})
		}
		r.pass(time.Minute)
		r.reelect()
		r.ok(r.copier.copyOnce(t.Context(), true))
		r.pass(time.Minute)
		r.holds(r.Copy, oneDayLess)
		r.holds(r.Store, wholeWindow)
		r.shows("the backup window in the second store is shortened")
	})
}

func TestThinnedCopyIsNotRefilled(t *testing.T) {
	withTenDaysOf(t, 1<<10, func(t *testing.T, r tenDays) {
		for range 12 {
			r.pass(time.Minute)
			r.copyUpkeep.NoteWrite(store.FullError{Store: r.Copy.String(), Err: errors.New("HTTP 507")})
		}
		r.pass(time.Minute)
		r.reelect()
		r.ok(r.copier.copyOnce(t.Context(), true))
		r.holds(r.Copy, wholeWindow)
	})
}

// Other files have taken the last fifth of etcd's disk, and the store goes on growing.
func TestWindowKeepsItsSizeOnEtcdsDisk(t *testing.T) {
	for _, row := range map[string]struct {
		total, hours int64
	}{"a large store": {4 << 20, allHours - 24}, "one of less than a hundredth": {diskSize, allHours}} {
		withCrowded(t, false, func(t *testing.T, c *crowded) {
			c.forgetUpkeep()
			c.storeUpkeep.Room = func(context.Context) (reserve.Room, bool) {
				return reserve.Room{Total: row.total, Reserved: 1, Free: row.total/6 - c.lack(0)}, true
			}
			c.lacksFor(0, time.Hour)
			for i := range 3 { // together they take a little more than a day
				c.keeps(allHours)
				named := backup.Meta{Cluster: "rig", Epoch: 1, By: "a", Now: c.taken[0].At, Name: fmt.Sprint("named", i)}
				_, err := new(backup.Live).Take(t.Context(), withNoise{atRevision(2 + i), int(c.day * 2 / 5)}, c.Store, named)
				c.ok(err)
				c.measure()
				c.lacksFor(0, 20*time.Minute)
			}
			c.restart()
			c.lacksFor(0, time.Hour)
			c.keeps(time.Duration(row.hours))
		})
	}
}

// TestNoSecondIsLostNeedlessly: whatever other files and late counts do, the window loses seconds only
// to a shortage that has lasted, and a lasting one that it can end does end.
func TestNoSecondIsLostNeedlessly(t *testing.T) {
	for seed := range uint64(12) {
		withCrowded(t, seed%2 == 0, func(t *testing.T, c *crowded) {
			r := rand.New(rand.NewPCG(seed, 0))
			if c.late = []time.Duration{0, 30 * time.Second, 8 * time.Minute}[r.IntN(3)]; c.isBucket {
				c.late *= 2
			} else if seed%4 == 1 { // on etcd's disk
				c.reserved = diskSize / 2
			}
			var recent []int64 // what was really lacking, at each tick of the last ten minutes
			had, size := c.restorable(c.Store), c.sizes[0].size
			for range 20 {
				c.lacks = []int64{-c.day, c.day / 2, 3 * c.day, hopeless, 2 * hopeless}[r.IntN(5)]
				for range 1 + r.IntN([]int{6, 40, 120}[r.IntN(3)]) {
					recent = append(recent[max(0, len(recent)-59):], c.lack(0))
					if c.tick(); c.sizes[len(c.sizes)-1].size == size {
						continue
					}
					has, freed, lasting := c.restorable(c.Store), size-c.sizes[len(c.sizes)-1].size, slices.Min(recent)
					switch {
					case has == had:
					case len(recent) < 60 || lasting <= 0:
						t.Fatalf("seed %d: %s were lost to a shortage that had not lasted: %v", seed, had-has, recent)
					case c.isBucket && has < (allHours-24)*time.Hour:
						t.Fatalf("seed %d: only %s are left within a day", seed, has)
					case !c.isBucket && (freed < lasting || freed > lasting+c.day*3/2):
						t.Fatalf("seed %d: %d bytes were freed where %d were lacking", seed, freed, lasting)
					}
					had, size = has, size-freed
					for i := range recent {
						recent[i] -= freed
					}
				}
			}
			if c.lacksFor(c.day/2, time.Hour); c.lack(0) > 0 {
				t.Errorf("seed %d: a shortage of half a day has not ended; status shows %q", seed, noticesOf(c.Node))
			}
		})
	}
}
