package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// backupLimit bounds one backup; within it the store's own limits on a stalled
// stream count. backupTries is how often one is asked for that is lost with the
// agent that has it taken: it is safe to repeat.
const (
	backupLimit = 6 * time.Hour
	backupTries = 3
)

// Taker takes a backup of the member at that endpoint, in a process of its own.
// Its contract is backup.Live.Take's.
type Taker func(ctx context.Context, endpoint string, meta backup.Meta) (cluster.Backup, error)

// Backup takes one: here, or wherever the keeper decides. What fails because this
// agent is about to end is passed back: another does it.
func (bs *Backups) Backup(ctx context.Context, q control.BackupRequest) (cluster.Backup, error) {
	b, err := bs.backup(ctx, q)
	if err != nil && bs.Stops() {
		err = fmt.Errorf("%w: the agent of %s is stopping: %v", control.ErrMoved, bs.Name, err) // whatever err was besides
	}
	return b, err
}

func (bs *Backups) backup(ctx context.Context, q control.BackupRequest) (cluster.Backup, error) {
	switch badName := backup.CheckName(q.Keep); {
	case q.Keep != "" && badName != nil:
		return cluster.Backup{}, node.Refused(fmt.Errorf("keep: %w", badName))
	case q.Here:
		return bs.backupHere(ctx, q.Keep)
	case bs.Store == nil:
		return cluster.Backup{}, fmt.Errorf("%w: this cluster has no store: set --store", control.ErrRefused)
	}
	return node.AtKeeper(ctx, bs.Node, node.Errand[cluster.Backup]{
		Passed: q.PassedOn, Wait: node.KeeperWait, Tries: backupTries,
		Here: func(*node.Snapshot) (cluster.Backup, error) { return bs.backupAs(ctx, q.Keep) },
		There: func(k cluster.Report) (cluster.Backup, error) {
			return bs.backupFrom(ctx, k, control.BackupRequest{PassedOn: true, Keep: q.Keep}, func() bool { return bs.replaced(k) })
		},
	})
}

// BackupUnpruned has a backup taken, and deletes no old ones until the next, or for half an hour.
func (bs *Backups) BackupUnpruned(ctx context.Context) (cluster.Backup, error) {
	began := time.Now()
	b, err := bs.backupAt(ctx, bs.taker(), "")
	if err == nil {
		bs.storeUpkeep.Hold()
		bs.dates.noteOrdered(b, began)
		bs.Note(b)
	}
	return b, err
}

// StartBackup has node by take a snapshot, in the background: a slow store
// delays no decision.
func (bs *Backups) StartBackup(ctx context.Context, by string) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.tried = time.Now()
	if bs.asked {
		return
	}
	bs.asked = true
	bs.Work.Go(func() {
		if _, err := bs.backupBy(ctx, by, ""); err != nil {
			bs.Log.Warn("backup failed", "by", by, "error", err)
		}
		bs.mu.Lock()
		defer bs.mu.Unlock()
		bs.asked = false
	})
}

// backupBy has one node take a backup, notes it, and has old ones deleted in the background.
func (bs *Backups) backupBy(ctx context.Context, by, name string) (cluster.Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, backupLimit)
	defer cancel()
	began := time.Now()
	b, err := bs.backupAt(ctx, by, name)
	bs.results.WithLabelValues(node.Result(err)).Inc()
	if err != nil {
		bs.noteFailure(ctx, err)
		return b, err
	}
	bs.dates.noteOrdered(b, began)
	bs.Note(b)
	bs.storeUpkeep.NoteWrite(nil)
	bs.storeUpkeep.Want()
	return b, nil
}

// noteFailure counts a snapshot that has failed, unless it was called off or refused.
func (bs *Backups) noteFailure(ctx context.Context, err error) {
	if errors.Is(ctx.Err(), context.Canceled) || errors.Is(err, control.ErrRefused) {
		return
	}
	bs.storeUpkeep.NoteWrite(err)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.failures, bs.failure = bs.failures+1, err
}

// snapshotsFail reports that the last snapshot that this leader has ordered has failed.
func (bs *Backups) snapshotsFail() bool {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return bs.failures > 0
}

// whyFailing returns the last error once two snapshots in a row have failed, or one has met
// etcd's reserve. leads is false once another node orders them.
func (bs *Backups) whyFailing(leads bool) string {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if !leads {
		bs.failures = 0
	}
	if bs.failures == 1 && reserve.Refused(bs.failure) {
		return fmt.Sprintf("the last one was skipped: %v", bs.failure)
	}
	if bs.failures < 2 {
		return ""
	}
	return fmt.Sprintf("the last %d have failed: %v", bs.failures, bs.failure)
}

// backupAt asks that node. Where it has died since it reported, dies or falls
// silent over it, or cannot just now, another takes it, at last the keeper itself.
func (bs *Backups) backupAt(ctx context.Context, by, name string) (cluster.Backup, error) {
	for range backupTries - 1 {
		reports := bs.Latest().Observation.Reports
		i := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Name == by && by != bs.Name })
		if i < 0 {
			break
		}
		b, err := bs.backupFrom(ctx, reports[i], control.BackupRequest{Here: true, Keep: name}, func() bool { return false })
		bs.noteTaker(ctx, by, err)
		if !node.Undone(err) && !node.Lost(err) && !errors.Is(err, control.ErrRefused) || ctx.Err() != nil {
			return b, err
		}
		bs.Log.Warn("that node did not take the backup; trying another", "by", by, "error", err)
		next := bs.taker()
		if next == by {
			break
		}
		by = next
	}
	b, err := bs.backupHere(ctx, name)
	bs.noteTaker(ctx, bs.Name, err)
	return b, err
}

// taker is who takes the next backup. Of whoever has failed since the last round, that does
// not know.
func (bs *Backups) taker() string {
	o := bs.Latest().Observation
	o.Ledger.BackupFailed = bs.lastChoices(o)
	return plan.BackupBy(o)
}

// lastChoices are the nodes that take a snapshot only if no other can, the worst last.
func (bs *Backups) lastChoices(o plan.Observation) []string {
	unfit := append(bs.unfitTakers(o), bs.catalog.inOtherStores(o.Reports)...)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return slices.Concat(slices.DeleteFunc(unfit, func(name string) bool { return slices.Contains(bs.failed, name) }), bs.failed)
}

// noteTaker remembers who has failed at a backup: the next one is another's to take. Once
// the keeper had to do it itself, the others are asked again.
func (bs *Backups) noteTaker(ctx context.Context, by string, err error) {
	if errors.Is(ctx.Err(), context.Canceled) { // whoever has asked for it waits no more
		return
	}
	bs.mu.Lock()
	defer bs.mu.Unlock()
	failed := slices.DeleteFunc(slices.Clone(bs.failed), func(name string) bool { return name == by })
	switch {
	case err != nil:
		failed = append(failed, by)
	case by == bs.Name:
		failed = nil
	}
	bs.failed = failed
}

// backupHere streams our own etcd's snapshot to the store.
func (bs *Backups) backupHere(ctx context.Context, name string) (cluster.Backup, error) {
	if bs.Store == nil {
		return cluster.Backup{}, fmt.Errorf("%w: this node has no store: set --store", control.ErrRefused)
	}
	if err := bs.turn.LockContext(ctx); err != nil { // behind the one that is being taken: that one may lack what was written since
		return cluster.Backup{}, err
	}
	defer bs.turn.Unlock()
	s := bs.Latest()
	o := s.Observation
	epoch := backupEpoch(o)
	switch {
	case !o.Etcd.Value().Healthy:
		return cluster.Backup{}, fmt.Errorf("%w: the local etcd is not healthy", control.ErrRefused)
	case plan.BackupCharter(o).Unknown() && o.Ledger.Foreign == "":
		return cluster.Backup{}, fmt.Errorf("%w: the store has not been read yet, so the cluster's current epoch is unknown; try again once the store responds", control.ErrRefused)
	case epoch == 0:
		return cluster.Backup{}, fmt.Errorf("%w: the local data is not known to belong to the cluster's current epoch", control.ErrRefused)
	}
	in, fork, err := bs.placeInHistory(ctx, s, epoch)
	if err != nil {
		return cluster.Backup{}, err
	}
	began := time.Now()
	b, err := bs.takeHere(ctx, backup.Meta{Cluster: bs.Cluster, Epoch: epoch, By: bs.Name, Now: began, History: in, Fork: fork, WALDir: bs.LiveWALDir(), BackupOnly: bs.BackupOnly,
		MixedKeys: bs.mixedKeys(o), Name: name})
	if err == nil {
		bs.Log.Info("backup taken", "key", b.Key, "revision", b.Revision, "bytes", b.Size, "stored_bytes", b.StoredSize, "took", time.Since(began))
	}
	return b, err
}

// backupEpoch is the charter's, unless the data on this disk is known to be of
// another epoch or cluster: 0, for what is stored of it would pass for what it is not.
func backupEpoch(o plan.Observation) cluster.Epoch {
	c := plan.BackupCharter(o).Value()
	if o.OfAnother() || o.Disk.Stamp != nil && o.Disk.Stamp.Epoch != c.Epoch {
		return 0
	}
	return c.Epoch
}

func (bs *Backups) takeHere(ctx context.Context, meta backup.Meta) (cluster.Backup, error) {
	take, st := bs.Take, bs.Sealed()
	if bs.stores.storeFails() {
		bs.Log.Warn("the store fails, so this snapshot goes to the second store", "copy", bs.Copy.String())
		take, st = bs.TakeToCopy, backup.Sealed(store.Lenient{Store: bs.Copy}, bs.Seal)
	}
	if take != nil {
		return take(ctx, bs.ClientURL(), meta)
	}
	c := bs.Dial(bs.ClientURL())
	defer c.Close()
	return backup.Live{Dir: bs.DataDir, Probe: c.ReadLocally}.Take(ctx, c, st, meta)
}

func (bs *Backups) dbSize() int64 { return bs.Latest().Observation.Etcd.Value().DBSize }
