package gate

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestCrashesEtcd(t *testing.T) {
	type ops = []*pb.RequestOp
	put := func(q *pb.PutRequest) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: q}}
	}
	keep := func(key string) *pb.RequestOp { return put(&pb.PutRequest{Key: []byte(key), IgnoreValue: true}) }
	from := func(key string) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte{0}}}}
	}
	nested := func(success, failure ops) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: success, Failure: failure}}}
	}
	for name, c := range map[string]struct {
		ops     ops
		crashes bool
	}{
		"a later key":          {ops{from("b"), keep("c")}, true},
		"the same key":         {ops{from("b"), keep("b")}, true},
		"all keys":             {ops{from("\x00"), keep("a")}, true},
		"the old lease":        {ops{from("b"), put(&pb.PutRequest{Key: []byte("c"), IgnoreLease: true})}, true},
		"the lower of two":     {ops{from("b"), from("x"), keep("c"), keep("a")}, true},
		"a nested delete":      {ops{nested(nil, ops{from("b")}), keep("c")}, true},
		"a nested put":         {ops{from("b"), nested(ops{nested(nil, ops{keep("c")})}, nil)}, true},
		"an earlier key":       {ops{from("b"), keep("a")}, false},
		"the put comes first":  {ops{keep("c"), from("b")}, false},
		"a plain put":          {ops{from("b"), put(&pb.PutRequest{Key: []byte("c")})}, false},
		"in separate branches": {ops{nested(ops{from("b")}, ops{keep("c")})}, false},
	} {
		for _, txn := range []*pb.TxnRequest{{Success: c.ops}, {Failure: c.ops}} {
			if got := crashesEtcd(txn); got != c.crashes {
				t.Errorf("%s: %t", name, got)
			}
		}
	}
}
