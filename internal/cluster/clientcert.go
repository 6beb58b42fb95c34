package cluster

import "time"

// ExpiringClientsPath is where the built-in etcd lists its ExpiringClients, if it serves TLS.
const ExpiringClientsPath = "/quorate/expiring-clients"

// ExpiringClient is a connected client whose certificate expires soon, or has expired since it connected.
type ExpiringClient struct {
	Name    string    `json:"name"` // the certificate's common name, or without one its subject
	Host    string    `json:"host"`
	Expires time.Time `json:"expires"`
}
