package etcd

import (
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/format"
)

// restoredFile is in the directory member, so that it goes where the data goes.
const restoredFile = "quorate-restored.json"

// Restored says that `restore --in-place` has built this data to take the place of a stored cluster.
// It lets the agent on a new machine continue that cluster's backups.
type Restored struct {
	// Replaces is the nonce of the newest bootstrap record at the time of the restore.
	Replaces  string            `json:"replaces"`
	ClusterID cluster.ClusterID `json:"cluster_id"`
}

// ReadRestored returns the zero value if the data has no readable record.
func ReadRestored(etcdDir string) (r Restored) {
	if _, err := readJSON(filepath.Join(datadir.ToMemberDir(etcdDir), restoredFile), &r); err != nil {
		return Restored{}
	}
	return r
}

// Write records it. The file holds no secret, and the agent may run as another user.
func (r Restored) Write(etcdDir string) error {
	return format.WriteFile(filepath.Join(datadir.ToMemberDir(etcdDir), restoredFile), r, 0o644)
}
