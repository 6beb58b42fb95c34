package cluster

import "strings"

// Volume is where etcd's data directory lies. The zero value is unknown.
type Volume struct {
	Path  string `json:"path"`  // of the directory, without links
	Mount string `json:"mount"` // the mount point that it is under
	Inner string `json:"inner"` // its path within that file system
	// Separate says that the file system is not the one at /, or in a container, not the one on which
	// the host keeps that container's /etc/hosts. Earlier releases leave it false.
	Separate bool `json:"separate,omitempty"`
	// Source is where the file system itself is mounted: Mount, unless that is a bind mount.
	// It is empty in a container, which does not see the host's mounts, and in earlier releases.
	Source string `json:"source,omitempty"`
	// Claim is the Peer.Claim of a pod.
	Claim string `json:"claim,omitempty"`
}

// IsRoot reports that the directory has no mount of its own, or that this is unknown.
func (v Volume) IsRoot() bool { return v.Mount == "" || v.Mount == "/" }

// UnmountedAt reports that the directory, which was on v, now lies on the file system that v is
// mounted over. A bind mount has the same mount point either way. Where its source is unknown, the
// sign is that the inner path has grown, or has become the directory's own path.
func (v Volume) UnmountedAt(now Volume) bool {
	switch {
	case v.IsRoot(), now.Path != v.Path, now.Claim != v.Claim:
		return false
	case now.Inner == v.Inner:
		return v.Separate && !now.Separate && now.Inner == now.Path
	case now.Mount != v.Mount:
		return len(now.Mount) < len(v.Mount)
	case v.Source != "" && now.Source != "": // the directory that is bound lies beneath the old mount point
		below, nested := strings.CutPrefix(v.Source, strings.TrimSuffix(now.Source, "/")+"/")
		return nested && strings.Contains(now.Inner+"/", "/"+below+"/")
	case v.Separate && !now.Separate:
		return true
	case now.Source == now.Mount: // no bind mount, so another disk or subvolume
		return false
	}
	return v.Inner == "/" || strings.HasSuffix(now.Inner, v.Inner) || strings.HasSuffix(now.Inner, now.Path) && !strings.HasSuffix(v.Inner, v.Path)
}
