package cluster

import "time"

// Takeover says that the store that holds it has become the cluster's store, and the other the copy.
type Takeover struct {
	Number   uint64    `json:"number"`   // from 1; of two stores, the one with the higher number has the role
	Identity string    `json:"identity"` // Charter.Identity
	Epoch    Epoch     `json:"epoch"`    // the current one at the time
	By       string    `json:"by"`
	Reason   string    `json:"reason,omitempty"`
	At       time.Time `json:"at"`
}

// Lag is how far one of the two stores is behind. The zero value means that it is current.
type Lag struct {
	// Behind is the age of the oldest write or snapshot that it lacks.
	Behind time.Duration `json:"behind,omitempty"`
	// Failing is the last error, while requests keep failing.
	Failing string `json:"failing,omitempty"`
	// FailingKind is set only in a LogReport.
	FailingKind FailureKind `json:"failing_kind,omitzero"`
}

// CopyReport is what an agent with a second store tells the others.
type CopyReport struct {
	// Store and Copy are the stores' URLs in their current roles, without secrets.
	Store string `json:"store"`
	Copy  string `json:"copy"`
	// Takeovers is the number of the newest takeover that this agent knows.
	Takeovers uint64 `json:"takeovers,omitempty"`
	// Holds is the newest epoch in the copy's ledger, while the store does not answer or has none.
	Holds Epoch `json:"holds,omitempty"`
	// Lag and Late are set by the leader's agent. Lag covers snapshots, the log and the ledger.
	// Late says why the copy does not count as current; "": it does.
	Lag  Lag    `json:"lag,omitzero"`
	Late string `json:"late,omitempty"`
}
