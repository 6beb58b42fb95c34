package replay

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/etcd/raftlog"
)

// ApplyWAL brings a copy of a stopped member's database to the entry last of its WAL, by the rules of
// that etcd version. It ignores the commit index, which lags behind the acknowledged writes.
func ApplyWAL(ctx context.Context, db, etcd string, wal raftlog.Stopped, last uint64) (err error) {
	a, err := Open(db)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	in := a.interpreter()
	in.dialect = dialectOf(etcd)
	asUsual := func(r *pb.InternalRaftRequest) { in.apply(r, func(cause) bool { return false }) }
	for e, err := range wal.Entries(a.Index()+1, last) {
		if err = errors.Join(err, context.Cause(ctx)); err == nil {
			err = a.applyEntry(e, asUsual)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
