package replay

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"

	"github.com/quorate/quorate/internal/cluster"
)

// etcd checks a transaction's permissions when it applies it, and later releases check more. So
// the built-in etcd would refuse some transactions that an older one has carried out.

// unchecked is what an etcd version does not check in a transaction.
type unchecked struct {
	nested     bool // everything in a nested transaction
	putOptions bool // a put's PrevKv and its lease
}

// checkedSince has the first patch release of each 3.x that makes these checks.
var checkedSince = map[int]struct{ nested, putOptions int }{4: {42, 44}, 5: {28, 30}, 6: {9, 11}}

func uncheckedBy(etcd string) unchecked {
	v, _ := cluster.ParseVersion(etcd) // a segment's version is valid
	since := checkedSince[v.Minor]
	return unchecked{nested: v.Patch < since.nested, putOptions: v.Patch < since.putOptions}
}

// permit has root send a transaction that passes the older checks.
func (u unchecked) permit(a *Applier, r *pb.InternalRaftRequest) {
	if u == (unchecked{}) || r.Txn == nil || !a.auth.IsAuthEnabled() {
		return
	}
	sender := &auth.AuthInfo{Username: r.GetHeader().GetUsername(), Revision: r.GetHeader().GetAuthRevision()}
	if apply.CheckTxnAuth(a.auth, sender, a.lessor, u.checkedPart(r.Txn)) == nil {
		r.Header = &pb.RequestHeader{Username: "root", AuthRevision: a.auth.Revision()}
	}
}

func (u unchecked) checkedPart(txn *pb.TxnRequest) *pb.TxnRequest {
	return &pb.TxnRequest{Compare: txn.Compare, Success: u.checkedOps(txn.Success), Failure: u.checkedOps(txn.Failure)}
}

func (u unchecked) checkedOps(ops []*pb.RequestOp) (checked []*pb.RequestOp) {
	for _, op := range ops {
		switch put, nested := op.GetRequestPut(), op.GetRequestTxn(); {
		case put != nil && u.putOptions:
			op = &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: put.Key}}}
		case nested != nil && u.nested:
			continue
		case nested != nil:
			op = &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: u.checkedPart(nested)}}
		}
		checked = append(checked, op)
	}
	return checked
}
