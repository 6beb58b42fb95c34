package etcd

import (
	"context"
	"fmt"
	"io"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/etcd/metrics"
)

// Hash is what a member says of its keys: etcd's HashKV up to Revision, of what
// is left after the compaction at Compact.
type Hash struct {
	Revision int64 // 0: it does not say
	Compact  int64
	Hash     uint32
}

// HashKV asks the endpoint for the hash of its keys up to a revision; 0 is its
// newest. It reads the whole database, unless it has kept that revision's hash from a compaction. A revision that is compacted is
// ErrCompacted, one that is yet to come ErrFutureRevision.
func (c *Client) HashKV(ctx context.Context, rev int64) (Hash, error) {
	etcd, err := c.open(ctx)
	if err != nil {
		return Hash{}, fmt.Errorf("hashing the keys of %s: %w", c.endpoint, err)
	}
	r, err := maintenance(etcd).HashKV(ctx, &etcdserverpb.HashKVRequest{Revision: rev})
	if err != nil {
		return Hash{}, fmt.Errorf("hashing the keys of %s: %w", c.endpoint, refine(err))
	}
	h := Hash{Revision: r.HashRevision, Compact: r.CompactRevision, Hash: r.Hash}
	if h.Revision == 0 { // etcd before 3.6 does not say
		h.Revision = rev
	}
	return h, nil
}

// Compaction is the newest of a member, as its metrics tell of it.
type Compaction struct {
	Revision int64
	Ended    int64 // when the newest that has ended did, in Unix seconds; 0: none since etcd's start
}

// ReadCompaction finds it in etcd's metrics, the zero value where they do not tell.
func ReadCompaction(r io.Reader) (Compaction, error) {
	const revision, ended = "etcd_debugging_mvcc_compact_revision", "etcd_debugging_mvcc_db_compaction_last"
	values, err := metrics.Values(r, revision, ended)
	return Compaction{Revision: values[revision], Ended: values[ended]}, err
}
