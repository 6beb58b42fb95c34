package cluster

// SlowRequests says that a member's etcd has been slow for its clients, and who loads it. It is
// only shown: no decision depends on it. It holds no keys, because every role may read it.
type SlowRequests struct {
	Slow     int64         `json:"slow"`
	Requests int64         `json:"requests"` // of the kinds that are normally quick
	Bytes    int64         `json:"bytes"`    // of all clients
	Heaviest []ClientBytes `json:"heaviest,omitempty"`
}

// ClientBytes is a client as `quorate top` prints it, and the bytes that it sent and received.
type ClientBytes struct {
	Client string `json:"client"`
	Bytes  int64  `json:"bytes"`
}
