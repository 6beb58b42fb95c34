package store

import "strings"

// idleConnections are kept for reuse, so that a batch of concurrent requests does not dial again.
// Nothing limits the connections in use.
const idleConnections = 32

// lane returns the slots for a read or a delete. Pruning, packing and restores make many at once,
// so those outside the ledger have their own: writes and the ledger never wait for them.
func (s *Store) lane(key string) slots {
	if s.bulk == nil || strings.HasPrefix(key, "ledger/") {
		return s.slots
	}
	return s.bulk
}
