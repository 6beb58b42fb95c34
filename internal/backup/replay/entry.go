package replay

import (
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
)

// v2Request is where etcd up to 3.5 kept requests of its old API in an entry.
// The only ones left tell of the members' names, which are new after a restore.
const v2Request protowire.Number = 2

var errNewer = hearsay{"it contains a request that this etcd version does not know; replay it with the version that wrote it", ErrUnreplayable}

// decode is the request to apply, or nil for an entry that changes nothing that
// a restore is to bring back: a change of the members, what members say of
// themselves, the cluster's version, an election, a read.
func decode(e *raftpb.Entry) (*pb.InternalRaftRequest, error) {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return nil, nil
	}
	isV2 := false
	skim.Fields(e.GetData(), func(n protowire.Number, _ uint64, _ []byte) { isV2 = isV2 || n == v2Request })
	if isV2 {
		return nil, nil
	}
	var r pb.InternalRaftRequest
	if err := proto.Unmarshal(e.GetData(), &r); err != nil {
		return nil, fmt.Errorf("decoding it: %w", err)
	}
	switch {
	case len(r.ProtoReflect().GetUnknown()) > 0:
		return nil, errNewer
	case r.ClusterVersionSet != nil, r.ClusterMemberAttrSet != nil, r.DowngradeInfoSet != nil, r.DowngradeVersionTest != nil,
		r.Range != nil, r.AuthUserGet != nil, r.AuthRoleGet != nil, r.AuthStatus != nil: // etcd passes over these reads too
		return nil, nil
	}
	return &r, nil
}
