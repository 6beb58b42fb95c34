package hosts

import "time"

// The limits that `quorate doctor` and a deployment over SSH both apply to a machine.
const (
	FsyncWarning = 10 * time.Millisecond  // etcd's advice for the 99th percentile
	FsyncLimit   = 500 * time.Millisecond // half of etcd's election timeout
	ClockWarning = 250 * time.Millisecond
	ClockLimit   = 5 * time.Second
)
