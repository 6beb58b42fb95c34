package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	// walRoom is what etcd allocates for the first files of a write-ahead log.
	walRoom = 192 << 20
	// amendSpare is what an amendment leaves free on the disk: how much a database
	// grows by it was a guess.
	amendSpare = 32 << 20
)

// Target is the data directory to build for one founder.
type Target struct {
	// DataDir is a staging directory: it must not exist, or be empty. The
	// caller renames it into place.
	DataDir        string
	Name           string // the founder's
	PeerURL        string // the founder's; several are parted by commas
	InitialCluster string // of all founders, as etcd's --initial-cluster
	Token          string // fresh for each epoch
	// Settle, if set, gets the database before the members are put in. It may change the file, and
	// returns the Token and the Bump of all targets. Of several targets the first one's counts. The caller must
	// clear the parent of DataDir after a crash.
	Settle func(ctx context.Context, db string) (token string, bump uint64, err error)
	// Bump is added to the revision, and everything up to there marked
	// compacted, so that a watcher from before gets an error. 0 does neither.
	Bump uint64
	// Progress, if set, is told the bytes of the database on disk so far.
	Progress func(done int64)
	// Unpacked, if it is of the backup that is restored, and on the directory's
	// file system, is taken for its database: nothing is read again. Of several
	// targets the first one's counts.
	Unpacked *Unpacked
	// Scratch is a directory that nobody keeps, on the disk of a living etcd: nothing
	// of it is made durable. Of several targets the first one's counts.
	Scratch bool
	// Sparing keeps the restore out of etcd's reserve. Only a recovery goes without. Of several
	// targets the first one's counts.
	Sparing bool
}

// Restore builds the target's data directory from a backup, in one pass: the
// database is checked while it streams to its place, and nothing is made of
// damaged bytes (ErrDamaged). When it returns nil, all of it is durable; when
// not, nothing is left. A crash leaves a directory that has not been renamed,
// which the caller clears before the next try.
func Restore(ctx context.Context, st Store, b cluster.Backup, into Target) error {
	return RestoreAll(ctx, st, b, Amendment{}, into)
}

// Amendment changes a database before its new members are put in.
type Amendment struct {
	// Do works on a closed file, which it need not sync; nil: nothing. Its context ends
	// before the disk is full.
	Do   func(ctx context.Context, db string) error
	Room int64 // bytes that must be free for it at the begin
}

// RestoreAll is Restore for several targets out of one download: all are built
// or none is left. ErrNoRoom says that a disk is too full, or that the amendment has filled it.
func RestoreAll(ctx context.Context, st Store, b cluster.Backup, amend Amendment, into ...Target) error {
	have := into[0].Unpacked
	there := int64(0)
	if have.Is(b) {
		there = b.Size
	}
	restore := func(ctx context.Context) error {
		return build(ctx, into, func(db string) error {
			err := fetch(ctx, st, b, into[0], db)
			if err == nil && amend.Do != nil {
				err = CompleteIndex(db, b)
			}
			if err == nil && amend.Do != nil {
				err = reserve.Rule(roomToAmend).During(ctx, filepath.Dir(db), func(ctx context.Context) error { return amend.Do(ctx, db) })
			}
			return err
		})
	}
	err := room(into, RestoreNeeds(b, amend.Room), there)
	switch {
	case err != nil:
	case into[0].Sparing:
		err = reserve.Rule(reserve.CheckRestore).During(ctx, filepath.Dir(into[0].DataDir), restore)
	default:
		err = restore(ctx)
	}
	if err != nil {
		return fmt.Errorf("restoring %s: %w", b.Key, err)
	}
	return nil
}

// room refuses targets that hold anything, and disks that cannot hold them all
// beside what is there already.
func room(into []Target, each, there int64) error {
	for _, t := range into {
		if err := vacant(t.DataDir); err != nil {
			return err
		}
		dir, need := filepath.Dir(t.DataDir), each*int64(len(into))-there
		if into[0].Sparing {
			if err := reserve.CheckRestore(dir, need); err != nil {
				return err
			}
		}
		if err := roomFor(dir, need); err != nil {
			return fmt.Errorf("%w: %w", ErrNoRoom, err)
		}
	}
	return nil
}

// roomToAmend protects the restore itself, on any disk; see roomFor.
func roomToAmend(dir string, need int64) error {
	if err := roomFor(dir, need+amendSpare); err != nil {
		return fmt.Errorf("%w: %w", ErrNoRoom, err)
	}
	return nil
}

// fetch puts the backup's database into a new file: the one that is unpacked
// already, or else out of the store.
func fetch(ctx context.Context, st Store, b cluster.Backup, into Target, name string) error {
	if into.Unpacked.Is(b) && into.Unpacked.give(name) == nil {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if into.Scratch {
		return download(ctx, st, b, &gentle{File: f}, into.Progress)
	}
	return download(ctx, st, b, newPaced(f), into.Progress)
}

// download writes the backup's database, and closes the file.
func download(ctx context.Context, st Store, b cluster.Backup, out io.WriteCloser, progress func(int64)) error {
	w := io.Writer(out)
	if progress != nil {
		w = io.MultiWriter(w, &teller{tell: progress})
	}
	return errors.Join(unpack(ctx, st, b, w), out.Close())
}

// teller reports progress each time another 16 MiB have passed.
type teller struct {
	tell       func(int64)
	done, told int64
}

func (t *teller) Write(p []byte) (int, error) {
	t.done += int64(len(p))
	if t.done-t.told >= 16<<20 {
		t.told = t.done
		t.tell(t.done)
	}
	return len(p), nil
}

// vacant refuses a target that holds anything: nothing is ever overwritten.
func vacant(dir string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty", dir)
	}
	return nil
}

// roomFor refuses before a disk fills up: inside a restore, a full disk is a
// panic in a goroutine of etcd's that nobody can catch.
func roomFor(dir string, bytes int64) error {
	free, err := volume.Free(dir)
	if err != nil {
		return fmt.Errorf("checking the free space of %s: %w", dir, err)
	}
	if free < bytes {
		return reserve.WithQuarantined(&SpaceError{dir, free, bytes}, dir)
	}
	return nil
}

// SpaceError says how many bytes a directory has free, and how many are needed.
type SpaceError struct {
	Dir        string
	Free, Need int64
}

func (e *SpaceError) Error() string {
	return fmt.Sprintf("%s has %d MiB free and %d MiB are needed", e.Dir, e.Free>>20, e.Need>>20)
}

// RestoreNeeds returns the free space that a restore needs, with an amendment's Room.
func RestoreNeeds(b cluster.Backup, amendment int64) int64 { return b.Size + amendment + walRoom }

// syncTree makes every file of the directory and every name in it durable,
// and its own name in its parent.
func syncTree(dir string) error {
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return syncOne(name)
	})
	if err != nil {
		return err
	}
	return syncOne(filepath.Dir(dir))
}

func syncOne(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
