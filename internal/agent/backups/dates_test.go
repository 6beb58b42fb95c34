package backups

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// TestOneClock: the age that the schedule sees does not depend on the clock of the node that took the snapshot.
func TestOneClock(t *testing.T) {
	now := time.Now()
	for _, skew := range []time.Duration{0, 2 * time.Hour, -2 * time.Hour} {
		theirs := now.Add(skew).Round(0)
		b := cluster.Backup{Key: "k", By: "b", At: theirs.Add(-time.Minute)}
		wantAge := func(story string, bs *Backups, o plan.Observation, want time.Duration) {
			if got := o.Now.Sub(bs.OnOwnClock(o, b).At); got != want {
				t.Errorf("skew %s, %s: age %s, want %s", skew, story, got, want)
			}
		}
		heard := bare(t, node.Config{}, Parts{})
		wantAge("heard of", heard, plan.Observation{Now: now, Reports: []cluster.Report{{Name: "b", At: theirs}}}, time.Minute)
		stepped := []cluster.Report{{Name: "b", At: theirs.Add(9 * time.Hour)}}
		wantAge("after a step", heard, plan.Observation{Now: now.Add(time.Minute), Reports: stepped}, 2*time.Minute)

		leader := bare(t, node.Config{}, Parts{})
		leader.dates.noteOrdered(b, now.Add(-time.Minute))
		wantAge("ordered", leader, plan.Observation{Now: now, Reports: stepped}, time.Minute)
		leader.dates.noteOrdered(cluster.Backup{Key: "later"}, now.Add(-time.Second))
		wantAge("a later one does not look newer", leader, plan.Observation{Now: now}, time.Second)
	}
}
