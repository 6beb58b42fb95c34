package gate

import (
	"bytes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// crashesEtcd reports whether a transaction may delete a key, and then put it with its old value or
// lease. etcd commits such a request and then panics in every member, also after each restart.
//
// etcd refuses a put and a delete of the same key, but overlooks a delete "from this key on". A plain
// put after one works, and stays allowed.
func crashesEtcd(req any) bool {
	txn, isTxn := req.(*pb.TxnRequest)
	if !isTxn {
		return false
	}
	_, crashes := afterTxn(txn, nil)
	return crashes
}

// afterTxn returns the lowest key from which on a transaction may have deleted all, given the one
// before it. nil is none.
func afterTxn(txn *pb.TxnRequest, deleted []byte) (_ []byte, crashes bool) {
	success, crashes := afterOps(txn.GetSuccess(), deleted)
	failure, also := afterOps(txn.GetFailure(), deleted)
	return lowest(success, failure), crashes || also
}

func afterOps(ops []*pb.RequestOp, deleted []byte) (_ []byte, crashes bool) {
	for _, op := range ops {
		switch put, del := op.GetRequestPut(), op.GetRequestDeleteRange(); {
		case put != nil:
			crashes = (put.IgnoreValue || put.IgnoreLease) && deleted != nil && bytes.Compare(put.Key, deleted) >= 0
		case del != nil && bytes.Equal(del.RangeEnd, []byte{0}):
			deleted = lowest(deleted, del.Key)
		case op.GetRequestTxn() != nil:
			deleted, crashes = afterTxn(op.GetRequestTxn(), deleted)
		}
		if crashes {
			break
		}
	}
	return deleted, crashes
}

func lowest(a, b []byte) []byte {
	if a == nil || b != nil && bytes.Compare(b, a) < 0 {
		return b
	}
	return a
}
