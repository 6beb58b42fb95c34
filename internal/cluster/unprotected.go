package cluster

// Unprotected is what a node leaves open.
type Unprotected struct {
	Ports   bool `json:"ports,omitempty"`    // other machines need no certificate
	Backups bool `json:"backups,omitempty"`  // they go unencrypted to a bucket or a network share
	NoStore bool `json:"no_store,omitempty"` // there is none, and the owner has not said so
}
