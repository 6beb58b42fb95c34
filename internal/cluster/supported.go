package cluster

import "fmt"

// OldestEtcd and NewestEtcd are the first and the last minor version that this release supports.
var (
	OldestEtcd = Version{Major: 3, Minor: 4}
	NewestEtcd = Version{Major: 3, Minor: 7}
)

// TooOld returns an error that names the supported versions if v is before all of them, or else nil.
// Agents still run and back up such an etcd, because a cluster must be served until it is upgraded.
func (v Version) TooOld() error {
	if v.Zero() || !v.Less(OldestEtcd) {
		return nil
	}
	return fmt.Errorf("etcd %s is not supported; quorate supports etcd %s to %s", v, OldestEtcd.MinorString(), NewestEtcd.MinorString())
}
