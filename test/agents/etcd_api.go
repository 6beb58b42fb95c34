package agents

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

var errConnectionLost = status.Error(codes.Unavailable, "error reading from server: EOF")

// serve answers one request on the client port. Like everything in this file, it is called with
// the world's lock held, and releases that while it waits.
func (s *server) serve(ctx context.Context, request any) (proto.Message, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, rpctypes.ErrGRPCTimeout)
	defer cancel()
	if _, isStatus := request.(*pb.StatusRequest); s.isLearner() && !isStatus {
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	}
	switch q := request.(type) {
	case *pb.StatusRequest:
		return s.status(), nil
	case *pb.RangeRequest:
		return s.count(ctx, q)
	case *pb.HashKVRequest:
		return s.hash(q.Revision)
	case *pb.PutRequest:
		revision, err := s.write(ctx, &pb.InternalRaftRequest{Put: q})
		return &pb.PutResponse{Header: &pb.ResponseHeader{Revision: revision}}, err
	case *pb.DeleteRangeRequest: // the agent deletes only keys that do not exist
		_, err := s.write(ctx, &pb.InternalRaftRequest{DeleteRange: q})
		return &pb.DeleteRangeResponse{Header: s.header()}, err
	case *pb.SnapshotRequest:
		image := s.db.image()
		sum := sha256.Sum256(image)
		return &pb.SnapshotResponse{Blob: append(image, sum[:]...), Version: clusterVersion}, nil
	case *pb.AuthUserListRequest:
		return &pb.AuthUserListResponse{Header: s.header()}, nil
	case *pb.MoveLeaderRequest:
		if to := s.peer(types.ID(q.TargetID)); to != nil {
			s.w.transfers = append(s.w.transfers, transfer{s.m, to.m})
		}
		return &pb.MoveLeaderResponse{}, s.moveLeader(ctx, types.ID(q.TargetID))
	}
	return s.serveMembers(ctx, request)
}

func (s *server) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: uint64(s.cluster), MemberId: uint64(s.id), Revision: s.db.revision, RaftTerm: s.raft.BasicStatus().GetTerm()}
}

func (s *server) status() *pb.StatusResponse {
	const size = 32 << 10
	r := &pb.StatusResponse{Header: s.header(), Version: etcdVersion, StorageVersion: clusterVersion, Leader: uint64(s.leader), IsLearner: s.isLearner(),
		RaftIndex: s.raft.BasicStatus().GetCommit(), RaftAppliedIndex: s.db.applied, DbSize: size, DbSizeInUse: size, DbSizeQuota: 2 << 30}
	if r.RaftTerm = r.Header.RaftTerm; s.leader == 0 {
		r.Errors = []string{rpctypes.ErrNoLeader.Error()}
	}
	return r
}

// count answers the agent's reads, which ask only how many keys there are.
func (s *server) count(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := s.linearize(ctx); err != nil {
		return nil, err
	}
	if len(q.RangeEnd) == 0 {
		return &pb.RangeResponse{Header: s.header()}, nil
	}
	return &pb.RangeResponse{Header: s.header(), Count: int64(len(s.db.upTo(q.Revision)))}, nil
}

func (s *server) hash(revision int64) (*pb.HashKVResponse, error) {
	if revision > s.db.revision {
		return nil, rpctypes.ErrGRPCFutureRev
	}
	if revision == 0 {
		revision = s.db.revision
	}
	return &pb.HashKVResponse{Header: s.header(), Hash: s.db.hash(revision), HashRevision: revision, CompactRevision: -1}, nil
}

func (s *server) moveLeader(ctx context.Context, to types.ID) error {
	if s.leader != s.id {
		return rpctypes.ErrGRPCNotLeader
	}
	if m := s.db.members[to]; m == nil || m.IsLearner {
		return rpctypes.ErrGRPCBadLeaderTransferee
	}
	s.step(func() { s.raft.TransferLeader(uint64(to)) })
	return s.await(ctx, func() bool { return s.leader == to })
}

// await returns once the condition holds in a running server.
func (s *server) await(ctx context.Context, condition func() bool) error {
	for !s.runs() || !condition() {
		if s.exit != "" {
			return errConnectionLost
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if s.changed == nil {
			s.changed = make(chan struct{})
		}
		changed := s.changed
		s.w.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		s.w.mu.Lock()
	}
	return nil
}

// linearize returns once the server has applied everything that was committed when it was called.
func (s *server) linearize(ctx context.Context) error {
	id := fmt.Sprint(s.w.nextID())
	s.reads[id] = 0
	defer delete(s.reads, id)
	for s.reads[id] == 0 { // Raft drops a read without a leader, so etcd repeats it
		again := time.Now().Add(500 * time.Millisecond)
		s.step(func() { s.raft.ReadIndex([]byte(id)) })
		if err := s.await(ctx, func() bool { return s.reads[id] > 0 || time.Now().After(again) }); err != nil {
			return err
		}
	}
	due := time.Now().Add(max(s.readTime, s.m.readTime))
	return s.await(ctx, func() bool { return s.db.applied >= s.reads[id] && !time.Now().Before(due) })
}

// write returns the revision after the request.
func (s *server) write(ctx context.Context, r *pb.InternalRaftRequest) (int64, error) {
	return s.propose(ctx, func(id uint64) error {
		r.Header = &pb.RequestHeader{ID: id}
		return s.raft.Propose(must(proto.Marshal(r)))
	})
}

// propose waits for a leader, proposes once, and waits until the entry is applied here.
func (s *server) propose(ctx context.Context, propose func(id uint64) error) (revision int64, err error) {
	if err := s.await(ctx, func() bool { return s.leader != 0 }); err != nil {
		return 0, err
	}
	id := s.w.nextID()
	s.waiting[id] = nil
	defer delete(s.waiting, id)
	if s.step(func() { err = propose(id) }); err != nil {
		return 0, status.Error(codes.Unknown, err.Error())
	}
	if err := s.await(ctx, func() bool { return s.waiting[id] != nil }); err != nil {
		return 0, err
	}
	return s.waiting[id].revision, s.waiting[id].err
}
