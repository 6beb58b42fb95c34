package keytable

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime/debug"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// bbolt maps its file, and each page that is read stays in the process's resident memory. The
// snapshot is therefore mapped anew after remapAfter bytes.
const remapAfter = 2 << 20

// ErrUnreadable marks a file that is not a valid etcd database.
var ErrUnreadable = errors.New("not a valid etcd database")

// snapshot reads an etcd database file that nothing writes.
type snapshot struct {
	file *os.File
	db   *bbolt.DB // nil: not mapped
	at   uintptr   // where it is mapped
	size int64     // of the mapped pages
	read int       // since it was mapped

	newest, newestPut []byte // the keys of those records; set by each
}

// view runs read in a transaction. bbolt panics on a damaged file.
func (s *snapshot) view(read func(tx *bbolt.Tx, keys *bbolt.Bucket) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrUnreadable, p)
		}
	}()
	if s.read >= remapAfter {
		if err := s.unmap(); err != nil {
			return err
		}
	}
	if s.db == nil {
		if s.db, err = bbolt.Open(s.file.Name(), 0o600, &bbolt.Options{ReadOnly: true, OpenFile: s.duplicate}); err != nil {
			return fmt.Errorf("opening the snapshot: %w", err)
		}
	}
	return s.db.View(func(tx *bbolt.Tx) error {
		keys := tx.Bucket(schema.Key.Name())
		if keys == nil || tx.Bucket(schema.Meta.Name()) == nil {
			return fmt.Errorf("%w: it lacks etcd's buckets", ErrUnreadable)
		}
		s.at, s.size = s.db.Info().Data, tx.Size()
		return read(tx, keys)
	})
}

func (s *snapshot) duplicate(string, int, os.FileMode) (*os.File, error) {
	return scratch.Reopen(s.file)
}

func (s *snapshot) unmap() error {
	db := s.db
	if s.db, s.read = nil, 0; db == nil {
		return nil
	}
	return db.Close()
}

func (s *snapshot) close() error { return errors.Join(s.unmap(), s.file.Close()) }

// compacted is the revision of the last compaction, finished or not. Without one it is -1, as in
// etcd, where that decides which revisions a transaction may read at.
func (s *snapshot) compacted() (revision int64, err error) {
	revision = -1
	err = s.view(func(tx *bbolt.Tx, _ *bbolt.Bucket) error {
		for _, name := range [][]byte{schema.ScheduledCompactKeyName, schema.FinishedCompactKeyName} {
			if at := tx.Bucket(schema.Meta.Name()).Get(name); at != nil {
				revision = max(revision, mvcc.BytesToRev(at).Main)
			}
		}
		return nil
	})
	return revision, err
}

// each decodes all records, oldest first. progress is told the bytes so far.
func (s *snapshot) each(progress func(done int64) error, record func(r row, value []byte, deleted bool)) error {
	return s.records(progress, func(at, data []byte) error {
		r, value, err := decode(data)
		if err != nil {
			return err
		}
		deleted := mvcc.IsTombstone(at)
		if s.newest = append(s.newest[:0], at...); !deleted && r.key != "" {
			s.newestPut = append(s.newestPut[:0], at...)
		}
		r.modified = mvcc.BytesToRev(at).Main
		record(r, value, deleted)
		return nil
	})
}

// decode reads an mvccpb.KeyValue. Unlike proto.Unmarshal, it does not copy the value.
func decode(data []byte) (r row, value []byte, _ error) {
	isWhole := skim.Fields(data, func(field protowire.Number, number uint64, text []byte) {
		switch field {
		case 1:
			r.key = string(text)
		case 2:
			r.created = int64(number)
		case 4:
			r.version = int64(number)
		case 5:
			r.size, value = int64(len(text)), text
		case 6:
			r.lease = int64(number)
		}
	})
	if !isWhole {
		return r, nil, fmt.Errorf("%w: a key cannot be decoded", ErrUnreadable)
	}
	return r, value, nil
}

// offset returns where a part of a record is in the file. bbolt hands out its mapped pages, but it
// may copy a bucket that is smaller than a page.
func (s *snapshot) offset(part []byte) (offset int64, inFile bool) {
	offset = int64(reflect.ValueOf(part).Pointer()) - int64(s.at)
	return offset, offset >= 0 && offset+int64(len(part)) <= s.size
}

// records is each without the decoding. The bytes are valid only during the call of record.
func (s *snapshot) records(progress func(done int64) error, record func(at, data []byte) error) error {
	var done int64
	for next := []byte{}; next != nil; {
		err := s.view(func(_ *bbolt.Tx, keys *bbolt.Bucket) error {
			c := keys.Cursor()
			at, data := c.Seek(next)
			for ; at != nil && s.read < remapAfter; at, data = c.Next() {
				if err := record(at, data); err != nil {
					return err
				}
				s.read, done = s.read+len(at)+len(data), done+int64(len(at)+len(data))
			}
			next = bytes.Clone(at)
			return nil
		})
		if err == nil && progress != nil {
			err = progress(done)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// WriteRest creates a database with all of the snapshot but its keys: leases, users, alarms and
// the consistent index. It keeps the newest record and the newest put, so that it has the
// snapshot's revision and can be compared with a log.
func (t *Table) WriteRest(path string) error {
	rest, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return fmt.Errorf("creating a temporary database: %w", err)
	}
	err = t.snapshot.view(func(from *bbolt.Tx, _ *bbolt.Bucket) error {
		return rest.Update(func(to *bbolt.Tx) error {
			return from.ForEach(func(name []byte, b *bbolt.Bucket) error { return t.snapshot.copyBucket(to, name, b) })
		})
	})
	return errors.Join(err, rest.Close())
}

func (s *snapshot) copyBucket(to *bbolt.Tx, name []byte, from *bbolt.Bucket) error {
	copied, err := to.CreateBucket(name)
	if err != nil {
		return err
	}
	if !bytes.Equal(name, schema.Key.Name()) {
		return from.ForEach(copied.Put)
	}
	for _, at := range [][]byte{s.newestPut, s.newest} {
		if at != nil && err == nil {
			err = copied.Put(at, from.Get(at))
		}
	}
	return err
}
