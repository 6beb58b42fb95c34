package backups

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/backup/ship"
	"github.com/quorate/quorate/internal/testutil/agedstore"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

func withBothStores(t *testing.T, keys seal.Keys) *Backups {
	first, err1 := objectstore.Open(agedstore.New(), "mem://first", "rig")
	second, err2 := objectstore.Open(agedstore.New(), "mem://second", "rig")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return bare(t, node.Config{Cluster: "rig"}, Parts{Vault: node.Vault{Store: first, Seal: seal.New(keys)}, Copy: second})
}

func TestWhichJobsStopAndShow(t *testing.T) {
	bs := withBothStores(t, seal.Keys{Recipients: []string{"age1"}, SignKeyFile: "key"})
	bs.stores.shipping = &shipping{Shipper: ship.New(ship.Parts{})}
	var got strings.Builder
	for _, job := range bs.jobs() {
		bs.NewRunner(job) // it panics if the job is incomplete
		fmt.Fprintf(&got, "\n%s: stops %t, shows %t", job.Name, job.Stops, !job.LogOnly)
	}
	want := `
comparing the Raft log with the store: stops false, shows true
finding what can be restored: stops false, shows true
deleting old backups: stops true, shows true
copying backups to the second store: stops false, shows false
deleting old backups in the second store: stops true, shows true
recording where the log starts and ends in ` + bs.Store.String() + `: stops false, shows false
storing the signed record of the log's end: stops false, shows true
recording where the log starts and ends in ` + bs.Copy.String() + `: stops false, shows false
checking that all backups are encrypted: stops false, shows true
testing that the store allows overwrites: stops false, shows false`
	if got.String() != want {
		t.Errorf("the jobs are:%s", &got)
	}
}

// A run may end after leadership has moved, so its failure does not begin on the leader.
func TestFormerLeaderShowsNoFailureOfAStage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bs := withBothStores(t, seal.Keys{})
		for name, job := range map[string]node.Job{pullJob: copyJob(bs.copier), "packing the old log": bs.storeUpkeep.Job()} {
			for range 2 {
				bs.JobResult(name, errors.New("denied"))
				time.Sleep(node.JobGrace)
			}
			before := bs.FailingJobs()
			bs.NewRunner(job).Poll(t.Context())
			if after := bs.FailingJobs(); len(before) != 1 || len(after) > 0 {
				t.Errorf("status shows %v, and then %v", before, after)
			}
		}
	})
}

// The next leader must not copy back what this one has deleted for space.
func TestShorteningIsRecordedAfterLeadershipEnds(t *testing.T) {
	withCrowded(t, false, func(t *testing.T, c *crowded) {
		job := c.storeUpkeep.Job()
		job.Pause = 100 * time.Millisecond // so that the runner stops the deletion before the planner does
		c.ofStore = c.NewRunner(job)
		deposed := false
		c.bucket.beforeDelete = func(string) error {
			deposed = true
			c.Publish(&node.Snapshot{})
			time.Sleep(2 * storeLook)
			return context.Canceled
		}
		c.lacks = c.day / 2
		for end := time.Now().Add(time.Hour); !deposed && time.Now().Before(end); {
			c.tick()
		}
		if record, err := retention.ReadShortening(t.Context(), c.Store); err != nil || record.Floor == "" {
			t.Errorf("deposed %t, and the store has the record %+v (%v)", deposed, record, err)
		}
	})
}
