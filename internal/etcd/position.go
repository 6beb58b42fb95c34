package etcd

import (
	"encoding/binary"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Position returns the last Raft index that a stopped member's database has applied, and the
// revision that it reached.
func Position(etcdDir string) (applied uint64, revision int64, err error) {
	number := func(b []byte) uint64 {
		if len(b) < 8 {
			return 0
		}
		return binary.BigEndian.Uint64(b)
	}
	err = inDatabase(datadir.ToBackendFileName(etcdDir), func(tx *bolt.Tx) error {
		meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
		if meta == nil || keys == nil {
			return errors.New("it lacks etcd's buckets")
		}
		newest, _ := keys.Cursor().Last()
		applied = number(meta.Get(schema.MetaConsistentIndexKeyName))
		revision = int64(max(1, number(newest), number(meta.Get(schema.ScheduledCompactKeyName))))
		return nil
	})
	if err != nil {
		return 0, 0, fmt.Errorf("reading the database in %s: %w", etcdDir, err)
	}
	return applied, revision, nil
}
