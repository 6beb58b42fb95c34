package losses

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file finds out what the last good backup holds after etcd has lost its data, so that status can say it.

// LastReader reads the end of the history that at names. It works in dir.
type LastReader func(ctx context.Context, at, dir string) (cluster.LastState, error)

const (
	// quickRead is how long the report of a loss waits for the last state.
	quickRead = 3 * time.Second
	// A read replays up to a day of the log, so the pause after a failure doubles between these.
	firstPause, longestPause = 5 * time.Second, time.Hour
)

// RunLastStates has the leader's agent complete the open losses of etcd's data, until ctx ends. A failure
// is only logged, because status names the backup without its figures too.
func (ls *Losses) RunLastStates(ctx context.Context) {
	for pause := firstPause; ls.ReadLast != nil && ctx.Err() == nil; clock.Pause(ctx, time.Second) {
		for _, loss := range cluster.OpenLosses(ls.All()) {
			if loss.Cause != cluster.CauseDataLost || !loss.Last.At.IsZero() || !ls.Latest().Report.Keeper {
				continue
			}
			var err error
			if loss.Last, err = ls.readLast(ctx, loss, 0); err == nil {
				err = ls.merge([]cluster.Loss{loss})
			}
			if err != nil && ctx.Err() == nil {
				ls.Log.Warn("could not count the keys of the last good backup", "at", loss.Path, "error", err)
				clock.Sleep(ctx, pause)
				pause = min(2*pause, longestPause)
			}
		}
	}
}

// readLast has no time limit if limit is 0.
func (ls *Losses) readLast(ctx context.Context, loss cluster.Loss, limit time.Duration) (none cluster.LastState, _ error) {
	if ls.ReadLast == nil {
		return none, errors.ErrUnsupported
	}
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	dir, err := ls.WorkDir()
	if err != nil {
		return none, err
	}
	defer os.RemoveAll(dir)
	last, err := ls.ReadLast(ctx, loss.Path, dir)
	if err != nil {
		return none, err
	}
	return last, nil
}
