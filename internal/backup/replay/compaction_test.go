package replay

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"google.golang.org/protobuf/proto"
)

func applyRequest(t *testing.T, r *pb.InternalRaftRequest, to ...*Applier) {
	t.Helper()
	r.Header = &pb.RequestHeader{ID: 1}
	data, err := proto.Marshal(r)
	for _, a := range to {
		if err == nil {
			err = a.Apply(entryAt(a.Index()+1, data))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// randomRequest names revisions around the current one, and also 0 and -1.
func randomRequest(r *rand.Rand, now int64) *pb.InternalRaftRequest {
	key, revision := fmt.Append(nil, r.IntN(8)), max(-1, now+2-r.Int64N(16))
	put := &pb.PutRequest{Key: key, Value: make([]byte, r.IntN(600))}
	switch r.IntN(6) {
	case 0:
		return &pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: revision}}
	case 1:
		return &pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: key}}
	case 2, 3:
		return &pb.InternalRaftRequest{Txn: &pb.TxnRequest{Success: []*pb.RequestOp{
			{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key, Revision: revision}}},
			{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}}}
	}
	return &pb.InternalRaftRequest{Put: put}
}

// Compactions that wait give the revisions and hashes of etcd's own store, also after the database is opened again.
func TestDeferredCompactionsChangeNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		r, db, etcds := rand.New(rand.NewPCG(seed, 0)), emptyDB(t), filepath.Join(t.TempDir(), "db")
		copyFile(t, etcds, db)
		want, err := openWith(etcds, etcdStore)
		if err != nil {
			t.Fatal(err)
		}
		for range 4 {
			got, err := Open(db)
			if err != nil {
				t.Fatal(err)
			}
			for step := range 150 {
				q := randomRequest(r, want.Revision())
				if applyRequest(t, q, got, want); got.Revision() != want.Revision() {
					t.Fatalf("seed %d: %v leads to revision %d, want %d", seed, q, got.Revision(), want.Revision())
				}
				if step%80 > 0 {
					continue
				}
				// A new revision, because etcd keeps the hashes of its compactions.
				applyRequest(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}}, got, want)
				if is, should := fmt.Sprint(got.Hash(got.Revision())), fmt.Sprint(want.Hash(want.Revision())); is != should {
					t.Fatalf("seed %d: the hash is %s, want %s", seed, is, should)
				}
			}
			closeIt(t, got)
		}
		closeIt(t, want)
	}
}

// counted waits for each compaction, and counts them.
type counted struct {
	keys
	compactions int
}

func (c *counted) Compact(trace *traceutil.Trace, revision int64) (<-chan struct{}, error) {
	done, err := c.keys.Compact(trace, revision)
	c.compactions++
	<-done
	c.Commit()
	return done, err
}

// A log that is twice as large as the database has a few compactions, however many it asks for. Without any, the file would triple.
func TestCompactionsWaitUntilTheyFreeEnough(t *testing.T) {
	t.Parallel()
	const size = 4000
	a := openCopy(t, emptyDB(t))
	defer closeIt(t, a)
	put := func(i int) {
		applyRequest(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: fmt.Append(nil, i), Value: make([]byte, 900)}}, a)
	}
	for i := range size {
		put(i)
	}
	a.kv.Commit()
	d := a.kv.(*deferring)
	c, before := &counted{keys: d.keys}, a.be.Size()
	d.keys, d.ranAt = c, a.written
	for i := range 2 * size {
		if put(i % 10); i%20 == 0 {
			applyRequest(t, &pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: a.Revision()}}, a)
		}
	}
	a.kv.Commit()
	if after := a.be.Size(); c.compactions > 2*compactionPart || after > 2*before {
		t.Errorf("%d compactions, and the database grew from %d to %d bytes", c.compactions, before, after)
	}
}
