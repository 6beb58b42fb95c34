package backup

import (
	"fmt"
	"hash/maphash"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

// Contents describes an etcd database file.
type Contents struct {
	Index    uint64 // of the last applied Raft entry
	Revision int64
	Keys     int64            // at Revision
	Version  string           // the cluster version, such as 3.5.0; empty if none is recorded
	LastPut  *mvccpb.KeyValue // the newest put since the last compaction, or nil

	users *users // nil: authentication is off
}

// Inspect reads every key of a database that no etcd has open. A bad file is ErrDamaged.
func Inspect(db string) (Contents, error) { return inspect(db, os.OpenFile) }

// inspectFile is Inspect for an open file, which may have no name.
func inspectFile(f *os.File) (Contents, error) {
	return inspect(f.Name(), func(name string, _ int, _ os.FileMode) (*os.File, error) {
		fd, err := syscall.Dup(int(f.Fd())) // bbolt closes it
		if err != nil {
			return nil, err
		}
		return os.NewFile(uintptr(fd), name), nil
	})
}

func inspect(db string, open func(string, int, os.FileMode) (*os.File, error)) (c Contents, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: reading the database: %v", ErrDamaged, p)
		}
	}()
	err = inDB(db, &bbolt.Options{ReadOnly: true, Timeout: time.Second, OpenFile: open}, func(b *bbolt.DB) error { return b.View(c.read) })
	return c, err
}

func (c *Contents) read(tx *bbolt.Tx) error {
	meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
	if meta == nil || keys == nil {
		return fmt.Errorf("%w: it is a bbolt file without etcd's buckets", ErrDamaged)
	}
	c.Index, _ = consistentIndex(tx) // etcd 3.4 records none before the first write
	if b := tx.Bucket(schema.Cluster.Name()); b != nil {
		c.Version = string(b.Get(schema.ClusterClusterVersionKeyName))
	}
	var compacted int64
	if at := meta.Get(schema.ScheduledCompactKeyName); at != nil {
		compacted = mvcc.BytesToRev(at).Main
	}
	c.Revision = max(1, compacted, newestOf(keys))
	live, seed := map[uint64]struct{}{}, maphash.MakeSeed() // hashes take less memory than keys
	err := keys.ForEach(func(revision, value []byte) error {
		kv := new(mvccpb.KeyValue)
		switch err := proto.Unmarshal(value, kv); {
		case err != nil:
			return fmt.Errorf("%w: decoding a key: %w", ErrDamaged, err)
		case len(kv.Key) == 0: // the record of a revision bump
		case mvcc.IsTombstone(revision):
			delete(live, maphash.Bytes(seed, kv.Key))
		default:
			live[maphash.Bytes(seed, kv.Key)] = struct{}{}
			if kv.ModRevision > compacted {
				c.LastPut = kv
			}
		}
		return nil
	})
	if c.Keys = int64(len(live)); err == nil {
		c.users, err = readUsers(tx)
	}
	return err
}
