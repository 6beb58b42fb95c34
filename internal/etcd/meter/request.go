package meter

import (
	"bytes"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
)

// operation is an index of operations.
type operation uint8

const (
	opOther operation = iota
	opRange
	opPut
	opDelete
	opTxn
	opCompact
	opWatch
	opGrant
	opRevoke
	opKeepAlive
	opLeaseRead
	opAuthenticate
	opAuth
	opMember
	opStatus
	opSnapshot
	opDefragment
	opHash
	opLock
	opElection
)

// operations have the names that JSON output promises.
var operations = [...]struct {
	name  string
	quick bool // it normally takes milliseconds, so a slow one is a symptom
	waits bool // it lasts as long as clients want, so its time says nothing
}{
	opOther:        {name: "other", waits: true},
	opRange:        {name: "range", quick: true},
	opPut:          {name: "put", quick: true},
	opDelete:       {name: "delete", quick: true},
	opTxn:          {name: "txn", quick: true},
	opCompact:      {name: "compact"},
	opWatch:        {name: "watch", waits: true},
	opGrant:        {name: "lease-grant", quick: true},
	opRevoke:       {name: "lease-revoke", quick: true},
	opKeepAlive:    {name: "lease-keep-alive", waits: true},
	opLeaseRead:    {name: "lease-read"},
	opAuthenticate: {name: "authenticate"},
	opAuth:         {name: "auth"},
	opMember:       {name: "member"},
	opStatus:       {name: "status"},
	opSnapshot:     {name: "snapshot", waits: true},
	opDefragment:   {name: "defragment"},
	opHash:         {name: "hash"},
	opLock:         {name: "lock", waits: true},
	opElection:     {name: "election", waits: true},
}

func operationOf(method string) operation {
	switch method {
	case pb.KV_Range_FullMethodName, pb.KV_RangeStream_FullMethodName:
		return opRange
	case pb.KV_Put_FullMethodName:
		return opPut
	case pb.KV_DeleteRange_FullMethodName:
		return opDelete
	case pb.KV_Txn_FullMethodName:
		return opTxn
	case pb.KV_Compact_FullMethodName:
		return opCompact
	case pb.Watch_Watch_FullMethodName:
		return opWatch
	case pb.Lease_LeaseGrant_FullMethodName:
		return opGrant
	case pb.Lease_LeaseRevoke_FullMethodName:
		return opRevoke
	case pb.Lease_LeaseKeepAlive_FullMethodName:
		return opKeepAlive
	case pb.Lease_LeaseTimeToLive_FullMethodName, pb.Lease_LeaseLeases_FullMethodName:
		return opLeaseRead
	case pb.Auth_Authenticate_FullMethodName:
		return opAuthenticate
	case pb.Maintenance_Status_FullMethodName, pb.Maintenance_Alarm_FullMethodName:
		return opStatus
	case pb.Maintenance_Snapshot_FullMethodName:
		return opSnapshot
	case pb.Maintenance_Defragment_FullMethodName:
		return opDefragment
	case pb.Maintenance_Hash_FullMethodName, pb.Maintenance_HashKV_FullMethodName:
		return opHash
	}
	switch service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/"); service {
	case "etcdserverpb.Auth":
		return opAuth
	case "etcdserverpb.Cluster":
		return opMember
	case "v3lockpb.Lock":
		return opLock
	case "v3electionpb.Election":
		return opElection
	}
	return opOther
}

// sizeOf is the length of a message's keys and values. Only the rare other messages are sized by
// encoding, which would cost a large range a noticeable share of its time.
func sizeOf(message any) (n int64) {
	switch m := message.(type) {
	case *pb.PutRequest:
		return int64(len(m.GetKey()) + len(m.GetValue()))
	case *pb.PutResponse:
		return sizeOfKVs(m.GetPrevKv())
	case *pb.RangeRequest:
		return int64(len(m.GetKey()) + len(m.GetRangeEnd()))
	case *pb.RangeResponse:
		return sizeOfKVs(m.GetKvs()...)
	case *pb.RangeStreamResponse:
		return sizeOfKVs(m.GetRangeResponse().GetKvs()...)
	case *pb.DeleteRangeRequest:
		return int64(len(m.GetKey()) + len(m.GetRangeEnd()))
	case *pb.DeleteRangeResponse:
		return sizeOfKVs(m.GetPrevKvs()...)
	case *pb.TxnRequest:
		for _, c := range m.GetCompare() {
			n += int64(len(c.GetKey()) + len(c.GetRangeEnd()) + len(c.GetValue()))
		}
		for _, branch := range [...][]*pb.RequestOp{m.GetSuccess(), m.GetFailure()} {
			for _, op := range branch {
				n += sizeOf(requestIn(op))
			}
		}
	case *pb.TxnResponse:
		for _, op := range m.GetResponses() {
			n += sizeOf(responseIn(op))
		}
	case proto.Message:
		return int64(proto.Size(m))
	}
	return n
}

func sizeOfKVs(all ...*mvccpb.KeyValue) (n int64) {
	for _, kv := range all {
		n += int64(len(kv.GetKey()) + len(kv.GetValue()))
	}
	return n
}

func requestIn(op *pb.RequestOp) any {
	switch r := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		return r.RequestRange
	case *pb.RequestOp_RequestPut:
		return r.RequestPut
	case *pb.RequestOp_RequestDeleteRange:
		return r.RequestDeleteRange
	case *pb.RequestOp_RequestTxn:
		return r.RequestTxn
	}
	return nil
}

func responseIn(op *pb.ResponseOp) any {
	switch r := op.GetResponse().(type) {
	case *pb.ResponseOp_ResponseRange:
		return r.ResponseRange
	case *pb.ResponseOp_ResponsePut:
		return r.ResponsePut
	case *pb.ResponseOp_ResponseDeleteRange:
		return r.ResponseDeleteRange
	case *pb.ResponseOp_ResponseTxn:
		return r.ResponseTxn
	}
	return nil
}

// keyOf is the key that a request counts for, or nil. The answer may be nil.
func keyOf(req, answer any) []byte {
	switch r := req.(type) {
	case *pb.PutRequest:
		return r.GetKey()
	case *pb.RangeRequest:
		return r.GetKey()
	case *pb.DeleteRangeRequest:
		return r.GetKey()
	case *pb.TxnRequest:
		done, _ := answer.(*pb.TxnResponse)
		key, _ := keyOfTxn(r, done)
		return key
	case *pb.WatchRequest:
		return r.GetCreateRequest().GetKey()
	case *v3lockpb.LockRequest:
		return r.GetName()
	case *v3electionpb.CampaignRequest:
		return r.GetName()
	}
	return nil
}

// keyOfTxn is the key of the largest operation that ran, or else of the first comparison. size is that
// of all operations that ran. It visits each once, however deeply they are nested.
func keyOfTxn(r *pb.TxnRequest, done *pb.TxnResponse) (key []byte, size int64) {
	branch, answers, most := r.GetSuccess(), done.GetResponses(), int64(-1)
	if done != nil && !done.Succeeded {
		branch = r.GetFailure()
	}
	for i, op := range branch {
		var answer *pb.ResponseOp
		if i < len(answers) {
			answer = answers[i]
		}
		k, n := keyOfOp(op, answer)
		if size += n; n > most {
			key, most = k, n
		}
	}
	if key == nil && len(r.GetCompare()) > 0 {
		key = r.Compare[0].GetKey()
	}
	return key, size
}

func keyOfOp(op *pb.RequestOp, answer *pb.ResponseOp) (key []byte, size int64) {
	if nested := op.GetRequestTxn(); nested != nil {
		return keyOfTxn(nested, answer.GetResponseTxn())
	}
	return keyOf(requestIn(op), nil), sizeOf(requestIn(op)) + sizeOf(responseIn(answer))
}

// maxKey is how much of a key is looked at.
const maxKey = 128

// split returns a key's first part and its first two parts, each with the closing slash. Without a
// second slash both are the same. A key without any has no parent, and is its own child.
func split(key []byte) (parent, child []byte) {
	key = key[:min(len(key), maxKey)]
	if len(key) == 0 {
		return nil, nil
	}
	first := bytes.IndexByte(key[1:], '/') // a leading slash closes no part
	if first < 0 {
		if key[0] == '/' {
			return key[:1], key
		}
		return nil, key
	}
	parent = key[:first+2]
	return parent, key[:len(parent)+bytes.IndexByte(key[len(parent):], '/')+1]
}
