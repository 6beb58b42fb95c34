package backups

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// gapShownFor is how long a shipper reports its gap. The leader's agent does while a range ends there.
	gapShownFor = 24 * time.Hour
	// A gap that could not be journalled is tried again after the next listing.
	gapJournalTries, gapJournalPause = 12, 5 * time.Second
)

// logGaps are the gaps in the stored log that this agent has found.
type logGaps struct {
	*node.Node
	write      func(context.Context, cluster.LogGap) error // Parts.Gap
	shipped    atomic.Pointer[foundGap]                    // the last that this node's shipper has left
	journalled sync.Map                                    // by ID
}

type foundGap struct {
	cluster.LogGap
	at time.Time
}

func (g *logGaps) ofShipper() []cluster.LogGap {
	if last := g.shipped.Load(); last != nil && time.Since(last.at) < gapShownFor {
		return []cluster.LogGap{last.LogGap}
	}
	return nil
}

// noteShipped is ship.Parts.Gap. A listing finds the same gap only once the next chain has a segment.
func (g *logGaps) noteShipped(ctx context.Context, end cluster.LogEnd) {
	if end.At.IsZero() { // the chain had not begun
		return
	}
	gap := cluster.GapAfter(end, "etcd no longer had those entries")
	g.shipped.Store(&foundGap{gap, time.Now()})
	g.journal(ctx, gap)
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
