package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// An agent that takes a backup, or has one taken, is looked at meanwhile: one that
// is frozen or cut off keeps its connection and never answers. Looks are counted,
// not time: who was frozen itself must not hold that against others.
const (
	lookEvery     = 2 * time.Second // and each look waits as long
	looksInVain   = 5               // in a row: it has fallen silent
	looksReplaced = 2               // likewise, where another agent stands in its place by now
)

// backupFrom has another agent take a backup, or have one taken, and breaks off
// (errSilent) once it has fallen silent. replaced says that nobody needs to wait
// for it: while it answers, it is let finish all the same.
func (bs *Backups) backupFrom(ctx context.Context, r cluster.Report, q control.BackupRequest, replaced func() bool) (cluster.Backup, error) {
	k := bs.Agent(r.Agent)
	asking, end := context.WithCancelCause(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { end(bs.awaitSilence(asking, k, replaced)) })
	b, err := k.Backup(asking, q)
	if silent := context.Cause(asking); err != nil && errors.Is(silent, node.ErrSilent) {
		err = fmt.Errorf("asking %s for a backup: %w", r.Name, silent)
	}
	end(nil)
	watch.Wait()
	return b, err
}

// awaitSilence returns errSilent, or nil once ctx has ended.
func (bs *Backups) awaitSilence(ctx context.Context, k *control.Client, replaced func() bool) error {
	every := cmp.Or(bs.look, lookEvery)
	tick := time.Tick(every)
	for missed := 0; ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
		call, cancel := context.WithTimeout(ctx, every)
		_, err := k.Report(call)
		cancel()
		if !node.Lost(err) { // an error that it tells is a word too
			missed = 0
			continue
		}
		missed++
		if missed >= looksInVain || missed >= looksReplaced && replaced() {
			return fmt.Errorf("%w: %w", node.ErrSilent, err)
		}
	}
}

// replaced says that by our own view another agent than r's is the keeper.
func (bs *Backups) replaced(r cluster.Report) bool {
	s := bs.Latest()
	return s.Report.Keeper || slices.ContainsFunc(s.Observation.Reports, func(x cluster.Report) bool {
		return x.Keeper && x.Etcd.Healthy && x.Agent != r.Agent
	})
}
