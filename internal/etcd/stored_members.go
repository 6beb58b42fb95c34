package etcd

import (
	"encoding/json"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
)

// StoredMembers returns the member list in the database of a stopped etcd, or nil if it cannot be read.
func StoredMembers(etcdDir string) (members []cluster.Member) {
	_ = inDatabase(datadir.ToBackendFileName(etcdDir), func(tx *bolt.Tx) error {
		if list := tx.Bucket([]byte("members")); list != nil {
			members = decodeMembers(list)
		}
		return nil
	})
	return members
}

// decodeMembers returns nil if any entry is invalid.
func decodeMembers(list *bolt.Bucket) (members []cluster.Member) {
	err := list.ForEach(func(_, entry []byte) error {
		var m struct {
			ID        uint64
			Name      string
			PeerURLs  []string
			IsLearner bool
		}
		err := json.Unmarshal(entry, &m)
		members = append(members, cluster.Member{ID: cluster.MemberID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.IsLearner})
		return err
	})
	if err != nil {
		return nil
	}
	return members
}
