package cluster

import "time"

// ClaimKind says what an entry in an epoch's claims is.
type ClaimKind string

// A claim is answered by a veto or by a start. Both compete for the next number, so only one wins.
const (
	ClaimOpen  ClaimKind = "claim" // a node intends to end the epoch
	ClaimVeto  ClaimKind = "veto"  // a member of the epoch objects
	ClaimStart ClaimKind = "start" // the epoch has ended
	ClaimLoss  ClaimKind = "loss"  // a node has found writes that the epoch lacks
)

// ClaimEntry is one entry in the ledger's sequence of claims on an epoch.
type ClaimEntry struct {
	Epoch  Epoch     `json:"epoch"` // that would end
	Number uint64    `json:"number"`
	Kind   ClaimKind `json:"kind"`
	By     string    `json:"by"`
	At     time.Time `json:"at"` // the writer's clock; for people only
	Nonce  string    `json:"nonce"`
	// Identity is the Charter.Identity of a veto's author. Empty: not known.
	Identity string `json:"identity,omitempty"`
	// Gone lists the members that a claim takes for lost although no operator has named them.
	Gone []string `json:"gone,omitempty"`
	// Quorum says that the author of a veto did a linearizable read after it saw the claim.
	// Otherwise Member is the entry of Gone whose data the author still holds.
	Quorum bool   `json:"quorum,omitempty"`
	Member string `json:"member,omitempty"`
	// Charter is the bootstrap record of a start. Any reader may copy it to its own key.
	Charter *Charter `json:"charter,omitempty"`
	// Losses are those of all entries so far, because members read only the newest.
	Losses []Loss `json:"losses,omitempty"`
}

// Successor is an agent's statement that a later epoch of a cluster exists.
type Successor struct {
	Identity string `json:"identity"` // Charter.Identity
	Epoch    Epoch  `json:"epoch"`
	Nonce    string `json:"nonce"` // of that epoch's bootstrap record
	By       string `json:"by"`
	// Takeovers is that record's. It tells which of two stores holds the record.
	Takeovers uint64 `json:"takeovers,omitempty"`
	Previous  string `json:"previous,omitempty"` // Charter.Previous
	// ByVoter says that this agent has itself seen a voter of its own epoch serve that one.
	ByVoter bool `json:"by_voter,omitempty"`
}
