package cluster

import "strings"

// Volume is where etcd's data directory lies. The zero value is unknown.
type Volume struct {
	Path  string `json:"path"`  // of the directory, without links
	Mount string `json:"mount"` // the mount point that it is under
	Inner string `json:"inner"` // its path within that file system
}

// IsRoot reports that the directory has no mount of its own, or that this is unknown.
func (v Volume) IsRoot() bool { return v.Mount == "" || v.Mount == "/" }

// UnmountedAt reports that the directory, which was on v, now lies on the file system that v is
// mounted over. A container sees the same mount point either way, but a longer inner path.
func (v Volume) UnmountedAt(now Volume) bool {
	switch {
	case v.IsRoot(), now.Path != v.Path, now.Inner == v.Inner:
		return false
	case now.Mount == v.Mount:
		return strings.HasSuffix(now.Inner, v.Inner)
	}
	return len(now.Mount) < len(v.Mount)
}
