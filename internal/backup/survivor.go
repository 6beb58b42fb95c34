package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// Survivor is the disk of a member whose cluster has lost its quorum for good.
type Survivor struct {
	// Etcd is the command before etcd's own flags: {"quorate", "etcd"}, or a
	// binary. It must be of the version that wrote the data.
	Etcd []string
	// DataDir is etcd's. It is only read.
	DataDir string
	// Running is what DataDir holds, if its etcd may still run; nil: it is stopped. The result is
	// then of exactly that log, or the error is ErrChanged.
	Running *cluster.Disk
	// Scratch is a directory that must not exist or be empty, on the target's
	// file system, which has room for a copy. It is removed whatever happens.
	Scratch string
	Target  Target
	// Last is the last entry to apply. 0: the whole log.
	Last uint64
	// Replay applies the whole log of a copy of the data to its database. If it is nil, Etcd does.
	Replay func(ctx context.Context, dataDir string) error
}

// SeedFromSurvivor builds the target's data directory from everything that the
// survivor's disk holds, its write-ahead log included: an acknowledged write
// may be in the log of one member alone and not yet in its database. A copy of
// the directory gets its whole log committed and is run by etcd itself, alone
// and unreachable, until all of it is applied; the database it leaves is the
// seed. When it returns nil the target is durable; when not, nothing is left
// of it. The survivor's own directory stays as it is, always.
func SeedFromSurvivor(ctx context.Context, s Survivor) (err error) {
	if err := s.check(); err != nil {
		return fmt.Errorf("restoring from a surviving member: %w", err)
	}
	defer func() {
		err = errors.Join(err, os.RemoveAll(s.Scratch))
	}()
	if err := s.seed(ctx); err != nil {
		return fmt.Errorf("restoring from the surviving member's data in %s: %w", s.DataDir, err)
	}
	return nil
}

func (s Survivor) check() error {
	if len(s.Etcd) == 0 {
		return errors.New("no etcd binary is available")
	}
	need, err := SurvivorNeeds(s.DataDir)
	if err != nil {
		return err
	}
	for _, dir := range []string{s.Scratch, s.Target.DataDir} {
		if err := vacant(dir); err != nil {
			return err
		}
	}
	return roomFor(filepath.Dir(s.Target.DataDir), need)
}

// SurvivorNeeds returns the free space that SeedFromSurvivor needs for a data directory.
func SurvivorNeeds(dataDir string) (int64, error) {
	size, err := dirSize(datadir.ToMemberDir(dataDir))
	if err != nil {
		return 0, err
	}
	return size + 2*walRoom, nil
}

func (s Survivor) seed(ctx context.Context) error {
	copied := filepath.Join(s.Scratch, "etcd")
	if err := s.copyTo(ctx, copied); err != nil {
		return err
	}
	disk := etcd.ReadDisk(s.Scratch, copied)
	if disk.State != cluster.DiskData {
		return fmt.Errorf("the copied data directory is %q: %s", disk.State, disk.Detail)
	}
	if r := s.Running; r != nil && (r.ClusterID != disk.ClusterID || r.Term != disk.Term || r.Index != disk.Index) {
		return fmt.Errorf("%w: its log now ends at term %d, index %d", ErrChanged, disk.Term, disk.Index)
	}
	if err := s.replay(ctx, copied); err != nil {
		return err
	}
	db := datadir.ToBackendFileName(copied)
	if err := holds(db, disk.Index); err != nil {
		return err
	}
	return build(ctx, []Target{s.Target}, func(own string) error { return os.Rename(db, own) })
}

// ErrChanged says that a running etcd wrote to its data while that was copied.
var ErrChanged = errors.New("etcd changed its data during the copy")

// copyTo copies the data with its whole log committed. bbolt overwrites no page of its newest
// transaction, so a copy of an open database is whole unless another transaction has committed.
func (s Survivor) copyTo(ctx context.Context, dst string) error {
	do := func(unchanged func() error) error {
		return etcd.ForceCommit(dst, s.DataDir, s.Last, func() error { return cmp.Or(context.Cause(ctx), unchanged()) })
	}
	if s.Running == nil {
		return do(func() error { return nil })
	}
	return whileUnchanged(datadir.ToBackendFileName(s.DataDir), do)
}

// whileUnchanged runs do, and returns ErrChanged if the database has committed a transaction
// meanwhile. do can make the same check, to give up early.
func whileUnchanged(db string, do func(unchanged func() error) error) error {
	before, err := lastCommit(db)
	if err != nil {
		return err
	}
	unchanged := func() error {
		now, err := lastCommit(db)
		if err == nil && !bytes.Equal(before, now) {
			return ErrChanged
		}
		return err
	}
	failed := do(unchanged)
	return cmp.Or(unchanged(), failed)
}

// lastCommit returns the meta page of a database's newest transaction.
func lastCommit(db string) ([]byte, error) {
	f, err := os.Open(db)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	_, meta, err := newestMeta(f)
	return meta, err
}

func (s Survivor) replay(ctx context.Context, dataDir string) error {
	if s.Replay != nil {
		return s.Replay(ctx, dataDir)
	}
	return replay(ctx, s.Etcd, dataDir, filepath.Join(s.Scratch, "etcd.log"))
}

// holds checks that a stopped member's database has applied every entry up to
// index: the one proof that no acknowledged write is left behind.
func holds(db string, index uint64) error {
	applied, err := IndexOf(db)
	if err == nil && applied < index {
		err = fmt.Errorf("etcd applied the log up to entry %d of %d", applied, index)
	}
	return err
}

func consistentIndex(tx *bbolt.Tx) (uint64, error) {
	meta := tx.Bucket(schema.Meta.Name())
	if meta == nil {
		return 0, errors.New("the database has no meta bucket")
	}
	index := meta.Get(schema.MetaConsistentIndexKeyName)
	if len(index) != 8 {
		return 0, errNoIndex
	}
	return binary.BigEndian.Uint64(index), nil
}

var errNoIndex = errors.New("the database has no consistent index")

// dirSize follows dir if that is a link. It leaves out the next WAL file, which etcd allocates in advance.
func dirSize(dir string) (n int64, err error) {
	err = filepath.WalkDir(dir+string(filepath.Separator), func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || filepath.Ext(name) == ".tmp" {
			return err
		}
		info, err := d.Info()
		if err == nil {
			n += info.Size()
		}
		return err
	})
	return n, err
}

// CopyMember copies a member's WAL and database into a new data directory, if there is room for a
// restore from that copy too.
func CopyMember(dst, dataDir string) error {
	size, err := dirSize(datadir.ToMemberDir(dataDir))
	if err == nil {
		err = roomFor(filepath.Dir(dst), 2*size+2*walRoom)
	}
	if err == nil {
		err = os.MkdirAll(dst, 0o700)
	}
	if err != nil {
		return err
	}
	return etcd.CopyDir(datadir.ToMemberDir(dst), datadir.ToMemberDir(dataDir))
}
