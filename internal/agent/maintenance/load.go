package maintenance

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/top"
)

// slownessEvery is how often etcd is asked whether requests are slow, and how long it may take.
const slownessEvery = 2 * time.Second

// watchSlowness keeps what the built-in etcd says about slow requests. Another etcd says nothing.
func (mt *Maintenance) watchSlowness(ctx context.Context) {
	for ; ctx.Err() == nil && !mt.BackupOnly; clock.Pause(ctx, slownessEvery) {
		var slow *cluster.SlowRequests
		asking, cancel := context.WithTimeout(ctx, slownessEvery)
		if !mt.Latest().Report.Etcd.Running || gate.Ask(asking, mt.DataDir, top.SlownessQuestion, &slow) != nil {
			slow = nil
		}
		cancel()
		mt.slow.Store(slow)
	}
}
