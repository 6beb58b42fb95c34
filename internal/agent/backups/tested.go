package backups

import (
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Tested returns the restore-tested snapshots. Without restore tests they keep no log, because the
// last one would keep all of it.
func (p *proofs) Tested(s *node.Snapshot) retention.Tested {
	if p.every <= 0 {
		return retention.Tested{WithoutLog: p.provenAnywhere(s)}
	}
	return retention.Tested{WithLog: p.provenAnywhere(s)}
}

// provenAnywhere returns the keys that any node has restore-tested. Retention keeps them.
func (p *proofs) provenAnywhere(s *node.Snapshot) []string {
	return append(slice.Map(s.Observation.Reports, func(r cluster.Report) string { return r.Proven }), p.ProvenKey())
}

// unpruned is plan.Unpruned for this leader's report. It logs a new reason once.
func (bs *Backups) unpruned() string {
	if !bs.Deltas {
		return ""
	}
	s := bs.Latest()
	catalog, retention := bs.catalog.Snapshots()
	why := plan.Unpruned(catalog, retention, bs.ProveEvery, bs.proofs.provenAnywhere(s)...)
	if why != "" && why != s.Report.Unpruned {
		bs.Log.Warn(why)
	}
	return why
}
