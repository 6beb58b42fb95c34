package keytable

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/google/btree"
)

// sortAtOnce is how many records are sorted before they go into the tree. A database has them in
// the order of their writes, in which nearly every comparison in a large tree misses the CPU's cache.
const sortAtOnce = 1 << 19

// Load reads the keys of an etcd database file, which the table then owns. New values go to a
// temporary file in dir. stored is called for each change that the database still holds since
// its last compaction, without the value. An error of progress ends the load.
func Load(db *os.File, dir string, stored func(Change), progress func(done int64) error) (*Table, error) {
	t := &Table{rows: btree.NewG(64, packed.less), snapshot: &snapshot{file: db}, spill: &spill{dir: dir}}
	l := &loader{Table: t, stored: stored}
	var err error
	t.compacted, err = t.snapshot.compacted()
	if err == nil {
		t.revision = max(1, t.compacted)
		err = t.snapshot.each(progress, l.add)
	}
	if err = cmp.Or(err, t.err); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	l.insert()
	return t, nil
}

type loader struct {
	*Table
	stored  func(Change)
	waiting []record
}

type record struct {
	packed
	order   int32
	deleted bool
}

func (l *loader) add(r row, value []byte, deleted bool) {
	if l.revision = max(l.revision, r.modified); r.key == "" { // the record of a revision bump
		return
	}
	var inFile bool
	if r.place, inFile = l.snapshot.offset(value); !inFile {
		l.fail(l.spill.write(&r, value))
	}
	if l.waiting = append(l.waiting, record{r.pack(), int32(len(l.waiting)), deleted}); len(l.waiting) == sortAtOnce {
		l.insert()
	}
	if l.stored != nil && r.modified > l.compacted {
		l.stored(Change{Revision: r.modified, Key: r.key, Deleted: deleted, Size: int(r.size), Lease: r.lease})
	}
}

func (l *loader) insert() {
	slices.SortFunc(l.waiting, func(a, b record) int { return cmp.Or(strings.Compare(a.key(), b.key()), int(a.order-b.order)) })
	for _, r := range l.waiting {
		if r.deleted {
			l.rows.Delete(r.packed)
		} else {
			l.rows.ReplaceOrInsert(r.packed)
		}
	}
	l.waiting = l.waiting[:0]
}
