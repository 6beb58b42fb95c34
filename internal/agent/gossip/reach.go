package gossip

import (
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/plan"
)

// Reaches returns cluster.Report.Reaches. Reports that others have sent here do not count.
func (gs *Gossip) Reaches() map[string]time.Time {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	all := map[string]time.Time{}
	for _, c := range gs.heard {
		if time.Since(c.at) <= node.ReportFresh {
			all[c.report.PeerURL] = c.report.Launched
		}
	}
	return all
}

// Unreached returns plan.Process.Unreached. Once false, it stays false: otherwise each pod that
// restarts would make all others unready until it has connected to them.
func (gs *Gossip) Unreached(o plan.Observation) bool {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.reached = gs.reached || !o.Settings.Pods || o.Members.Known() && len(plan.Unreaching(o)) == 0
	return !gs.reached
}
