package gossip

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

// TellFormer sends this node's report to the members of earlier epochs every second, until
// each knows the current epoch. They may be running without the store, and discovery may list
// neither side to the other. A call that hangs does not delay the next.
func (gs *Gossip) TellFormer(ctx context.Context) {
	var informed sync.Map // peer URL to the epoch that its agent no longer needs to hear of
	for ; ctx.Err() == nil; clock.Pause(ctx, time.Second) {
		o := gs.Latest().Observation
		c := o.Ledger.Charter.Value()
		for _, peerURL := range c.Former {
			agentURL := gs.agentBeside(peerURL)
			if p, listed := o.View.Value().PeerAt(gs.Secure.Peer, peerURL); listed {
				agentURL = p.AgentURL(gs.Secure.Agent)
			}
			if epoch, _ := informed.Load(peerURL); epoch == c.Epoch || agentURL == "" {
				continue
			}
			gs.Work.Go(func() {
				if r, err := gs.hearFrom(ctx, agentURL, nil); err == nil && !r.Predates(c) {
					informed.Store(peerURL, c.Epoch)
				}
			})
		}
	}
}
