package replay

import (
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// A compaction runs once the log since the last one is one part in so many of the database.
const compactionPart = 8

// deferring is etcd's store with fewer compactions. Each one reads the whole database, and a day of
// Kubernetes' log has 288. A later one does the work of all before it, so they wait until they free enough.
// A request is refused as if they had run.
type deferring struct {
	keys
	a       *Applier
	waiting int64 // the revision of the newest compaction that waits; 0: none
	ranAt   int64 // Applier.written at the last one that ran
}

func (d *deferring) Compact(trace *traceutil.Trace, revision int64) (<-chan struct{}, error) {
	switch {
	case d.waiting > 0 && revision <= d.waiting:
		return nil, mvcc.ErrCompacted
	case revision <= max(0, d.FirstRev()), revision > d.Rev(): // etcd refuses it, or it frees nothing
		return d.keys.Compact(trace, revision)
	}
	if d.waiting = revision; d.a.written-d.ranAt >= d.a.be.Size()/compactionPart {
		d.compact()
	}
	return nil, nil
}

// compact starts the compaction that waits, if any.
func (d *deferring) compact() {
	if d.waiting > 0 {
		_, _ = d.keys.Compact(traceutil.TODO(), d.waiting) // Compact has checked the revision
		d.waiting, d.ranAt = 0, d.a.written
	}
}

// Read is where a transaction learns which revisions it may ask for.
func (d *deferring) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	read := d.keys.Read(mode, trace)
	if d.waiting > 0 {
		return compactedTo{read, d.waiting}
	}
	return read
}

type compactedTo struct {
	mvcc.TxnRead
	revision int64
}

func (c compactedTo) FirstRev() int64 { return c.revision }

// HashStorage starts the compaction that waits, because a hash depends on its revision.
func (d *deferring) HashStorage() mvcc.HashStorage {
	d.compact()
	return d.keys.HashStorage()
}

// Close leaves the compaction that waits or is under way to etcd's start.
func (d *deferring) Close() error {
	err := d.keys.Close()
	if d.waiting > 0 {
		mvcc.SetScheduledCompact(d.a.be.BatchTx(), d.waiting)
	}
	return err
}
