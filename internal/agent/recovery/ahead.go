package recovery

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/limits"
)

// A node restores while its claim stands, so that the wait hides the work. The result has no
// members of the new epoch, no stamp and a name that nothing installs. Only stageFrom uses it,
// after the bootstrap record, and only for the same source.

// source identifies the data of a restore. Equal sources give equal keys and revisions.
type source struct {
	// A snapshot, and the end of the stored log after it.
	backup, sha256, logSHA256 string
	// Or this member's log, by its last entry, and the etcd that applies it.
	cluster     cluster.ClusterID
	member      cluster.MemberID
	term, index uint64
	etcd        cluster.Version

	last uint64 // the last entry to apply; 0: all
}

func backupSource(s cluster.Seed) source {
	return source{backup: s.Backup, sha256: s.SHA256, logSHA256: s.Log.SHA256, last: s.Rewind.Index}
}

func logSource(d cluster.Disk, etcd cluster.Version, last uint64) source {
	return source{cluster: d.ClusterID, member: d.MemberID, term: d.Term, index: d.Index, etcd: etcd, last: last}
}

// earlyRestore is one restore in advance. The methods of a nil one do nothing.
type earlyRestore struct {
	from   source
	dir    string
	cancel context.CancelFunc
	tries  int           // of this source, before this one
	done   chan struct{} // closed once the next three are set

	version cluster.Version
	err     error
	ended   time.Time
}

// mayRepeat reports that etcd wrote during the copy, as it does while it compacts, and that the
// pause is over. The pause doubles, because each try copies the database.
func (e *earlyRestore) mayRepeat() bool {
	return errors.Is(e.failure(), backup.ErrChanged) && time.Since(e.ended) >= time.Second<<min(e.tries, 10)
}

// failure is nil until the restore has failed.
func (e *earlyRestore) failure() error {
	if async.Closed(e.done) {
		return e.err
	}
	return nil
}

func (e *earlyRestore) dataDir() string { return filepath.Join(e.dir, "restored") }

// gives waits for the restore if it is of that source, and reports whether it has succeeded.
func (e *earlyRestore) gives(ctx context.Context, from source) bool {
	if e == nil || e.from != from {
		return false
	}
	select {
	case <-e.done:
		return e.err == nil
	case <-ctx.Done():
		return false
	}
}

// discard ends the restore and deletes its files. What it cannot delete, Sweep does.
func (e *earlyRestore) discard() {
	if e != nil {
		e.cancel()
		<-e.done
		_ = os.RemoveAll(e.dir)
	}
}

// ahead holds the one earlyRestore of a node.
type ahead struct {
	// interrupted says that the last agent died while it had one. That restore may have been the cause,
	// and each restart begins the wait again, so there is no other in this outage. Only the loop uses it.
	interrupted bool

	current atomic.Pointer[earlyRestore] // whoever swaps one out must discard it
	// likely is what SearchAhead has found in this outage; nil: it has not searched.
	likely atomic.Pointer[cluster.Fact[cluster.Backup]]
}

// restores reports that the restore has taken over this verified snapshot.
func (a *ahead) restores(b cluster.Backup) bool {
	e := a.current.Load()
	return e != nil && e.from.backup == b.Key && e.from.sha256 == b.SHA256 && e.failure() == nil
}

// SearchAhead downloads the newest backup as soon as a recovery expects to need one. The planner
// never sees the result: its own search comes later, so that it finds an upload that was under way.
func (rc *Recovery) SearchAhead(ctx context.Context, o plan.Observation) {
	if rc.ahead.likely.Load() != nil || !plan.ExpectsBackup(o) {
		return
	}
	found, err := rc.Search(ctx, o.Disk, "", false, cluster.Backup{})
	if err != nil || !found.Backup.Known() { // the planner's search reports why
		found.Backup = cluster.Absent[cluster.Backup]()
	}
	rc.ahead.likely.Store(&found.Backup)
	rc.Wake()
}

// WorkAhead starts the restore that the planner expects, in the background. A veto or a quorum
// discards it. The loop calls this in every round.
func (rc *Recovery) WorkAhead(ctx context.Context, o plan.Observation) {
	if lives := o.Etcd.Value().HasQuorum() || plan.Led(o); lives || plan.Vetoed(o) {
		rc.ahead.interrupted = rc.ahead.interrupted && !lives
		rc.ahead.likely.Store(nil)
		if e := rc.ahead.current.Swap(nil); e != nil {
			rc.Log.Info("discarding the restore in the scratch directory", "has_quorum", lives, "vetoed", !lives)
			rc.Work.Go(e.discard)
		}
		return
	}
	if likely := rc.ahead.likely.Load(); likely != nil && likely.Known() && o.Ledger.Backup.Unknown() {
		o.Ledger.Backup = *likely
	}
	expected := plan.ExpectedRestore(o)
	switch seed := expected.Seed; seed.Kind {
	case cluster.SeedBackup:
		replays := seed.Log != cluster.LogEnd{} || o.Disk.State != cluster.DiskEmpty // else the search has unpacked all of it
		if from := backupSource(seed); replays && rc.mayRestoreEarly(o, from) {
			rc.restoreEarly(ctx, from, func(ctx context.Context, t backup.Target) (cluster.Version, error) {
				return rc.restoreBackup(ctx, seed, t)
			})
		}
	case cluster.SeedSurvivor:
		if from := logSource(o.Disk, expected.Etcd.Version, 0); seed.Rewind.Index == 0 && rc.mayRestoreEarly(o, from) {
			wrote, missing := rc.EtcdFor(ctx, expected.Etcd)
			rc.restoreEarly(ctx, from, func(ctx context.Context, t backup.Target) (cluster.Version, error) {
				if missing != nil {
					return cluster.Version{}, missing
				}
				return wrote.Version, rc.Builder.SeedFromSurvivor(ctx, backup.Survivor{
					Etcd: wrote.Command(), DataDir: rc.Etcd.DataDir, Running: &o.Disk, Scratch: t.DataDir + "-copy", Target: t})
			})
		}
	}
}

// mayRestoreEarly reports that this source is worth a try, and that the try cannot hold up the recovery.
func (rc *Recovery) mayRestoreEarly(o plan.Observation, from source) bool {
	if e := rc.ahead.current.Load(); e != nil && e.from == from && !e.mayRepeat() {
		return false
	}
	err := rc.obstacleToEarlyRestore(o)
	rc.WarnOnce("the restore will begin only after the wait for a veto", err)
	return err == nil
}

func (rc *Recovery) obstacleToEarlyRestore(o plan.Observation) error {
	if rc.ahead.interrupted {
		return errors.New("the agent died after it had begun this restore before")
	}
	if !o.Process.Running {
		return nil
	}
	db, err := os.Stat(datadir.ToBackendFileName(rc.Etcd.DataDir))
	if err == nil && !fitsSecondEtcd(append(limits.OfMachine(), limits.OfControlGroups(os.Getpid())...), uint64(db.Size())) {
		return errors.New("there is not enough free memory for a second etcd")
	}
	return err
}

// fitsSecondEtcd reports that there is memory to open a database of that size once more. With small
// keys that takes about three times its size. It never takes more than is in use with the first etcd.
func fitsSecondEtcd(uses []limits.Use, size uint64) bool {
	return !slices.ContainsFunc(uses, func(u limits.Use) bool {
		return u.Resource == limits.Memory && u.Used+min(u.Used, 4*size+256<<20) > u.Limit
	})
}

// restoreEarly replaces the restore in advance. A failure counts for nothing: the step tries again.
func (rc *Recovery) restoreEarly(ctx context.Context, from source, build func(context.Context, backup.Target) (cluster.Version, error)) {
	ctx, cancel := context.WithCancel(ctx)
	e := &earlyRestore{from: from, dir: filepath.Join(rc.Beside(), aheadPrefix+node.Nonce()), cancel: cancel, done: make(chan struct{})}
	previous := rc.ahead.current.Swap(e)
	if previous != nil && previous.from == from {
		e.tries = previous.tries + 1
	}
	rc.Work.Go(func() {
		defer close(e.done)
		previous.discard()
		rc.Log.Info("restoring into a scratch directory while waiting for a veto; nothing is installed before the new epoch begins")
		began, into := time.Now(), backup.ScratchTarget(e.dataDir())
		into.Scratch = false // the database is synced now, and not after the wait
		if e.err = durable.MkdirAll(e.dir, 0o700); e.err == nil {
			e.version, e.err = build(ctx, into)
		}
		switch e.ended = time.Now(); {
		case e.err == nil:
			rc.Log.Info("restored into the scratch directory", "took", e.ended.Sub(began).Round(time.Millisecond))
		case ctx.Err() == nil:
			rc.Log.Info("could not restore into the scratch directory; the recovery does not depend on it", "error", e.err)
		}
	})
}
