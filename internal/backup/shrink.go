package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
)

const (
	// shrinkBatch is how many bytes are copied in one transaction.
	shrinkBatch = 32 << 20
	// shrinkFill is how full the pages get, as in etcd's defragmentation.
	shrinkFill = 0.9
)

// Shrink defragments a closed database, because etcd's quota counts the whole file. With compact it
// also drops all but the newest revision of each key: the caller must then mark the rest as compacted,
// which Target.Bump does. It needs space for the result beside db. Without that it returns a
// *SpaceError, and leaves db as it is. The result is not synced.
func Shrink(ctx context.Context, db string, compact bool, progress func(done, total int64)) error {
	smaller := db + ".shrunk"
	defer os.Remove(smaller)
	err := viewDB(db, func(from *bbolt.Tx) error {
		revisions, size := keptRevisions(from.Bucket(schema.Key.Name()), compact)
		if err := roomFor(filepath.Dir(db), min(2*size, from.Size())+amendSpare+walRoom); err != nil { // pages are partly empty
			return err
		}
		return inDB(smaller, &bbolt.Options{NoFreelistSync: true, NoSync: true, NoGrowSync: true}, func(to *bbolt.DB) error {
			return errors.Join(copyOtherBuckets(from, to), copyRevisions(ctx, from, to, revisions, func(done int64) { progress(done, size) }))
		})
	})
	if err != nil {
		return fmt.Errorf("defragmenting the database: %w", err)
	}
	return os.Rename(smaller, db)
}

// keptRevisions returns the records of the key bucket that stay, in order, and their size. The last
// one always stays, even if it is a deletion, because it tells the database's revision.
func keptRevisions(keys *bbolt.Bucket, compact bool) (revisions [][]byte, size int64) {
	seen := map[string]bool{}
	c := keys.Cursor()
	for revision, record := c.Last(); revision != nil; revision, record = c.Prev() {
		if compact {
			key := skim.KeyOf(record)
			isObsolete := seen[string(key)] || mvcc.IsTombstone(revision)
			if seen[string(key)] = true; isObsolete && len(revisions) > 0 {
				continue
			}
		}
		revisions, size = append(revisions, revision), size+int64(len(revision)+len(record))
	}
	slices.Reverse(revisions)
	return revisions, size
}

// copyOtherBuckets creates every bucket, and fills all but the key bucket.
func copyOtherBuckets(from *bbolt.Tx, to *bbolt.DB) error {
	return to.Update(func(tx *bbolt.Tx) error {
		return from.ForEach(func(name []byte, old *bbolt.Bucket) error {
			b, err := tx.CreateBucket(name)
			if err != nil || slices.Equal(name, schema.Key.Name()) {
				return err
			}
			b.FillPercent = shrinkFill
			return old.ForEach(b.Put)
		})
	})
}

func copyRevisions(ctx context.Context, from *bbolt.Tx, to *bbolt.DB, revisions [][]byte, progress func(done int64)) error {
	keys, done := from.Bucket(schema.Key.Name()), int64(0)
	for len(revisions) > 0 && ctx.Err() == nil {
		err := to.Update(func(tx *bbolt.Tx) error {
			b := tx.Bucket(schema.Key.Name())
			b.FillPercent = shrinkFill
			for end := done + shrinkBatch; len(revisions) > 0 && done < end; revisions = revisions[1:] {
				record := keys.Get(revisions[0])
				if err := b.Put(revisions[0], record); err != nil {
					return err
				}
				done += int64(len(revisions[0]) + len(record))
			}
			return nil
		})
		if err != nil {
			return err
		}
		if len(revisions) > 0 {
			progress(done)
		}
	}
	return context.Cause(ctx)
}
