package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/limits"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// Prover restores what a restore would take now, the newest backup and the log
// behind it, in a process of its own that takes only what is to spare, and hashes
// its keys so that the hash can be held against that of the cluster: as compacted
// there, and at that revision if the log goes as far. backup.ErrDamaged says that
// what is stored is no good, backup.ErrNoRoom that there is no place to try. So many
// writes are in the log behind that backup.
type Prover func(ctx context.Context, live etcd.Hash, dbSize, writes int64) (backup.Proof, error)

const (
	provenFile = "proven" // the key of the newest backup that is known to be proven
	// proofLook is how often a node asks itself whether it is its turn.
	proofLook = 2 * time.Second
	// proofLimit bounds one proof.
	proofLimit = 6 * time.Hour
	// proofLag is how long the log is given to be stored as far as etcd has told a
	// hash.
	proofLag = 2 * time.Second
	// proofTries are made when the cluster compacts during a proof, so that its
	// hash cannot be compared any more.
	proofTries = 3
)

// errDiffers is damage that no hash of the store tells: what is restored is not
// what the cluster holds.
var errDiffers = fmt.Errorf("%w: the restored keys differ from the cluster's", backup.ErrDamaged)

// proofs is what is known of proofs on this node; it has a lock of its own.
type proofs struct {
	every time.Duration // Parts.ProveEvery

	mu     sync.Mutex
	last   time.Time // when one was begun
	proven string    // the newest backup that was good, here or elsewhere
	at     time.Time // when the last here was found good
	noted  string    // the one that provenFile names; of watchProofs alone
	// damaged says that a proof here has found damage, when spoilt was the newest
	// backup, and that no newer one was restored since, here or elsewhere.
	damaged bool
	spoilt  string
	// failures counts the last tests here that did not complete, and failure is the last one's
	// error. They end when any node restores a backup that was not restored before.
	failures int
	failure  error

	markAgain, rereadAgain node.Backoff // of watchProofs alone

	results, rereads   *prometheus.CounterVec
	revision, duration prometheus.Gauge
}

// ProvenKey is the newest backup that somebody has restored and found good.
func (p *proofs) ProvenKey() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proven
}

func (p *proofs) begin(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = now
}

// age is the metric: -1 when nothing was proven here yet.
func (p *proofs) age() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.at.IsZero() {
		return -1
	}
	return time.Since(p.at).Seconds()
}

// recall reads what an earlier agent has proven here, so that a restart does not
// let it go.
func (p *proofs) recall(file string) {
	if text, err := os.ReadFile(file); err == nil {
		p.proven = strings.TrimSpace(string(text))
		p.noted = p.proven
	}
}

// restored notes what was restored and is the cluster's, by whomever: retention keeps it, and must know
// of it when that node is down.
func (p *proofs) restored(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if backup.CompareKeys(key, p.proven) > 0 {
		p.proven, p.failures = key, 0
	}
	p.damaged = p.damaged && backup.CompareKeys(key, p.spoilt) <= 0
}

// readable notes what could be restored, and not be compared: any that was is worth more.
func (p *proofs) readable(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proven, p.failures = cmp.Or(p.proven, key), 0
	p.damaged = p.damaged && backup.CompareKeys(key, p.spoilt) <= 0
}

// spoil notes damage, found while a backup was the newest.
func (p *proofs) spoil(newest string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.damaged, p.spoilt, p.failures = true, newest, 0
}

func (p *proofs) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures, p.failure = p.failures+1, err
}

// skip is fail for a lack of space or memory, which status shows at once.
func (p *proofs) skip(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failures, p.failure = max(p.failures+1, 2), err
}

// whyFailing returns the last error once two tests in a row have not completed. One alone may
// have met a restart or an outage of the store.
func (p *proofs) whyFailing() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failures < 2 {
		return ""
	}
	return p.failure.Error()
}

// IsRefusedForReserve reports that the cause in whyFailing is etcd's reserve.
func (p *proofs) IsRefusedForReserve() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failures >= 2 && reserve.Refused(p.failure)
}

// schedule returns what decides when the next test is due. tried is the epoch of the last one here.
func (p *proofs) schedule(tried cluster.Epoch) plan.Proving {
	p.mu.Lock()
	defer p.mu.Unlock()
	proven, _ := backup.Named(p.proven)
	return plan.Proving{Last: p.last, Tested: max(tried, proven.Epoch), Failures: p.failures}
}

func (p *proofs) isDamaged() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.damaged
}

// note writes the newest to the file, unless it is there. It is for one goroutine.
func (p *proofs) note(file string) error {
	key := p.ProvenKey() // nobody waits for a slow disk
	if key == p.noted {
		return nil
	}
	err := durable.WriteFile(file, []byte(key+"\n"), 0o600)
	if err == nil {
		p.noted = key
	}
	return err
}

// good notes what was found to be the cluster's, too.
func (p *proofs) good(proof backup.Proof) {
	p.mu.Lock()
	p.at, p.damaged = time.Now(), false
	p.mu.Unlock()
	p.revision.Set(float64(proof.Revision))
	p.duration.Set(proof.Took.Seconds())
}

// register makes the metrics.
func (p *proofs) register(n *node.Node) {
	p.revision = n.Gauge("last_verified_restore_revision", "Revision reached by this node's last successful restore test; 0 if there was none.")
	p.duration = n.Gauge("last_verified_restore_duration_seconds", "Duration of that restore test, excluding time spent throttled.")
	p.results = n.Counters("backup_proofs_total", "Restore tests run by this node, by result: good, uncompared (the cluster compacted past the restored revision), no_room, damaged, failed.", "result")
	p.rereads = n.Counters("backup_rereads_total", "Checks of older snapshots and log by this node after each restore test, by result: good, damaged, failed.", "result")
	n.GaugeFunc("last_verified_restore_age_seconds", "Time since this node's last successful restore test; -1 if there was none.", p.age)
	n.GaugeFunc("backup_damaged", "1 after this node's restore test found damage, until any node restores a newer backup.",
		func() float64 { return node.OneIf(p.isDamaged()) })
}

// HearProven notes a backup that another node has restore-tested.
func (bs *Backups) HearProven(key string) { bs.proofs.restored(key) }

// watchProofs restores what is stored whenever it is this node's turn.
func (bs *Backups) watchProofs(ctx context.Context) {
	if bs.Prove == nil || bs.ProveEvery <= 0 {
		return
	}
	var tried cluster.Epoch
	var reread time.Time
	for clock.Sleep(ctx, proofLook); ctx.Err() == nil; clock.Pause(ctx, proofLook) {
		bs.noteProven()
		o := bs.Latest().Observation
		p := bs.proofs.schedule(tried)
		p.Every, p.Began, p.Newest = bs.ProveEvery, bs.Since, bs.catalog.newestBackup(o)
		if due, _ := plan.ProvesBackup(o, p); due && !bs.stores.StoreLags() { // what it lacks for now would count as damage
			tried = p.Newest.Epoch
			bs.proofs.begin(time.Now())
			bs.proveNow(ctx)
			bs.noteProven()
			if bs.proofs.whyFailing() == "" || time.Since(reread) >= bs.ProveEvery { // not after every retry
				reread = time.Now()
				bs.reread(ctx)
			}
		}
		bs.retryAfterTest(ctx)
	}
}

func (bs *Backups) noteProven() {
	if err := bs.proofs.note(bs.Path(provenFile)); err != nil {
		bs.Log.Debug("could not record the restore-tested backup locally", "error", err)
	}
}

// proveNow does it, and says what came out.
func (bs *Backups) proveNow(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, proofLimit)
	defer cancel()
	c := bs.Dial(bs.ClientURL())
	defer c.Close()
	proof, compared, err := bs.prove(ctx, c)
	switch err = overdue(ctx, err); {
	case errors.Is(ctx.Err(), context.Canceled):
	case errors.Is(err, backup.ErrNoRoom), errors.Is(err, limits.ErrNoMemory):
		err = skipped(err)
		bs.proofs.skip(err)
		bs.proofs.results.WithLabelValues("no_room").Inc()
		bs.Log.Warn("the restore test did not complete", "error", err)
	case errors.Is(err, backup.ErrDamaged):
		newest := ""
		if b := bs.catalog.newestBackup(bs.Latest().Observation); b != nil {
			newest = b.Key
		}
		bs.proofs.spoil(newest)
		bs.reach.damageFound.Add(1)
		bs.proofs.results.WithLabelValues("damaged").Inc()
		bs.startAnew(ctx, err)
	case err != nil:
		bs.proofs.fail(err)
		bs.proofs.results.WithLabelValues("failed").Inc()
		bs.Log.Warn("the restore test did not complete", "error", err)
	default:
		result := "uncompared"
		if compared {
			result = "good"
			bs.proofs.good(proof)
			bs.proofs.restored(proof.Key)
			bs.markProven(ctx, proof.Key)
		}
		bs.proofs.readable(proof.Key)
		bs.proofs.results.WithLabelValues(result).Inc()
		passed := "restore test passed"
		if bs.NoticeOf(node.V2Keys) != "" {
			passed += " for the v3 keys only; the v2 keys are in no backup"
		}
		bs.Log.Info(passed, "backup", proof.Key, "revision", proof.Revision, "compared", compared, "took", proof.Took)
	}
}

// overdue replaces the result of work that proofLimit has ended.
func overdue(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("it did not finish within %s; check the store's speed and this machine's load", proofLimit)
	}
	return err
}

// writesBehind is how many revisions the newest backup is behind one.
func (bs *Backups) writesBehind(revision int64) int64 {
	if b := bs.catalog.newestBackup(bs.Latest().Observation); b != nil {
		return revision - b.Revision
	}
	return revision
}

// prove restores, and holds the hash of the keys against that of our own etcd,
// which is not the one that the backup is of, as a rule.
func (bs *Backups) prove(ctx context.Context, c *etcd.Client) (proof backup.Proof, compared bool, err error) {
	for range proofTries {
		live, err := c.HashKV(ctx, 0)
		if err != nil {
			return backup.Proof{}, false, err
		}
		clock.Sleep(ctx, proofLag)
		if err := bs.proofFitsMemory(ctx, c, live); err != nil {
			return proof, false, err
		}
		if proof, err = bs.Prove(ctx, live, bs.dbSize(), bs.writesBehind(live.Revision)); err != nil {
			return proof, false, err
		}
		now, err := live, error(nil)
		if proof.Revision != live.Revision || proof.Compact != live.Compact {
			now, err = c.HashKV(ctx, proof.Revision)
		}
		switch {
		case ctx.Err() != nil:
			return proof, false, ctx.Err()
		case err != nil && !errors.Is(err, etcd.ErrCompacted) && !errors.Is(err, etcd.ErrFutureRevision):
			return proof, false, err
		case err != nil || now.Compact != proof.Compact: // it has compacted meanwhile
		case now.Hash != proof.Hash:
			return proof, false, fmt.Errorf("%w: at revision %d their hash is %d, the cluster's %d", errDiffers, proof.Revision, proof.Hash, now.Hash)
		default:
			return proof, true, nil
		}
		if live.Compact > proof.Revision {
			break // and it will not get better
		}
	}
	return proof, false, nil
}

// startAnew replaces what is damaged: a full snapshot, and a new chain of the log
// on it. Nothing is deleted.
func (bs *Backups) startAnew(ctx context.Context, why error) {
	bs.Log.Error("restore test failed: the stored backups are damaged; taking a new full snapshot", "error", why)
	b, err := bs.Backup(ctx, control.BackupRequest{})
	if bs.stores.shipping != nil { // the old chain goes on until then: it may reach farther than what is damaged
		bs.stores.shipping.Restart("a proof has failed: "+why.Error(), b.Index)
	}
	if err != nil {
		bs.Log.Warn("backup failed", "error", err)
		return
	}
	bs.Log.Info("stored a new full snapshot", "key", b.Key, "revision", b.Revision)
	bs.proofs.begin(time.Now().Add(-bs.ProveEvery * 9 / 10)) // it is to be proven soon, but not all the time
}

// Rereader reads again what a proof does not, for only a restore to an earlier moment
// needs it: a bounded part of the log, and one of the older backups, another one as a
// rule each time. It tells what is damaged of that. An error says nothing of what is stored.
type Rereader func(ctx context.Context, dbSize int64) (damaged []string, err error)

// reread tells of damage that no new snapshot mends: it stays until retention lets it
// go, or somebody brings it back from a copy. It may take hours, so it waits while the
// newest snapshot is one that replaces damage: that is to be proven first.
func (bs *Backups) reread(ctx context.Context) {
	if bs.Reread == nil || bs.proofs.isDamaged() || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, proofLimit)
	defer cancel()
	damaged, err := bs.Reread(ctx, bs.dbSize())
	if err = overdue(ctx, err); errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	bs.JobResult(rereadJob, err)
	bs.proofs.rereadAgain.Note(err, retryWithin(bs.ProveEvery))
	switch {
	case err != nil:
		bs.proofs.rereads.WithLabelValues("failed").Inc()
	case len(damaged) > 0:
		bs.reach.damageFound.Add(1)
		bs.proofs.rereads.WithLabelValues("damaged").Inc()
		bs.Log.Error("older snapshots or log segments are damaged; some earlier moments cannot be restored", "damaged", damaged)
	default:
		bs.proofs.rereads.WithLabelValues("good").Inc()
	}
}
