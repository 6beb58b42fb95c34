package agents

import (
	"context"
	"encoding/json"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// healthInterval is how long a peer must have been connected for etcd's strict reconfiguration check.
const healthInterval = 5 * time.Second

// serveMembers is serve for etcd's Cluster service.
func (s *server) serveMembers(ctx context.Context, request any) (proto.Message, error) {
	switch q := request.(type) {
	case *pb.MemberListRequest:
		if q.Linearizable {
			if err := s.linearize(ctx); err != nil {
				return nil, err
			}
		}
		return &pb.MemberListResponse{Header: s.header(), Members: s.memberList()}, nil
	case *pb.MemberAddRequest:
		m := membership.NewMemberAsLearner("", must(types.NewURLs(q.PeerURLs)), "", new(time.Now()))
		if q.IsLearner {
			err := s.addLearner(ctx, m)
			return &pb.MemberAddResponse{Header: s.header(), Member: &pb.Member{ID: uint64(m.ID)}, Members: s.memberList()}, err
		}
	case *pb.MemberPromoteRequest:
		return &pb.MemberPromoteResponse{}, s.promote(ctx, types.ID(q.ID))
	case *pb.MemberRemoveRequest:
		return &pb.MemberRemoveResponse{}, s.remove(ctx, types.ID(q.ID))
	case *pb.MemberUpdateRequest:
		moved := membership.Member{ID: types.ID(q.ID), RaftAttributes: membership.RaftAttributes{PeerURLs: q.PeerURLs}}
		return &pb.MemberUpdateResponse{}, s.configure(ctx, raftpb.ConfChangeUpdateNode, moved.ID, moved)
	}
	s.w.fail(rigBroken, "the model etcd does not serve %T", request)
	return nil, status.Error(codes.Unimplemented, "not modelled")
}

func (s *server) memberList() (all []*pb.Member) {
	for _, m := range s.members() {
		all = append(all, &pb.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: m.IsLearner})
	}
	return all
}

// steadyVoters counts the voters that have been connected for healthInterval, and the server itself.
func (s *server) steadyVoters() (n int) {
	for _, m := range s.db.voters() {
		if since, is := s.connected[m.ID]; m.ID == s.id || is && time.Since(since) >= healthInterval {
			n++
		}
	}
	return n
}

func (s *server) addLearner(ctx context.Context, m *membership.Member) error {
	if voters := len(s.db.voters()); voters > 1 && s.steadyVoters() <= (voters+1)/2 {
		return rpctypes.ErrGRPCUnhealthy
	}
	return s.configure(ctx, raftpb.ConfChangeAddLearnerNode, m.ID, m)
}

func (s *server) promote(ctx context.Context, id types.ID) error {
	progress := s.raft.Status().Progress
	switch m := s.db.members[id]; {
	case m == nil:
		return rpctypes.ErrGRPCMemberNotFound
	case !m.IsLearner:
		return rpctypes.ErrGRPCMemberNotLearner
	case progress == nil:
		return rpctypes.ErrGRPCNotLeader
	case float64(progress[uint64(id)].Match) < 0.9*float64(progress[uint64(s.id)].Match):
		return rpctypes.ErrGRPCLearnerNotReady
	}
	return s.configure(ctx, raftpb.ConfChangeAddNode, id, membership.ConfigChangeContext{Member: membership.Member{ID: id}, IsPromote: true})
}

func (s *server) remove(ctx context.Context, id types.ID) error {
	others, started := 0, 0
	for _, m := range s.db.voters() {
		if m.ID != id {
			if others++; m.IsStarted() {
				started++
			}
		}
	}
	_, connected := s.connected[id]
	switch m := s.db.members[id]; {
	case m != nil && m.IsLearner:
	case started <= others/2:
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	case connected && s.steadyVoters()-1 <= others/2:
		return rpctypes.ErrGRPCUnhealthy
	}
	return s.configure(ctx, raftpb.ConfChangeRemoveNode, id, struct{}{})
}

func (s *server) configure(ctx context.Context, kind raftpb.ConfChangeType, member types.ID, details any) error {
	_, err := s.propose(ctx, func(id uint64) error {
		return s.raft.ProposeConfChange(&raftpb.ConfChange{Id: &id, Type: &kind, NodeId: new(uint64(member)), Context: must(json.Marshal(details))})
	})
	return err
}
