package etcd

import (
	"errors"
	"fmt"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/sys/durable"
)

const (
	defragTx = 8 << 20 // bytes in one transaction of the copy

	// onItsWay is how many bytes of the copy the disk is given at once: an etcd's sync
	// on the same disk waits for them, some milliseconds for a megabyte.
	onItsWay = 1 << 20
)

// copyDatabase copies all that an etcd's database holds into a new file, durably. A
// damaged one is an error.
func copyDatabase(path, tmp string) error {
	return inDatabase(path, func(from *bolt.Tx) error {
		// It is of no use before the sync at the end, so none comes earlier.
		to, err := bolt.Open(tmp, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bolt.FreelistMapType,
			Timeout: time.Second, PageSize: from.DB().Info().PageSize})
		if err != nil {
			return err
		}
		defer to.Close() // over a damaged page bbolt panics; else it is closed already
		out, err := os.Open(tmp)
		if err != nil {
			return err
		}
		defer out.Close()
		err = copyBuckets(to, from, out)
		if err == nil {
			writeOut(out, 0)
			err = to.Sync()
		}
		return errors.Join(err, to.Close())
	})
}

// copyBuckets fills to, and has each transaction written out before the next: it
// copies no faster than the disk writes. Gigabytes that one sync has to write hold up everybody's.
func copyBuckets(to *bolt.DB, from *bolt.Tx, out *os.File) error {
	var written int64
	return from.ForEach(func(name []byte, b *bolt.Bucket) error {
		c := b.Cursor()
		k, v := c.First()
		for more := true; more; more = k != nil {
			err := to.Update(func(tx *bolt.Tx) error {
				into, err := tx.CreateBucketIfNotExists(name)
				if err != nil {
					return err
				}
				into.FillPercent = 1 // the keys come in their order
				for size := 0; k != nil && size < defragTx; k, v = c.Next() {
					if v == nil {
						return fmt.Errorf("bucket %q contains a nested bucket, which etcd never creates", name)
					}
					if err := into.Put(k, v); err != nil {
						return err
					}
					size += len(k) + len(v)
				}
				return nil
			})
			if err != nil {
				return err
			}
			written = writeOut(out, written)
		}
		return nil
	})
}

// writeOut has the disk write what of the file waits in memory, from that byte on, in
// parts, and gives the file's size. It is a hint: what it cannot do, the sync does.
func writeOut(f *os.File, from int64) int64 {
	info, err := f.Stat()
	if err != nil {
		return from
	}
	for ; from < info.Size(); from += onItsWay {
		durable.WriteOut(f, from, onItsWay)
	}
	return info.Size()
}
