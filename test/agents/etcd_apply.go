package agents

import (
	"encoding/json"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// outcome is the result of applying one entry.
type outcome struct {
	request  uint64 // the proposer's ID for it; 0: none
	revision int64
	err      error
	change   *raftpb.ConfChange // nil unless the membership has changed
}

// apply applies the next committed entry.
func (db *database) apply(e *raftpb.Entry) (o outcome) {
	db.applied, db.term = e.GetIndex(), e.GetTerm()
	if e.GetType() == raftpb.EntryConfChange {
		change := new(raftpb.ConfChange)
		check(proto.Unmarshal(e.Data, change))
		if o.request, o.err = change.GetId(), db.changeMembers(change); o.err == nil {
			o.change = change
		}
		return o
	}
	var r pb.InternalRaftRequest
	check(proto.Unmarshal(e.Data, &r))
	switch attributes := r.ClusterMemberAttrSet; {
	case r.Put != nil:
		db.put(r.Put.Key, r.Put.Value)
	case attributes != nil:
		if m := db.members[types.ID(attributes.Member_ID)]; m != nil {
			m.Attributes = membership.Attributes{Name: attributes.MemberAttributes.Name, ClientURLs: attributes.MemberAttributes.ClientUrls}
		}
	}
	return outcome{request: r.Header.GetID(), revision: db.revision}
}

// changeMembers refuses what etcd's ValidateConfigurationChange refuses.
func (db *database) changeMembers(c *raftpb.ConfChange) error {
	var wanted membership.ConfigChangeContext
	if len(c.Context) > 0 {
		check(json.Unmarshal(c.Context, &wanted))
	}
	id := types.ID(c.GetNodeId())
	old := db.members[id]
	adds := !wanted.IsPromote && (c.GetType() == raftpb.ConfChangeAddNode || c.GetType() == raftpb.ConfChangeAddLearnerNode)
	urlTaken := slices.ContainsFunc(db.list(), func(m *membership.Member) bool { return m.ID != id && slices.Equal(m.PeerURLs, wanted.PeerURLs) })
	switch {
	case db.removed[id], old == nil && !adds:
		return rpctypes.ErrGRPCMemberNotFound
	case old != nil && adds:
		return rpctypes.ErrGRPCMemberExist
	case urlTaken:
		return rpctypes.ErrGRPCPeerURLExist
	case adds && wanted.IsLearner && len(db.voters()) < len(db.members):
		return rpctypes.ErrGRPCTooManyLearners
	case adds:
		db.members[id] = &wanted.Member
	case wanted.IsPromote && !old.IsLearner:
		return rpctypes.ErrGRPCMemberNotLearner
	case wanted.IsPromote:
		old.IsLearner = false
	case c.GetType() == raftpb.ConfChangeRemoveNode:
		delete(db.members, id)
		db.removed[id] = true
	default:
		old.PeerURLs = wanted.PeerURLs
	}
	return nil
}
