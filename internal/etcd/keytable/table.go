// Package keytable is a stand-in for etcd's key store, for reading a cluster's history.
//
// etcd's own store indexes every revision since the last compaction, and maps the whole
// database. A Table holds only the current version of each key, and keeps the values on disk.
// Its memory therefore depends on the number of keys, and not on the length of the log.
// etcd's apply code runs on it unchanged; see Store.
package keytable

import (
	"cmp"
	"errors"
	"fmt"
	"iter"

	"github.com/google/btree"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keyfile"
)

// Change is one put or delete of one key.
type Change struct {
	Revision int64
	Key      string
	Deleted  bool
	Value    []byte // of a put
	Size     int    // of the value that was put or deleted
	Lease    int64
	// PutBack says that package putback made the change. Only a reader of the log can set it.
	PutBack bool

	table    *Table // nil: the key did not exist
	replaced row
}

// Previous reads the version that a write replaces or deletes, or returns nil for a new key. It
// works only during OnChange. After a failure to read, it returns nil and Table.Err is set.
func (c Change) Previous() *mvccpb.KeyValue {
	if c.table == nil {
		return nil
	}
	kv, err := c.table.keyValue(c.replaced)
	if c.table.fail(err); err != nil {
		return nil
	}
	return kv
}

// Table holds the keys at one revision. It is for one goroutine.
type Table struct {
	// OnChange is called for each change that a write makes, in etcd's order.
	OnChange func(Change)

	rows      *btree.BTreeG[packed]
	snapshot  *snapshot
	spill     *spill
	revision  int64
	compacted int64
	err       error
}

// Close releases the table's files.
func (t *Table) Close() error { return errors.Join(t.snapshot.close(), t.spill.close()) }

// Revision is the revision of the keys.
func (t *Table) Revision() int64 { return t.revision }

// Err returns the first failure to read or write a value. etcd's apply code does not pass
// such errors on, so check after each entry: the table is then wrong.
func (t *Table) Err() error { return t.err }

func (t *Table) fail(err error) { t.err = cmp.Or(t.err, err) }

// Keys yields the keys in a range with their values, in order.
func (t *Table) Keys(in Range) keyfile.Keys { return t.KeysUnlike(nil, in) }

// Copy returns the table as it is now, for reading until t is closed. It shares t's memory and files.
func (t *Table) Copy() *Table {
	t.spill.kept = t.revision
	return &Table{rows: t.rows.Clone(), snapshot: t.snapshot, spill: t.spill, revision: t.revision}
}

// KeysUnlike is Keys without those that the other table has from the same write. One of the two is
// a Copy of the other.
func (t *Table) KeysUnlike(other *Table, in Range) keyfile.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for r := range t.within(in) {
			if other != nil && other.has(r) {
				continue
			}
			if kv, err := t.keyValue(r); !yield(kv, err) || err != nil {
				return
			}
		}
	}
}

func (t *Table) has(r row) bool {
	p := r.pack()
	own, _ := t.rows.Get(p)
	return own == p
}

// Scan calls each for every key, in order.
func (t *Table) Scan(each func(key string, value []byte)) error {
	for kv, err := range t.Keys(Range{}) {
		if err != nil {
			return err
		}
		each(string(kv.Key), kv.Value)
	}
	return nil
}

// Holds reports that a range has a key.
func (t *Table) Holds(in Range) bool {
	for range t.within(in) {
		return true
	}
	return false
}

// Sizes yields the keys in a range with the sizes of their values, in order.
func (t *Table) Sizes(in Range) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for r := range t.within(in) {
			if !yield(r.key, r.size) {
				return
			}
		}
	}
}

func (t *Table) within(in Range) iter.Seq[row] {
	return func(yield func(row) bool) {
		t.rows.AscendGreaterOrEqual(probe(in.From), func(p packed) bool { return in.Contains(p.key()) && yield(p.unpack()) })
	}
}

func (r row) withoutValue() *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: []byte(r.key), CreateRevision: r.created, ModRevision: r.modified, Version: r.version, Lease: r.lease}
}

func (t *Table) keyValue(r row) (*mvccpb.KeyValue, error) {
	kv, file := r.withoutValue(), t.snapshot.file
	if r.size == 0 {
		return kv, nil
	}
	if r.spilled {
		file = t.spill.file
	}
	kv.Value = make([]byte, r.size)
	if _, err := file.ReadAt(kv.Value, r.place); err != nil {
		return nil, fmt.Errorf("reading a temporary file: %w", err)
	}
	return kv, nil
}
