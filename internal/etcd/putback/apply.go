package putback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/sys/clock"
)

// A transaction stays within etcd's default limits of 128 operations and 1.5 MiB. Where the
// limits are lower, Apply learns them from etcd's refusals.
const (
	batchWrites = 128
	batchBytes  = 512 << 10
)

// Result is what Apply has done.
type Result struct {
	Counts
	// Conflicts were changed by a client after Prepare, and are left as they are.
	Conflicts List `json:"conflicts"`
	// LeaseEnded are the keys whose lease ended after Prepare.
	LeaseEnded List `json:"lease_ended"`
	// TooLarge are the keys that do not fit in one request.
	TooLarge List `json:"too_large"`
}

// Apply carries out the plan in batches. Each is atomic, apart from its writes that are sent alone.
// The result is valid with an error too, except that the last batch may have been applied without
// being counted.
func (p *Plan) Apply(ctx context.Context, etcd Etcd) (Result, error) {
	a := applier{etcd: etcd, mostWrites: batchWrites, mostBytes: batchBytes}
	var batch []*write
	bytes := 0
	for record, err := range keyfile.Read(p.writes) {
		if err != nil {
			return a.Result, err
		}
		w := writeOf(record)
		if len(batch) >= a.mostWrites || bytes+size(w) > a.mostBytes {
			if err := a.apply(ctx, batch); err != nil {
				return a.Result, err
			}
			batch, bytes = nil, 0
		}
		batch, bytes = append(batch, w), bytes+size(w)
	}
	err := a.apply(ctx, batch)
	return a.Result, err
}

// ErrChanged means that Put has found a key at another revision than expected.
var ErrChanged = errors.New("a client has written one of the keys meanwhile")

// Put writes keys in one transaction, or in their order in several if etcd's limits are lower. Each
// ModRevision is the one that the live key must have, or 0 if it must be missing. Put stops at the
// first transaction that fails, and returns how many keys it has written before, and the revision of the last.
//
// Each key ends with a revision of its own; see sharing.
func Put(ctx context.Context, etcd Etcd, keys []*mvccpb.KeyValue) (written, revision int64, err error) {
	a := applier{etcd: etcd, skipsNone: true}
	var batch []*write
	for _, kv := range keys {
		batch = append(batch, &write{key: kv.Key, value: kv.Value, expected: kv.ModRevision, sharing: repeated})
	}
	err = a.apply(ctx, batch)
	return a.Total(), a.revision, err
}

func send(ctx context.Context, etcd Etcd, batch []*write) (*pb.TxnResponse, error) {
	return retry(ctx, func(ctx context.Context) (*pb.TxnResponse, error) { return etcd.Txn(ctx, transaction(batch)) })
}

// size counts the key twice, for the condition names it too.
func size(w *write) int { return 2*len(w.key) + len(w.value) + 32 }

type applier struct {
	Result
	etcd                  Etcd
	mostWrites, mostBytes int
	skipsNone             bool
	revision              int64    // of the last commit
	shared                []*write // the puts that separate has yet to repeat
}

// commit writes a batch. If etcd refuses it, commit halves it until it has found the keys at fault.
func (a *applier) commit(ctx context.Context, batch []*write) error {
	if len(batch) == 0 {
		return nil
	}
	answer, err := send(ctx, a.etcd, batch)
	tooMany, leaseEnded := errors.Is(err, rpctypes.ErrTooManyOps), errors.Is(err, rpctypes.ErrLeaseNotFound)
	tooLarge := errors.Is(err, rpctypes.ErrRequestTooLarge) || status.Code(err) == codes.ResourceExhausted
	switch {
	case err == nil && answer.Succeeded:
		a.revision = answer.GetHeader().GetRevision()
		for _, w := range batch {
			a.Counts.add(w)
			if len(batch) > 1 {
				a.noteShared(w, a.revision)
			}
		}
		return nil
	case err != nil && !(tooMany || tooLarge || leaseEnded):
		return err
	case err == nil && a.skipsNone:
		return ErrChanged
	case len(batch) > 1:
		if tooMany {
			a.mostWrites = min(a.mostWrites, len(batch)/2)
		} else if tooLarge {
			a.mostBytes = max(1, a.mostBytes/2)
		}
		for half := range slices.Chunk(batch, (len(batch)+1)/2) {
			if err := a.commit(ctx, half); err != nil {
				return err
			}
		}
		return nil
	case a.skipsNone:
		return fmt.Errorf("writing %q: %w", batch[0].key, err)
	case tooLarge:
		a.TooLarge.add(batch[0].key, 0)
		return nil
	case leaseEnded:
		a.LeaseEnded.add(batch[0].key, 0)
		return nil
	case err != nil:
		return err
	}
	return a.changed(ctx, batch[0])
}

// changed judges a key whose condition failed. It is no conflict if the key is as wanted:
// a retried transaction finds its own write.
func (a *applier) changed(ctx context.Context, w *write) error {
	found, err := retry(ctx, func(ctx context.Context) (*pb.RangeResponse, error) {
		return a.etcd.Range(ctx, &pb.RangeRequest{Key: w.key})
	})
	if err != nil {
		return err
	}
	var now *mvccpb.KeyValue
	if len(found.Kvs) > 0 {
		now = found.Kvs[0]
	}
	switch {
	case w.deletes && now == nil, w.isRewrite(): // any change has given the key a revision of its own
		a.Counts.add(w)
	case !w.deletes && now != nil && now.Lease == w.lease && bytes.Equal(now.Value, w.value):
		a.Counts.add(w)
		a.noteShared(w, now.ModRevision)
	default:
		a.Conflicts.add(w.key, 0)
	}
	return nil
}

func transaction(batch []*write) *pb.TxnRequest {
	txn := &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(markKey), CountOnly: true}}}}}
	for _, w := range batch {
		txn.Compare = append(txn.Compare, &pb.Compare{Key: w.key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: w.expected}})
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: w.key, Value: w.value, Lease: w.lease}}}
		if w.deletes {
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: w.key}}
		}
		txn.Success = append(txn.Success, op)
	}
	return txn
}

// markKey is read, and never written, in the else branch of each transaction. That marks the
// transaction in the Raft log, and changes nothing. Stored logs hold it, so it must stay as it is.
const markKey = "quorate rewind"

// Made reports whether a transaction is a part of a prefix rewind. Any client could imitate one.
func Made(txn *pb.TxnRequest) bool {
	return len(txn.GetFailure()) == 1 && string(txn.Failure[0].GetRequestRange().GetKey()) == markKey
}

// MayHaveMade is false for an encoded request that Made would not accept.
func MayHaveMade(request []byte) bool { return bytes.Contains(request, []byte(markKey)) }

// A request is repeated for long enough to outlast an election or a restart of the member.
const (
	requestLimit = 15 * time.Second
	retryFor     = 30 * time.Second
	retryPause   = 250 * time.Millisecond
)

// retry repeats a request while etcd is unavailable. Conditions make a transaction safe to repeat.
func retry[A any](ctx context.Context, request func(context.Context) (A, error)) (A, error) {
	for began := time.Now(); ; clock.Sleep(ctx, retryPause) {
		limited, cancel := context.WithTimeout(ctx, requestLimit)
		answer, err := request(limited)
		cancel()
		if err == nil || !transient(err) || ctx.Err() != nil || time.Since(began) > retryFor {
			return answer, err
		}
	}
}

func transient(err error) bool {
	code := status.Code(err)
	if refusal := (rpctypes.EtcdError{}); errors.As(err, &refusal) {
		code = refusal.Code()
	}
	return code == codes.Unavailable || code == codes.DeadlineExceeded || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrTooManyRequests)
}
