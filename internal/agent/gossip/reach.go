package gossip

import (
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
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

// passesLargePackets reports that the link to another agent's member is probed, and works by the
// account of both ends. Only then are reports compressed. Small ones would pass a link that Raft's
// entries cannot, and a roll would count on that member for its quorum.
func passesLargePackets(o plan.Observation, theirs cluster.Report) bool {
	ours := o.Care.Own.LinkTo(theirs.Disk.MemberID)
	return ours.Probes > 0 && ours.Failed == 0 && theirs.Care.LinkTo(o.Disk.MemberID).Failed == 0
}
