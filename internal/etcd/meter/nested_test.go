package meter

import (
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// etcd refuses such a transaction at once, and the meter still looks at it.
func TestDeepTxnIsVisitedOnce(t *testing.T) {
	txn := &pb.TxnRequest{}
	for range 200_000 {
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k")}}})
	}
	for range 4000 {
		txn = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}}}
	}
	began := time.Now()
	want(t, "key", string(keyOf(txn, nil)), "k")
	if took := time.Since(began); took > 3*time.Second { // one pass takes milliseconds
		t.Errorf("took %s", took)
	}
}
