package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/flock"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// ErrNoRoom says that a disk is too full for a proof, or for what would be
// unpacked to it.
var ErrNoRoom = reserve.ErrNoRoom

// ProofDir is the name of a proof's own directory, which is deleted.
const ProofDir = "quorate-proof"

// Proof is what a restored backup turned out to hold. Hash is etcd's HashKV up
// to Revision of what is left after a compaction at Compact; two members with
// equal keys have equal hashes at equal revisions.
type Proof struct {
	Key      string        `json:"key"`
	Revision int64         `json:"revision"`
	Compact  int64         `json:"compact_revision"`
	Hash     uint32        `json:"hash"`
	Took     time.Duration `json:"took"` // nanoseconds
}

// Trial is what is to be proven, and with what.
type Trial struct {
	Backup cluster.Backup
	// Build makes the data directory, from the backup and maybe the log behind
	// it.
	Build   func(context.Context, Target) error
	Etcd    []string // the command that serves it
	Scratch string   // a directory that is deleted before and after
	// Compact is where the cluster is compacted, to which the hash is to be
	// comparable; 0: wherever the backup is.
	Compact int64
	// Revision is the one to hash the keys at, because the cluster has told its own
	// hash there: it may have compacted by the time that this one is known. 0, or one
	// that what is restored cannot tell: its newest.
	Revision int64
}

// Prove restores a backup into the scratch directory, has a real etcd serve it,
// and hashes its keys, compacted first where they can be, so that the hash can be
// held against a cluster's that has gone on. Nothing is left behind but what a
// crash leaves, which the next proof removes, or SweepProof. ErrDamaged is the
// backup's fault, ErrNoRoom the disk's; any other error is Build's, or proves nothing.
func Prove(ctx context.Context, t Trial) (p Proof, err error) {
	defer failure.During(&err, "restore-testing "+t.Backup.Key)
	began := time.Now()
	if errors.Is(free(t.Scratch), flock.ErrHeld) {
		return Proof{}, fmt.Errorf("another restore test is running in %s; wait for it to finish, or use another directory", t.Scratch)
	}
	defer os.RemoveAll(t.Scratch)
	if err := emptied(t.Scratch, RestoreNeeds(t.Backup, 0)); err != nil {
		return Proof{}, err
	}
	if dir, err := os.Open(t.Scratch); err == nil {
		defer dir.Close()
		_ = flock.File(dir, 0) // see free
	}
	err = Sparing(ctx, t.Scratch, func(ctx context.Context) (err error) {
		p, err = t.prove(ctx)
		return err
	})
	p.Key, p.Took = t.Backup.Key, time.Since(began)
	return p, err
}

// SweepProof removes what a proof below dir has left behind, up to twice a database,
// but not from under one that is at work. Where there are no locks, it stays.
func SweepProof(dir string) error {
	left := filepath.Join(dir, ProofDir)
	if free(left) != nil {
		return nil
	}
	return os.RemoveAll(left)
}

// free says that no proof is at work in a scratch directory: flock.ErrHeld, one is and
// holds the lock; any other error, nobody can tell.
func free(scratch string) error {
	release, err := flock.Lock(scratch, 0)
	defer release()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (t Trial) prove(ctx context.Context) (Proof, error) {
	const peer = "http://127.0.0.1:2380" // nobody listens there: replay has sockets of its own
	data := filepath.Join(t.Scratch, "etcd")
	err := t.Build(ctx, Target{DataDir: data, Name: "seed", PeerURL: peer, InitialCluster: "seed=" + peer, Token: "proof", Scratch: true, Sparing: true})
	if err != nil {
		return Proof{}, err
	}
	if t.Revision, err = t.comparable(datadir.ToBackendFileName(data)); err != nil {
		return Proof{}, err
	}
	if err := replay(ctx, t.Etcd, data, filepath.Join(t.Scratch, "etcd.log")); err != nil {
		if ctx.Err() == nil {
			err = errors.Join(err, viewDB(datadir.ToBackendFileName(data), readAll)) // whether that is why
		}
		return Proof{}, err
	}
	p, err := hashOf(ctx, datadir.ToBackendFileName(data), t)
	if err == nil && p.Revision < t.Backup.Revision {
		err = fmt.Errorf("%w: it ends at revision %d, but its manifest says %d", ErrDamaged, p.Revision, t.Backup.Revision)
	}
	return p, err
}

// emptied makes the scratch directory anew, if its disk has that much room.
func emptied(scratch string, room int64) error {
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return err
	}
	return reserve.CheckScratch(scratch, room)
}

// comparable is the revision to hash at: the one that is wanted, or the newest of
// what is restored if that does not go as far. The etcd that serves it may add some,
// which no cluster has: leases run out there, too.
func (t Trial) comparable(db string) (rev int64, err error) {
	err = viewDB(db, func(tx *bbolt.Tx) error {
		if keys := tx.Bucket(schema.Key.Name()); keys != nil {
			rev = newestOf(keys)
		}
		return nil
	})
	if t.Revision >= t.Backup.Revision {
		rev = min(rev, t.Revision)
	}
	return rev, err
}

// readAll sees every page that is in use. Where etcd opens a database, bbolt does so
// in a goroutine of its own, whose panic nobody can catch.
func readAll(tx *bbolt.Tx) error {
	return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error {
		return b.ForEach(func(_, _ []byte) error { return nil })
	})
}

// hashOf opens a database as etcd does and hashes its keys. etcd panics on one
// that it cannot read; here that is damage.
func hashOf(ctx context.Context, db string, t Trial) (p Proof, err error) {
	defer damagedOnPanic(&err)
	lg := zap.NewNop()
	be := backend.NewDefaultBackend(lg, db)
	defer be.Close()
	kv := mvcc.NewStore(lg, be, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer kv.Close()
	if t.Compact > 0 && t.Compact <= t.Revision {
		done, err := kv.Compact(traceutil.TODO(), t.Compact)
		switch {
		case errors.Is(err, mvcc.ErrCompacted): // as far, or farther: the result says
		case err != nil:
			return Proof{}, err
		default:
			select {
			case <-done:
			case <-ctx.Done():
				return Proof{}, context.Cause(ctx)
			}
		}
	}
	at := max(t.Revision, kv.FirstRev())
	if at == kv.Rev() {
		at = 0 // where the compaction was, etcd would tell the hash of before it
	}
	hash, _, err := kv.HashStorage().HashByRev(at)
	return Proof{Revision: hash.Revision, Compact: hash.CompactRevision, Hash: hash.Hash}, err
}
