package gate

import (
	"time"

	"github.com/quorate/quorate/internal/sys/async"
)

// electionHold bounds AwaitElection. If the leader is alive, Raft has reconnected by then.
const electionHold = 150 * time.Millisecond

// AwaitElection is called when the connection to a peer breaks. If that peer is the leader, it
// holds new requests until another one leads: Raft would forward them to the old leader and
// lose them, and their clients would wait for a timeout. It returns at once.
func (g *Gate) AwaitElection(r Raft, peer uint64) {
	changed := r.LeaderChangedNotify() // before the check: a change between them counts
	if r.Lead() != peer {
		return
	}
	g.shut()
	go func() {
		defer g.open()
		async.Within(changed, electionHold)
	}()
}
