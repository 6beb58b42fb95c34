package backup

import (
	"fmt"
	"hash/maphash"
	"os"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Contents describes an etcd database file.
type Contents struct {
	Index    uint64 // of the last applied Raft entry
	Revision int64
	Keys     int64            // at Revision
	Size     int64            // of the pages in the file, in bytes
	Version  string           // the cluster version, such as 3.5.0; empty if none is recorded
	LastPut  *mvccpb.KeyValue // the newest put since the last compaction, or nil
	Users    Users            // only Inspect reads them
}

// Inspect reads every key of a database that no etcd has open. A bad file is ErrDamaged.
func Inspect(db string) (c Contents, err error) {
	if c, err = inspect(db, os.OpenFile); err == nil {
		c.Users, err = ReadUsers(db)
	}
	return c, err
}

// inspectFile is Inspect for an open file, which may have no name.
func inspectFile(f *os.File) (Contents, error) {
	return inspect(f.Name(), func(string, int, os.FileMode) (*os.File, error) { return scratch.Reopen(f) })
}

func inspect(db string, open func(string, int, os.FileMode) (*os.File, error)) (c Contents, err error) {
	err = inDB(db, &bbolt.Options{ReadOnly: true, Timeout: time.Second, OpenFile: open}, func(b *bbolt.DB) error { return b.View(c.read) })
	return c, err
}

func (c *Contents) read(tx *bbolt.Tx) error {
	meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
	if meta == nil || keys == nil {
		return fmt.Errorf("%w: it is a bbolt file without etcd's buckets", ErrDamaged)
	}
	c.Size = tx.Size()
	c.Index, _ = consistentIndex(tx) // etcd 3.4 records none before the first write
	if b := tx.Bucket(schema.Cluster.Name()); b != nil {
		c.Version = string(b.Get(schema.ClusterClusterVersionKeyName))
	}
	var compacted int64
	if at := meta.Get(schema.ScheduledCompactKeyName); at != nil {
		compacted = mvcc.BytesToRev(at).Main
	}
	c.Revision = max(1, compacted, newestOf(keys))
	live := newLiveKeys()
	err := keys.ForEach(func(revision, value []byte) error {
		kv := new(mvccpb.KeyValue)
		if err := proto.Unmarshal(value, kv); err != nil {
			return fmt.Errorf("%w: decoding a key: %w", ErrDamaged, err)
		}
		if live.apply(revision, kv.Key) && kv.ModRevision > compacted {
			c.LastPut = kv
		}
		return nil
	})
	c.Keys = live.count()
	return err
}

// CountKeys returns Contents.Keys of an intact database. It is faster than Inspect, because it reads no value.
func CountKeys(db string) (int64, error) {
	live := newLiveKeys()
	add := func(revision, record []byte) error {
		live.apply(revision, skim.KeyOf(record))
		return nil
	}
	err := viewDB(db, func(tx *bbolt.Tx) error { return tx.Bucket(schema.Key.Name()).ForEach(add) })
	return live.count(), err
}

// liveKeys are the keys that exist after some revisions. Hashes take less memory than keys.
type liveKeys struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

func newLiveKeys() liveKeys { return liveKeys{maphash.MakeSeed(), map[uint64]struct{}{}} }

func (l liveKeys) count() int64 { return int64(len(l.hashes)) }

// apply takes the next record of the key bucket, and reports whether it is a put.
func (l liveKeys) apply(revision, key []byte) bool {
	switch {
	case len(key) == 0: // the record of a revision bump
		return false
	case mvcc.IsTombstone(revision):
		delete(l.hashes, maphash.Bytes(l.seed, key))
		return false
	}
	l.hashes[maphash.Bytes(l.seed, key)] = struct{}{}
	return true
}
