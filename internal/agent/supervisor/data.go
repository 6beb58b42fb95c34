package supervisor

import "github.com/quorate/quorate/internal/cluster"

// ReadData reads etcd's own files without the agent's, and reports whether they are a member's data.
func (sv *Supervisor) ReadData() (cluster.Disk, bool) { return sv.disks.ReadData() }
