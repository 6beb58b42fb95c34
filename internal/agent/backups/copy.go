package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/backups/upkeep"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

const (
	// copyLook is how often the leader's agent checks its own facts for something new to copy.
	copyLook = time.Second
	// The pause after a failed comparison doubles from copyRetry to copyGap.
	copyRetry = 5 * time.Second
	copyGap   = 30 * time.Second
	// copyLimit bounds one comparison.
	copyLimit = 6 * time.Hour
	// wholeEvery is how often the two logs are compared without a reason.
	wholeEvery = 6 * time.Hour
	// lookForLoss is how often the copy is asked for the newest snapshot.
	lookForLoss = 15 * time.Second
)

// pullJob names the part of a comparison that copies in the other direction.
const pullJob = "copying backups back from the second store"

// copier brings the second store up to the first. It outlasts a leadership.
type copier struct {
	*node.Node
	node.Vault
	Copy      *store.Store
	shipDelay time.Duration
	losses    func() []cluster.Loss
	stores    *stores
	catalog   *catalog
	proofs    *proofs
	upkeep    *upkeep.Upkeep // of the second store

	lagging lagging

	// Only the job's goroutine uses these.
	late     backup.Late
	unpulled bool // the last pull failed
	wasFull  bool // the last comparison failed for lack of space
}

// copyJob does not stop with its condition, because a long copy must outlast a brief loss of leadership.
func copyJob(c *copier) node.Job {
	return node.Job{
		Name:      "copying backups to the second store",
		While:     func(s *node.Snapshot) bool { return s.Report.Keeper && c.Store.Down() == nil },
		Pause:     copyLook,
		New:       func() node.Task { return &copyTask{copier: c} },
		Otherwise: c.withdraw,
		Retry:     node.Retry{First: copyRetry, Longest: copyGap},
		LogOnly:   true, // status shows CopyLag, which has the error
	}
}

// withdraw ends what the last comparison has said about the copy.
func (c *copier) withdraw(_ context.Context, s *node.Snapshot) {
	c.stores.copyHasAllChains.Store(false)
	c.lagging.end(nil)
	if !s.Report.Keeper { // a pull may have failed after leadership moved
		c.JobResult(pullJob, nil)
	}
}

// compared is what the store held when the copy was last brought up to it.
type compared struct {
	snapshot string
	chain    string // "": the logs have not been compared
	logAt    time.Time
	seenAt   time.Time // when the snapshot was last found in the copy
}

// copyTask copies each new snapshot. The shipper feeds the log, so the logs are compared only after a
// change of leader or chain, after an outage, and while the shipper does not reach one of the stores.
type copyTask struct {
	copier *copier
	last   compared
}

func (t *copyTask) Run(ctx context.Context, s *node.Snapshot) error {
	c := t.copier
	if t.copyHasLost(ctx) {
		c.Log.Warn("the second store has lost backups; copying them again", "copy", c.Copy.String(), "key", t.last.snapshot)
		c.stores.restartLog("the second store has lost backups") // a log with a lost beginning looks pruned
		t.last = compared{}
	}
	end := upkeep.LogEnd(s)
	now := compared{chain: fmt.Sprint(end.Epoch, end.Chain), logAt: time.Now()}
	if b := c.catalog.newestBackup(s.Observation); b != nil {
		now.snapshot = b.Key
	}
	withLog, newSnapshot := t.logIsDue(now.chain), now.snapshot != t.last.snapshot
	_, failures := c.lagging.lag()
	if !withLog && !newSnapshot && failures == 0 {
		return node.ErrNotDue
	}
	if newSnapshot {
		c.lagging.begin()
	}
	if c.stores.CopyUnready() != nil {
		return node.ErrNotDue
	}
	err := c.copyOnce(ctx, withLog)
	if withLog && backup.OnlyDamage(err) { // another listing would not help
		c.lagging.noteLogsCompared(now.logAt)
		t.last.chain, t.last.logAt = now.chain, time.Now()
	}
	c.lagging.end(err)
	if err == nil {
		t.last.snapshot, t.last.seenAt = now.snapshot, time.Now()
	}
	return err
}

// logIsDue reports that the logs are to be compared. chain identifies the current one.
func (t *copyTask) logIsDue(chain string) bool {
	c, age := t.copier, time.Since(t.last.logAt)
	first, second := c.stores.LogLags()
	newChain := chain != t.last.chain
	pullAgain := c.unpulled && age >= plan.PruneAgain
	lags := c.stores.unfed() || max(first.Behind, second.Behind) >= logLate+c.shipDelay
	catchUp := lags && age >= copyGap
	return newChain || age >= wholeEvery || pullAgain || catchUp
}

// copyHasLost reports that the newest snapshot that was copied is no longer there. It seldom asks.
func (t *copyTask) copyHasLost(ctx context.Context) bool {
	c, last := t.copier, &t.last
	if last.snapshot == "" || time.Since(last.seenAt) < lookForLoss || c.stores.Second.CopyDown() != nil {
		return false
	}
	last.seenAt = time.Now()
	if _, err := c.Copy.Size(ctx, last.snapshot); !errors.Is(err, store.ErrNotFound) {
		return false
	}
	_, err := c.Store.Size(ctx, last.snapshot)
	return err == nil
}

// copyOnce compares and copies, and then has the copy pruned. It does so too if something
// could not be copied: there may have been no room for it.
func (c *copier) copyOnce(ctx context.Context, withLog bool) error {
	ctx, cancel := context.WithTimeout(ctx, copyLimit)
	defer cancel()
	copyAll := backup.CopySnapshots
	if withLog {
		copyAll = backup.Copy
		c.stores.copyHasAllChains.Store(false)
	}
	var unpulled error
	if epoch := backupEpoch(c.Latest().Observation); epoch > 0 {
		// A snapshot can go to the copy at any time, and a new chain in the store may begin on it.
		_, unpulled = backup.PullSnapshots(ctx, c.Copy, c.Sealed(), epoch)
		if withLog {
			_, err := c.stores.pull(ctx, cluster.LogEnd{Epoch: epoch})
			c.WarnOnce("the store lacks backups that the second store holds", err)
			if errors.Is(err, backup.ErrDiffers) || c.stores.Second.CopyDown() != nil { // a new chain follows, or status shows it
				err = nil
			}
			c.unpulled = err != nil
			c.JobResult(pullJob, err)
		}
	}
	u := c.upkeep
	if u.Freed.Swap(false) && c.wasFull {
		clear(c.late)
	}
	began := time.Now()
	n, err := copyAll(ctx, c.Store, c.target(ctx), c.late)
	if withLog {
		c.stores.copyHasAllChains.Store(err == nil)
	}
	c.wasFull = c.Copy.IsFull(err)
	isRepeated := c.wasFull && !c.late.FailedSince(began) // the store was not asked again
	if !isRepeated && !u.Freed.Load() {
		u.NoteWrite(err)
	}
	if n > 0 {
		c.Log.Info("backups copied", "copy", c.Copy.String(), "objects", n)
	}
	if ctx.Err() != nil {
		return err
	}
	u.Want()
	return errors.Join(unpulled, err)
}

// declining is a second store that does not take back what it has given up for space.
type declining struct {
	store.Lenient
	retention.Shortening
	snapshots []cluster.Backup
}

// Declines is for backup.Copy.
func (d declining) Declines(key string) bool {
	return d.Dropped(key) || slices.ContainsFunc(d.snapshots, func(b cluster.Backup) bool { return key == b.Key || key == b.Object })
}

// target declines only snapshots that nothing but the window keeps.
func (c *copier) target(ctx context.Context) declining {
	to, policy := declining{Lenient: store.Lenient{Store: c.Copy}}, c.catalog.AgreedRetention()
	if policy.Window > 0 {
		have, _ := c.catalog.Snapshots()
		to.Shortening = c.upkeep.Shortening(ctx)
		thinned := slices.DeleteFunc(plan.Dispensable(have, policy, time.Now()), func(b cluster.Backup) bool {
			return backup.CompareKeys(b.Key, to.Thinned) > 0 || slices.Contains(c.proofs.provenAnywhere(c.Latest()), b.Key)
		})
		policy.Window = 0
		to.snapshots = slices.DeleteFunc(plan.Expire(retention.NewSurvey(nil, policy, have, nil, c.proofs.Tested(c.Latest()), c.losses()).Inventory, policy).Snapshots,
			func(b cluster.Backup) bool { return backup.CompareKeys(b.Key, to.Floor) >= 0 })
		to.snapshots = append(to.snapshots, thinned...)
	}
	return to
}
