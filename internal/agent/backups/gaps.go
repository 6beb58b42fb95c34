package backups

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

// A gap that could not be journalled is tried again after the next listing.
const gapJournalTries, gapJournalPause = 12, 5 * time.Second

// logGaps are the gaps in the stored log that this agent has found.
type logGaps struct {
	*node.Node
	write      func(context.Context, cluster.LogGap) error // Parts.Gap
	journalled sync.Map                                    // by ID
}

// journal logs and journals the gaps that are new to this agent. It works in the background.
func (g *logGaps) journal(ctx context.Context, gaps ...cluster.LogGap) {
	for _, gap := range gaps {
		if _, known := g.journalled.LoadOrStore(gap.ID(), true); known {
			continue
		}
		g.Log.Warn(gap.String())
		g.Work.Go(func() {
			for try := 0; g.write != nil && try < gapJournalTries; try++ {
				err := g.write(ctx, gap)
				if g.WarnOnce("could not write to the journal", err); err == nil || clock.Sleep(ctx, gapJournalPause) != nil {
					return
				}
			}
			g.journalled.Delete(gap.ID())
		})
	}
}
