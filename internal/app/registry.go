package app

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/sys/clock"
)

// register makes this node put itself into the source, where the source is a
// registry, until it leaves for good. Only an agent that runs does so.
func (w *Wiring) register(leaves func() bool) {
	self := cluster.Peer{Name: w.Config.Name, Host: w.Config.Host, PeerPort: w.Config.PeerPort}
	w.Parts.Source = peers.Registering(w.Parts.Source, self, w.Parts.Secure.Peer, leaves)
}

const (
	// registryPace is how often a registry is compared while the members stay the same.
	registryPace = time.Minute
	// registryLook is how often the member list is checked for a change. A member that comes and
	// goes unnoticed keeps its registration.
	registryLook  = 500 * time.Millisecond
	registryRetry = 5 * time.Second
)

// keepRegistry brings a registry in step with the members while this node is
// the keeper: soon after they change, and now and then.
func (w *Wiring) keepRegistry(ctx context.Context, source peers.Source, a *agent.Agent) {
	registry, ok := source.(peers.Syncer)
	if !ok {
		return
	}
	synced, at := "", time.Time{}
	for ctx.Err() == nil {
		r, pause := a.Report(), registryLook
		if members := fmt.Sprint(r.Members); r.Keeper && len(r.Members) > 0 && (members != synced || time.Since(at) > registryPace) {
			call, cancel := context.WithTimeout(ctx, 20*time.Second)
			err := registry.Sync(call, r.Members)
			cancel()
			if a.JobResult("updating the discovery registry", err); err != nil {
				pause = registryRetry
			} else {
				synced, at = members, time.Now()
			}
		}
		_ = clock.Sleep(ctx, pause)
	}
}
