package hosts

import (
	"path"
	"slices"
	"strings"
)

// Doomed says that what is in a directory goes with a cluster's data: all that is
// below the data directory, and of etcd's own, where that is elsewhere, what etcd and
// its agent put there.
func Doomed(dir, dataDir, etcdDir string) bool {
	data := []string{dataDir}
	if etcdDir != "" {
		data = append(data, path.Join(etcdDir, "member"), path.Join(etcdDir, "quorate"))
	}
	return slices.ContainsFunc(data, func(d string) bool { return strings.HasPrefix(path.Clean(dir)+"/", path.Clean(d)+"/") })
}

// Leftover is the directory in which an earlier removal has left data; empty: there is
// none. What a quorate has that somebody else has set up, as `quorate cloud-init` does,
// is its own, whether it runs or not.
func (f Facts) Leftover() string {
	if !f.Release.None() || f.Unit != "" || f.Active {
		return ""
	}
	return f.Left
}

// Doomed are the directories of backups that would go with this host's data.
func (f Facts) Doomed() []string {
	return slices.DeleteFunc(slices.Clone(f.Backups), func(dir string) bool {
		return !Doomed(path.Join(dir, f.Release.Cluster), f.DataAt, f.EtcdDir)
	})
}
