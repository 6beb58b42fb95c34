package etcd

import "github.com/quorate/quorate/internal/cluster"

// WALMember says whose WAL a directory holds, and the term and index of its last entry.
type WALMember struct {
	ClusterID cluster.ClusterID
	MemberID  cluster.MemberID
	Term      uint64
	Index     uint64
}

// ReadWALMember returns the zero value if the directory has no readable WAL.
func ReadWALMember(walDir string) WALMember {
	wal := walReader{dir: walDir}
	end, err := wal.read()
	if err != nil {
		return WALMember{}
	}
	return WALMember{cluster.ClusterID(end.clusterID), cluster.MemberID(end.memberID), end.last().Term, end.last().Index}
}
