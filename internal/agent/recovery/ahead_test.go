package recovery

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/limits"
)

// The step restores by itself unless the restore in advance has succeeded, and is of the same data.
func TestEarlyRestoreOfOtherDataIsNotUsed(t *testing.T) {
	seed := cluster.Seed{Backup: "k", SHA256: "5ha", Log: cluster.LogEnd{SHA256: "end"}}
	ofSeed := func(change func(*cluster.Seed)) source {
		s := seed
		change(&s)
		return backupSource(s)
	}
	ofLog := func(term, index, last uint64) source {
		return logSource(cluster.Disk{ClusterID: 1, MemberID: 2, Term: term, Index: index}, cluster.Version{}, last)
	}
	stored, own := backupSource(seed), ofLog(3, 4, 0)
	for name, tt := range map[string]struct {
		early, wanted source
		fails         error
	}{
		"it has failed":             {early: stored, wanted: stored, fails: errors.New("no room")},
		"another snapshot":          {early: stored, wanted: ofSeed(func(s *cluster.Seed) { s.SHA256 = "other" })},
		"the stored log has grown":  {early: stored, wanted: ofSeed(func(s *cluster.Seed) { s.Log.SHA256 = "later" })},
		"the stored log is cut":     {early: stored, wanted: ofSeed(func(s *cluster.Seed) { s.Rewind.Index = 3 })},
		"the store holds more":      {early: own, wanted: stored},
		"the own log has grown":     {early: own, wanted: ofLog(3, 5, 0)},
		"its last entry is another": {early: own, wanted: ofLog(4, 4, 0)},
		"the own log is cut":        {early: own, wanted: ofLog(3, 4, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			config := node.Config{Name: "a", DataDir: dir}
			config.Etcd.DataDir = filepath.Join(dir, "etcd")
			rc := New(node.New(config), Parts{})
			rc.restoreEarly(t.Context(), tt.early, func(_ context.Context, into backup.Target) (cluster.Version, error) {
				return cluster.Version{}, errors.Join(os.Mkdir(into.DataDir, 0o700), tt.fails)
			})
			again := errors.New("the step restores")
			err := rc.stageFrom(t.Context(), cluster.Charter{Epoch: 2}, tt.wanted, func(backup.Target) (cluster.Version, error) {
				if left := namedIn([]string{rc.Beside()}, aheadPrefix); len(left) > 0 {
					t.Errorf("%v still takes up space", left)
				}
				return cluster.Version{}, again
			})
			if !errors.Is(err, again) {
				t.Errorf("error %v", err)
			}
		})
	}
}

// Only a copy that etcd has disturbed is tried again, after a pause that doubles.
func TestEarlyRestoreIsRepeated(t *testing.T) {
	for fails, pauses := range map[error][]time.Duration{backup.ErrChanged: {time.Second, 2 * time.Second, 4 * time.Second}, backup.ErrCrashed: nil, nil: nil} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			config := node.Config{Name: "a", DataDir: dir}
			config.Etcd.DataDir = filepath.Join(dir, "etcd")
			rc := New(node.New(config), Parts{})
			defer rc.Close()
			var got []time.Duration
			for began, last := time.Now(), time.Now(); time.Since(began) < 10*time.Second; time.Sleep(time.Second) {
				if rc.mayRestoreEarly(plan.Observation{}, source{index: 1}) {
					got, last = append(got, time.Since(last)), time.Now()
					rc.restoreEarly(t.Context(), source{index: 1}, func(context.Context, backup.Target) (cluster.Version, error) { return cluster.Version{}, fails })
					synctest.Wait()
				}
			}
			if !slices.Equal(got[1:], pauses) {
				t.Errorf("after %v the pauses are %v", fails, got[1:])
			}
		})
	}
}

func TestFitsSecondEtcd(t *testing.T) {
	const gib = 1 << 30
	memory := func(used, limit uint64) limits.Use {
		return limits.Use{Resource: limits.Memory, Used: used, Limit: limit}
	}
	for name, tt := range map[string]struct {
		uses []limits.Use
		size uint64
		want bool
	}{
		"nothing is known":               {size: gib, want: true},
		"half is free":                   {uses: []limits.Use{memory(gib, 2*gib)}, size: gib, want: true},
		"less than half is free":         {uses: []limits.Use{memory(3*gib, 4*gib)}, size: gib},
		"but the database is small":      {uses: []limits.Use{memory(3*gib, 4*gib)}, size: 1 << 20, want: true},
		"a small pod on a large machine": {uses: []limits.Use{memory(gib, 64*gib), memory(400<<20, 512<<20)}, size: 100 << 20},
		"another resource is low":        {uses: []limits.Use{{Resource: limits.Tasks, Used: 99, Limit: 100}}, want: true},
	} {
		if got := fitsSecondEtcd(tt.uses, tt.size); got != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
