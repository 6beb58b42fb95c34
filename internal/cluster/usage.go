package cluster

import "time"

// UsageEvery is how often an agent measures its Usage.
const UsageEvery = 10 * time.Second

// Usage is what an agent has measured of its etcd for the status page. No decision reads it.
// A zero duration is unknown, as when nothing happened that could be timed.
type Usage struct {
	Keys int64 `json:"keys"`
	// Rate is in client requests a second. It is nil until it can be told.
	Rate *float64 `json:"rate,omitempty"`
	// Latency is the mean of those requests. Only the built-in etcd measures it.
	Latency time.Duration `json:"latency,omitempty"`
	// WALFsync and Commit are the means of etcd's fsyncs of its log and of its database.
	WALFsync time.Duration `json:"wal_fsync,omitempty"`
	Commit   time.Duration `json:"commit,omitempty"`
}
