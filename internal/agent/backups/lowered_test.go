package backups

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// twoDays still has the one pack that holds the week's log.
const twoDays = "1 163 187 211 235 241 | 174 segments from 68"

// withWeekRecorded is withTenDays after the first pruning.
func withWeekRecorded(t *testing.T, test func(*testing.T, tenDays)) {
	withTenDays(t, func(t *testing.T, r tenDays) {
		r.Note(r.taken[len(r.taken)-1])
		r.leads()
		r.pass(time.Minute)
		r.hasWindow(7*oneDay, wholeWindow)
		test(t, r)
	})
}

// setWindow also asks for a run, as a new snapshot does.
func (r tenDays) setWindow(window, passing time.Duration) {
	r.SetRetention(plan.Retention{Last: 2, Window: window})
	r.storeUpkeep.Want()
	r.copyUpkeep.Want()
	r.pass(passing)
}

// hasWindow checks both stores, and the record that `backup prune` follows.
func (r tenDays) hasWindow(window time.Duration, contents string) {
	r.t.Helper()
	r.holds(r.Store, contents)
	r.holds(r.Copy, contents)
	if got, err := (retention.RulesPlace{Store: r.Store, Cluster: "rig"}).Read(r.t.Context()); got == nil || got.Policy.Window != window {
		r.t.Errorf("the record is %+v (%v), want a window of %s", got, err, window)
	}
}

// restart replaces the agent by one that remembers nothing.
func (r tenDays) restart(window time.Duration) tenDays {
	r.Backups = bare(r.t, node.Config{Cluster: "rig", DataDir: r.t.TempDir()}, Parts{Vault: node.Vault{Store: r.Store}, Copy: r.Copy, Deltas: true, ProveEvery: 6 * time.Hour})
	r.upkeepRunners = r.newUpkeepRunners()
	r.Note(r.taken[len(r.taken)-1])
	r.leads()
	r.SetRetention(plan.Retention{Last: 2, Window: window})
	r.ok(r.copier.copyOnce(r.t.Context(), true))
	return r
}

func TestLoweredWindowWaitsAnHour(t *testing.T) {
	for name, row := range map[string]struct {
		window   time.Duration
		restarts int
		after    string
	}{
		"by a reload":      {2 * oneDay, 0, twoDays},
		"to none":          {0, 0, noWindow},
		"by a restart":     {2 * oneDay, 1, twoDays},
		"with new leaders": {0, 3, noWindow},
	} {
		t.Run(name, func(t *testing.T) {
			withWeekRecorded(t, func(t *testing.T, r tenDays) {
				for i := range max(row.restarts, 1) {
					if i < row.restarts {
						r = r.restart(row.window)
					}
					r.setWindow(row.window, 59*time.Minute)
					r.hasWindow(7*oneDay, wholeWindow)
					r.shows("--backup-window has been lowered from 7d")
				}
				r.pass(2 * time.Minute)
				r.setWindow(row.window, time.Minute)
				r.hasWindow(row.window, row.after)
				r.shows("")
			})
		})
	}
}

func TestLoweredWindowIsTakenBack(t *testing.T) {
	withWeekRecorded(t, func(t *testing.T, r tenDays) {
		r.setWindow(7*time.Hour, 50*time.Minute)
		r.setWindow(7*oneDay, time.Minute)
		r.shows("")
		r.setWindow(7*oneDay, time.Hour)
		r.hasWindow(7*oneDay, wholeWindow)
	})
}

func TestEachLoweringHasItsOwnHour(t *testing.T) {
	withWeekRecorded(t, func(t *testing.T, r tenDays) {
		r.setWindow(6*oneDay, 59*time.Minute)
		r.setWindow(2*oneDay, 59*time.Minute)
		r.hasWindow(7*oneDay, wholeWindow)
		r.pass(2 * time.Minute)
		r.hasWindow(2*oneDay, twoDays)
	})
}

// A record that cannot be read may have a longer window. It holds pruning back, but not permanently.
func TestLoweredWindowWithAnUnreadRecord(t *testing.T) {
	for _, lasts := range []time.Duration{30 * time.Minute, oneDay} {
		withWeekRecorded(t, func(t *testing.T, r tenDays) {
			until := time.Now().Add(lasts)
			r.bucket.beforeRead = func(key string) error {
				if strings.Contains(key, "retention/rules/") && time.Now().Before(until) {
					return errors.New("archived")
				}
				return nil
			}
			r = r.restart(2 * oneDay)
			go func() { // an agent reads the ledger all the time, which shows that the store is up
				for clock.Sleep(t.Context(), time.Second) == nil {
					_, _ = r.Store.Read(t.Context(), "ledger/none")
				}
			}()
			r.setWindow(2*oneDay, 59*time.Minute)
			r.holds(r.Store, wholeWindow)
			r.pass(45 * time.Minute)
			r.holds(r.Store, twoDays)
		})
	}
}

func (b *guardedBucket) Read(ctx context.Context, key string) ([]byte, error) {
	if b.beforeRead != nil {
		if err := b.beforeRead(key); err != nil {
			return nil, err
		}
	}
	return b.Bucket.Read(ctx, key)
}
