package raftlog

import (
	"context"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
)

// harmless are the fields of etcd's InternalRaftRequest that change neither
// keys, leases nor users: its id and header, reads that go through the log,
// the members' attributes and the cluster's version.
var harmless = []protowire.Number{1, 100, // id, header
	3,          // range
	1012, 1013, // authenticate, auth_status
	1102, 1106, 1107, 1202, // auth_user_get, auth_user_list, auth_role_list, auth_role_get
	1300, 1301, 1302, 9900, // cluster_version_set, cluster_member_attr_set, downgrade_info_set, downgrade_version_test
}

// Changes says whether an entry may change what a restore is to bring back.
// Changes of the membership, elections and reads do not: they are shipped with
// what comes next. What it does not understand may.
func Changes(e *raftpb.Entry) bool {
	if e.GetType() != raftpb.EntryNormal {
		return false
	}
	changes := false
	whole := skim.Fields(e.GetData(), func(field protowire.Number, _ uint64, _ []byte) {
		changes = changes || !slices.Contains(harmless, field)
	})
	return changes || !whole
}

// LastWrite returns an index after which a stopped member's WAL, which ends at end, holds no entry
// that Changes anything. It looks back a few thousand entries at most.
func LastWrite(ctx context.Context, dir string, end Applied) uint64 {
	last := end.Index
	for n := uint64(1); n <= 2048 && last > 1; n *= 2 {
		entries, err := readRange(ctx, dir, end, last-min(n, last-1)+1, last)
		if err != nil {
			break
		}
		for _, e := range slices.Backward(entries) {
			if Changes(e) {
				return last
			}
			last--
		}
	}
	return last
}
