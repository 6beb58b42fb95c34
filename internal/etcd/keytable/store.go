package keytable

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// deleteAtOnce bounds the rows that a range delete holds in memory.
const deleteAtOnce = 1024

// Store returns the table as the key store of etcd's apply code, and attaches the keys to their
// leases, which are stored in rest. The caller skips the reads in transactions: they change
// nothing, and may ask for old revisions. Methods that no entry needs, such as HashStorage, panic.
func (t *Table) Store(leases lease.Lessor, rest backend.Backend) mvcc.KV {
	s := &store{t: t, leases: leases}
	leases.SetRangeDeleter(func() lease.TxnDelete {
		rest.BatchTx().LockInsideApply()
		return revoking{&writing{store: s}, rest.BatchTx()}
	})
	for r := range t.within(Range{}) {
		if r.lease != 0 {
			_ = leases.Attach(lease.LeaseID(r.lease), []lease.LeaseItem{{Key: r.key}}) // etcd also ignores a missing lease
		}
	}
	return s
}

type store struct {
	mvcc.KV
	t      *Table
	leases lease.Lessor
	// skipsValues is set while no comparison needs a value.
	skipsValues bool
}

// Expecter is implemented by the result of Table.Store.
type Expecter interface {
	// Expect announces the transaction that is applied next, or nil after it. Values are on disk,
	// and most transactions compare only revisions.
	Expect(*pb.TxnRequest)
}

func (s *store) Expect(txn *pb.TxnRequest) { s.skipsValues = txn != nil && !comparesValues(txn) }

func comparesValues(txn *pb.TxnRequest) bool {
	nested := func(op *pb.RequestOp) bool { return comparesValues(op.GetRequestTxn()) }
	return slices.ContainsFunc(txn.GetCompare(), func(c *pb.Compare) bool { return c.GetTarget() == pb.Compare_VALUE }) ||
		slices.ContainsFunc(txn.GetSuccess(), nested) || slices.ContainsFunc(txn.GetFailure(), nested)
}

func (s *store) Rev() int64      { return s.t.revision }
func (s *store) FirstRev() int64 { return s.t.compacted }
func (s *store) Close() error    { return nil }

func (s *store) Read(mvcc.ReadTxMode, *traceutil.Trace) mvcc.TxnRead { return reading{s} }
func (s *store) Write(*traceutil.Trace) mvcc.TxnWrite                { return &writing{store: s} }

func (s *store) Range(_ context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if o.Rev != 0 {
		s.t.fail(errors.New("a request reads an earlier revision, which the key table does not hold"))
		return nil, s.t.err
	}
	found := &mvcc.RangeResult{Rev: s.t.revision}
	for kv, err := range s.t.Keys(rangeOf(key, end)) {
		if err != nil {
			s.t.fail(err)
			return nil, err
		}
		found.KVs, found.Count = append(found.KVs, kv), found.Count+1
	}
	return found, nil
}

// Compact only records the revision: it decides whether later transactions fail.
func (s *store) Compact(_ *traceutil.Trace, revision int64) (<-chan struct{}, error) {
	done := make(chan struct{})
	close(done)
	switch {
	case revision <= s.t.compacted:
		return done, mvcc.ErrCompacted
	case revision > s.t.revision:
		return nil, mvcc.ErrFutureRev
	}
	s.t.compacted = revision
	return done, nil
}

type reading struct{ *store }

func (reading) End() {}

// Range serves a transaction's comparisons and checks. Its writes read through writing.
func (rd reading) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if !rd.skipsValues || o.Rev != 0 {
		return rd.store.Range(ctx, key, end, o)
	}
	found := &mvcc.RangeResult{Rev: rd.t.revision}
	for r := range rd.t.within(rangeOf(key, end)) {
		found.KVs, found.Count = append(found.KVs, r.withoutValue()), found.Count+1
	}
	return found, nil
}

// writing is one write transaction. All of its changes get the next revision.
type writing struct {
	*store
	changed bool
}

// Range reads single keys only. In a write, etcd reads a range only to return the deleted values.
func (w *writing) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if end != nil {
		return &mvcc.RangeResult{Rev: w.t.revision}, nil
	}
	return w.store.Range(ctx, key, nil, o)
}

// Changes has one element if anything changed. The apply code checks only its length.
func (w *writing) Changes() []*mvccpb.KeyValue {
	if !w.changed {
		return nil
	}
	return []*mvccpb.KeyValue{{}}
}

func (w *writing) End() { w.t.revision = w.next() }

func (w *writing) next() int64 {
	if w.changed {
		return w.t.revision + 1
	}
	return w.t.revision
}

func (w *writing) Put(key, value []byte, id lease.LeaseID) int64 {
	w.changed = true
	r := row{key: string(key), created: w.next(), modified: w.next(), version: 1, lease: int64(id), size: int64(len(value))}
	c := Change{Key: r.key, Value: value, Size: len(value), Lease: r.lease}
	if p, exists := w.t.rows.Get(probe(r.key)); exists {
		c.table, c.replaced = w.t, p.unpack()
		r.created, r.version = c.replaced.created, c.replaced.version+1
	}
	w.tell(c) // before the old value's space is reused
	w.release(c.replaced)
	w.t.fail(w.t.spill.write(&r, value))
	w.t.rows.ReplaceOrInsert(r.pack())
	if id != lease.NoLease {
		_ = w.leases.Attach(id, []lease.LeaseItem{{Key: r.key}})
	}
	return w.next()
}

func (w *writing) DeleteRange(key, end []byte) (deleted, revision int64) {
	for {
		var some []row
		for r := range w.t.within(rangeOf(key, end)) {
			if some = append(some, r); len(some) == deleteAtOnce {
				break
			}
		}
		for _, r := range some {
			w.changed = true
			w.t.rows.Delete(probe(r.key))
			w.release(r)
			w.tell(Change{Key: r.key, Deleted: true, Size: int(r.size), Lease: r.lease, table: w.t, replaced: r})
		}
		if deleted += int64(len(some)); len(some) < deleteAtOnce {
			return deleted, w.next()
		}
	}
}

// release frees what a replaced or deleted row held.
func (w *writing) release(r row) {
	w.t.spill.release(r)
	if r.lease != 0 {
		_ = w.leases.Detach(lease.LeaseID(r.lease), []lease.LeaseItem{{Key: r.key}})
	}
}

func (w *writing) tell(c Change) {
	if c.Revision = w.next(); w.t.OnChange != nil {
		w.t.OnChange(c)
	}
}

// revoking deletes a lease's keys. The lessor expects it to hold the backend's lock.
type revoking struct {
	*writing
	locked backend.BatchTx
}

func (r revoking) End() {
	r.writing.End()
	r.locked.Unlock()
}
