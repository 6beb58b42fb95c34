package fence

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// answer vetoes a claim if it is wrong. If the veto cannot be stored, the next poll tries again.
func (f *Fence) answer(ctx context.Context, claim cluster.ClaimEntry) {
	defer f.answering.Store(false)
	veto, objects := f.awaitObjection(ctx, claim)
	if !objects {
		return
	}
	won, err := f.append(ctx, veto)
	switch f.WarnOnce("could not veto a claim in the ledger; retrying", err); {
	case !won:
	case len(claim.Gone) == 0: // every node that misses the quorum asks once
		f.Log.Info("vetoed a claim: this epoch has quorum", "node", claim.By, "epoch", claim.Epoch)
	default:
		f.Log.Warn("vetoed another node's attempt to start a new epoch; check its --peers, --store and --cluster",
			"node", claim.By, "epoch", claim.Epoch, "it_takes_for_gone", claim.Gone, "quorum", veto.Quorum)
	}
}

// awaitObjection tries to confirm the quorum for as long as the claim stands and etcd runs. A
// member that the claim takes for gone objects after plan.ReadLimit, with or without a quorum.
func (f *Fence) awaitObjection(ctx context.Context, claim cluster.ClaimEntry) (cluster.ClaimEntry, bool) {
	runs := func() bool { return f.Latest().Observation.Process.Running }
	if !runs() {
		return plan.Veto(f.Latest().Observation, claim, false)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	confirmed := make(chan bool, 1)
	f.Work.Go(func() { confirmed <- f.ConfirmQuorum(ctx) })
	check := time.Tick(fastPoll)
	for began := time.Now(); ; {
		select {
		case hasQuorum := <-confirmed:
			return plan.Veto(f.Latest().Observation, claim, hasQuorum && runs())
		case <-check:
		}
		if !f.stands(claim) {
			return cluster.ClaimEntry{}, false
		}
		veto, objects := plan.Veto(f.Latest().Observation, claim, false)
		if !runs() || objects && time.Since(began) >= plan.ReadLimit {
			return veto, objects
		}
	}
}

// stands reports that the claim is still the newest entry of the watched epoch.
func (f *Fence) stands(claim cluster.ClaimEntry) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.claims.epoch == claim.Epoch && f.claims.facts.Newest.Value().Nonce == claim.Nonce
}
