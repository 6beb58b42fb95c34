package cluster

import "time"

// StartOrder is an operator's order to start etcd on copied or reverted disks while the ledger cannot
// be read. It is never stored: the agent that took it reports it until it sees a quorum, or the order expires.
type StartOrder struct {
	// Agents are those that it covers: by peer URL, when each one started. An agent on a later copy
	// has started later.
	Agents       map[string]time.Time `json:"agents"`
	OverrideVeto bool                 `json:"override_veto,omitempty"`
	By           string               `json:"by"`
	At           time.Time            `json:"at"`
}

// Covers reports that the order is for the agent that started at that address and time. A nil order covers none.
func (s *StartOrder) Covers(peerURL string, started time.Time) bool {
	if s == nil {
		return false
	}
	at, named := s.Agents[peerURL]
	return named && at.Equal(started)
}
