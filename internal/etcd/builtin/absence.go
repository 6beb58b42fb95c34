package builtin

import (
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/raft/v3"
)

// lagging is how many committed entries a member may lack before it counts as behind.
const lagging = 1000

// absence returns a function that reports whether another member is disconnected or, on the leader,
// behind. If etcd no longer has the fields that tell, it always reports true.
func absence(s *etcdserver.EtcdServer) func() bool {
	node, peers := unexported[raft.Node](s, "r", "Node"), unexported[rafthttp.Transporter](s, "r", "transport")
	if node == nil || peers == nil {
		return func() bool { return true }
	}
	return func() bool {
		for _, m := range s.Cluster().Members() {
			if m.ID != s.MemberID() && peers.ActiveSince(m.ID).IsZero() {
				return true
			}
		}
		return s.Leader() == s.MemberID() && anyBehind(node.Status())
	}
}

func anyBehind(s raft.Status) bool {
	for _, p := range s.Progress {
		if p.Match+lagging < s.GetCommit() {
			return true
		}
	}
	return false
}
