package cluster

import "time"

// ExpiringClientsPath is where the built-in etcd lists its ExpiringClients, if it serves TLS.
const ExpiringClientsPath = "/quorate/expiring-clients"

// EarliestClientsPath also lists the clients that have just disconnected. If no certificate expires
// soon, it lists the one that expires first. The etcd of 0.5.0 answers as at ExpiringClientsPath.
const EarliestClientsPath = ExpiringClientsPath + "?earliest"

// ExpiringClient is a connected client whose certificate expires soon, or has expired since it connected.
type ExpiringClient struct {
	Name    string    `json:"name"` // the certificate's common name, or without one its subject
	Host    string    `json:"host"`
	Expires time.Time `json:"expires"`
}
