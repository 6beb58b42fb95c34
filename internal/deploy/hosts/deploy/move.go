package deploy

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/internal/deploy/hosts"
)

// beginMove pauses the cluster while it still uses the store that it leaves. The function that it returns
// ends the pause in the store that the agents use by then. So a store that the cluster has left keeps the
// pause, which tells a later restore that its backups are not the last ones. That store may be out of reach.
func (f *Fleet) beginMove(ctx context.Context) (end func() error) {
	running, nothing := f.runs(), func() error { return nil }
	if !f.intent.Moves || len(running) == 0 {
		return nothing
	}
	if s, _ := best(ctx, running); s.Lock != nil && s.Lock.Reason != hosts.MoveReason { // an operator's
		return nothing
	}
	if err := running[0].order(ctx, "pause", "--for=1h", "--reason="+hosts.MoveReason); err != nil {
		f.Say("", "could not record the move in the earlier store: "+err.Error())
		return nothing
	}
	return func() error {
		return f.until(context.WithoutCancel(ctx), "ending the pause for the move", running[0].endMove)
	}
}

// endMove reports that the host's agent knows of no pause for a move. One that was restarted alone never has.
func (n *Node) endMove(ctx context.Context) (done bool, waitsFor string, _ error) {
	s, err := n.status(ctx)
	if err == nil && (s.Lock == nil || s.Lock.Reason != hosts.MoveReason) {
		return true, "", nil
	}
	if err == nil {
		err = n.order(ctx, "resume", "--force")
	}
	return err == nil, fmt.Sprint(err), nil
}
