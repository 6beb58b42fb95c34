// Package backups takes, copies, prunes and restore-tests backups, and ships the Raft log.
// It also notices a history that has diverged.
package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// backupLimit bounds one backup; within it the store's own limits on a stalled
// stream count. backupTries is how often one is asked for that is lost with the
// agent that has it taken: it is safe to repeat.
const (
	backupLimit = 6 * time.Hour
	backupTries = 3
)

// Taker takes a backup of the member at that endpoint, in a process of its own
// that takes only what is to spare; its contract is backup.Take's.
type Taker func(ctx context.Context, endpoint string, meta backup.Meta, urgent bool) (cluster.Backup, error)

// Parts are the stores, the workers, and what Backups asks of the other components.
type Parts struct {
	node.Vault
	Copy       *store.Store // nil: none
	Take       Taker        // nil: backups are taken in this process
	Prove      Prover       // nil: nothing is proven
	Reread     Rereader     // nil: nor is what is older read again
	Deltas     bool
	ProveEvery time.Duration
	Reports    func() []cluster.Report // the fresh ones
	Contents   Contents
}

// Contents is what this node knows of the store. It is safe for concurrent use.
type Contents interface {
	// Compared reports whether this leader has compared the store with what it once held.
	Compared() bool
	NoteBackup(cluster.Backup)
	// Farthest is how far the store once reached, and HearStored extends that.
	Farthest() cluster.Stored
	HearStored(cluster.Stored)
	// Lacks says what this leader has found missing from the store, until ForgetLack.
	Lacks() string
	ForgetLack()
}

// Backups is what this node knows of the backups, and its work on them.
type Backups struct {
	*node.Node
	Parts
	turn     chan struct{} // of room one: who takes a backup here holds it
	look     time.Duration // lookEvery, but in tests; never changed
	shipping *shipping     // nil: the raft log is not shipped
	results  *prometheus.CounterVec

	// Each of these synchronizes itself.
	copying   lagging
	proofs    proofs
	pruned    pruned
	histories histories

	mu        sync.Mutex // guards what follows
	retention plan.Retention
	tried     time.Time
	failed    []string         // who could not take the last ones, the latest last; never changed, only replaced
	asked     bool             // one of the schedule's is under way
	listed    []cluster.Backup // the keeper's: what the store holds, newest first
	newest    *cluster.Backup
}

// StateFiles are the JSON files that Backups keeps in the data directory.
var StateFiles = []string{unshippedFile}

// New reads what earlier agents knew of restore tests. It writes nothing.
func New(n *node.Node, p Parts) *Backups {
	bs := &Backups{Node: n, Parts: p, turn: make(chan struct{}, 1),
		results: n.Counters("backups_total", "Backups requested by this agent, by result.", "result")}
	bs.proofs.register(n)
	bs.proofs.recall(n.Path(provenFile))
	if p.Copy != nil {
		n.GaugeFunc("backup_copy_lag_seconds", "Age of the oldest backup missing from the second store; 0 if none is missing. Leader only.", bs.copying.seconds)
	}
	return bs
}

// Open deletes the remains of an interrupted restore test and sets up log shipping. The caller
// holds the data directory's lock.
func (bs *Backups) Open() (err error) {
	if err := backup.SweepProof(bs.DataDir); err != nil {
		bs.Log.Warn("could not delete the files of an interrupted restore test", "error", err)
	}
	bs.shipping, err = bs.newShipping()
	return err
}

// Run starts the background work, which ends with ctx.
func (bs *Backups) Run(ctx context.Context) {
	if bs.shipping != nil {
		bs.Go(ctx, bs.shipping.run)
	}
	bs.Go(ctx, bs.watchCopy, bs.watchEnd, bs.watchHistory, bs.readFirstTip, bs.watchProofs)
}

// SetRetention says which backups to keep.
func (bs *Backups) SetRetention(r plan.Retention) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.retention = r
}

// Observe adds what is known of the backups. It needs the reports, the ledger and o.Stored.
func (bs *Backups) Observe(o *plan.Observation) {
	bs.mu.Lock()
	o.Ledger.BackupTried, o.Ledger.BackupFailed = bs.tried, bs.failed
	bs.mu.Unlock()
	o.Ledger.FullWanted = bs.fullWanted(o.Reports)
	if o.Etcd.Value().HasQuorum() {
		bs.histories.hadQuorum.Store(true)
	}
	o.Ledger.Diverged = bs.divergedNow(*o) != ""
}

// Report fills in the backups' part of this node's report. r.Keeper must be set.
func (bs *Backups) Report(o plan.Observation, r *cluster.Report) {
	e := o.Etcd.Value()
	r.Backup = bs.newestBackup(o)
	r.Log, r.Proven, r.Damaged = bs.LogReport(), bs.proofs.provenKey(), bs.proofs.isDamaged()
	if e.Leader != 0 && e.Leader != e.MemberID {
		bs.Contents.ForgetLack()
	}
	r.Lacks, r.Diverged = bs.lacks(), bs.divergedNow(o)
	if r.Keeper {
		r.Unpruned = bs.unpruned()
	}
}

func (bs *Backups) lacks() string {
	if bs.Contents == nil {
		return ""
	}
	return bs.Contents.Lacks()
}

// SetCatalog notes what the store holds, newest first.
func (bs *Backups) SetCatalog(all []cluster.Backup) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.listed = all
	if len(all) > 0 {
		bs.newest = &all[0]
	}
}

// newestBackup is the newest good one that this node has heard of.
func (bs *Backups) newestBackup(o plan.Observation) *cluster.Backup {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for _, r := range o.Reports {
		if b := r.Backup; b != nil && node.SameFounding(o.Ledger.Charter, r) && (bs.newest == nil || node.NewerBackup(*b, *bs.newest)) {
			bs.newest = b
		}
	}
	return bs.newest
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
		if _, err := bs.backupBy(ctx, by); err != nil {
			bs.Log.Warn("backup failed", "by", by, "error", err)
		}
		bs.mu.Lock()
		defer bs.mu.Unlock()
		bs.asked = false
	})
}

// backupBy has one node take a backup, notes it, and then lets old ones go.
func (bs *Backups) backupBy(ctx context.Context, by string) (cluster.Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, backupLimit)
	defer cancel()
	b, err := bs.backupAt(ctx, by)
	bs.results.WithLabelValues(node.Result(err)).Inc()
	if err != nil {
		return b, err
	}
	bs.Note(b)
	bs.prune(ctx)
	return b, nil
}

// backupAt asks that node. Where it has died since it reported, dies or falls
// silent over it, or cannot just now, another takes it, at last the keeper itself.
func (bs *Backups) backupAt(ctx context.Context, by string) (cluster.Backup, error) {
	for range backupTries - 1 {
		reports := bs.Latest().Observation.Reports
		i := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Name == by && by != bs.Name })
		if i < 0 {
			break
		}
		b, err := bs.backupFrom(ctx, reports[i], control.BackupRequest{Here: true}, func() bool { return false })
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
	b, err := bs.backupHere(ctx)
	bs.noteTaker(ctx, bs.Name, err)
	return b, err
}

// taker is who takes the next backup. Of whoever has failed since the last round, that does
// not know.
func (bs *Backups) taker() string {
	o := bs.Latest().Observation
	bs.mu.Lock()
	o.Ledger.BackupFailed = bs.failed
	bs.mu.Unlock()
	return plan.BackupBy(o)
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
func (bs *Backups) backupHere(ctx context.Context) (cluster.Backup, error) {
	if bs.Store == nil {
		return cluster.Backup{}, fmt.Errorf("%w: this node has no store: set --store", control.ErrRefused)
	}
	select { // behind the one that is being taken: that one may lack what was written since
	case bs.turn <- struct{}{}:
		defer func() { <-bs.turn }()
	case <-ctx.Done():
		return cluster.Backup{}, context.Cause(ctx)
	}
	s := bs.Latest()
	o := s.Observation
	epoch := backupEpoch(o)
	switch {
	case !o.Etcd.Value().Healthy:
		return cluster.Backup{}, fmt.Errorf("%w: the local etcd is not healthy", control.ErrRefused)
	case epoch == 0:
		return cluster.Backup{}, fmt.Errorf("%w: the local data is not known to belong to the cluster's current epoch", control.ErrRefused)
	}
	in, fork, err := bs.placeInHistory(ctx, s, epoch)
	if err != nil {
		return cluster.Backup{}, err
	}
	began := time.Now()
	b, err := bs.takeHere(ctx, backup.Meta{Cluster: bs.Cluster, Epoch: epoch, By: bs.Name, Now: began, History: in, Fork: fork, WALDir: bs.WALDir()}, urgent(o))
	if err == nil {
		bs.Log.Info("backup taken", "key", b.Key, "revision", b.Revision, "bytes", b.Size, "stored_bytes", b.StoredSize, "took", time.Since(began))
	}
	return b, err
}

// backupEpoch is the charter's, unless the data on this disk is known to be of
// another epoch or cluster: 0, for what is stored of it would pass for what it is not.
func backupEpoch(o plan.Observation) cluster.Epoch {
	c := o.Ledger.Charter.Value()
	if o.OfAnother() || o.Disk.Stamp != nil && o.Disk.Stamp.Epoch != c.Epoch {
		return 0
	}
	return c.Epoch
}

// urgent says that a backup had better not rest for the sake of clients. Until it is
// there the log that waits for it is not stored; and etcd cannot use again what is
// deleted or written over meanwhile: of that a database above half of its quota has no room.
func urgent(o plan.Observation) bool {
	e := o.Etcd.Value()
	return o.Ledger.FullWanted || o.Ledger.Diverged || e.Quota > 0 && e.DBSize > e.Quota/2
}

func (bs *Backups) takeHere(ctx context.Context, meta backup.Meta, urgent bool) (cluster.Backup, error) {
	if bs.Take != nil {
		return bs.Take(ctx, bs.ClientURL(), meta, urgent)
	}
	c := bs.Dial(bs.ClientURL())
	defer c.Close()
	return backup.Take(ctx, c, bs.Sealed(), meta)
}

// Note records a backup that has just been taken.
func (bs *Backups) Note(b cluster.Backup) {
	bs.mu.Lock()
	bs.newest = &b
	known := slices.ContainsFunc(bs.listed, func(c cluster.Backup) bool { return c.Key == b.Key })
	if !known {
		bs.listed = append([]cluster.Backup{b}, bs.listed...)
	}
	bs.mu.Unlock()
	bs.Contents.NoteBackup(b)
}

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
	switch {
	case q.Here:
		return bs.backupHere(ctx)
	case bs.Store == nil:
		return cluster.Backup{}, fmt.Errorf("%w: this cluster has no store: set --store", control.ErrRefused)
	}
	return node.AtKeeper(ctx, bs.Node, node.Errand[cluster.Backup]{
		Passed: q.PassedOn, Wait: node.KeeperWait, Tries: backupTries,
		Here: func(*node.Snapshot) (cluster.Backup, error) { return bs.backupBy(ctx, bs.taker()) },
		There: func(k cluster.Report) (cluster.Backup, error) {
			return bs.backupFrom(ctx, k, control.BackupRequest{PassedOn: true}, func() bool { return bs.replaced(k) })
		},
	})
}

// List lists what the store holds.
func (bs *Backups) List(ctx context.Context) ([]cluster.Backup, error) {
	if bs.Store == nil {
		return nil, fmt.Errorf("%w: this cluster has no store: set --store", control.ErrRefused)
	}
	all, problems, err := backup.List(ctx, bs.Sealed())
	var errs []error
	for _, p := range problems {
		errs = append(errs, fmt.Errorf("%s: %w", p.Key, p.Err))
	}
	if err == nil && len(all) == 0 {
		err = errors.Join(errs...)
	}
	return all, err
}

// MayRestore says that the backup is there and ours; whether it is whole, each
// founder finds out before it counts.
func (bs *Backups) MayRestore(ctx context.Context, key string) error {
	if key == "" {
		return nil
	}
	if bs.Store == nil {
		return fmt.Errorf("%w: backup: without a store there are no backups", control.ErrRefused)
	}
	switch b, err := backup.Read(ctx, bs.Sealed(), key); {
	case err != nil:
		return fmt.Errorf("%w: backup: %w", control.ErrRefused, err)
	case b.Cluster != bs.Cluster:
		return fmt.Errorf("%w: backup: %s is of cluster %s", control.ErrRefused, key, b.Cluster)
	}
	return nil
}

// BackupUnpruned has a backup taken, and deletes no old ones afterwards.
func (bs *Backups) BackupUnpruned(ctx context.Context) (cluster.Backup, error) {
	b, err := bs.backupAt(ctx, bs.taker())
	if err == nil {
		bs.Note(b)
	}
	return b, err
}
