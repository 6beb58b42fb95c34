package losses

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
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

// RunLastStates has the leader's agent complete the open losses of etcd's data, until ctx ends.
func (ls *Losses) RunLastStates(ctx context.Context) {
	if ls.ReadLast == nil {
		return
	}
	ls.RunJobs(ctx, node.Job{
		Name:    "counting the keys of the last good backup",
		While:   node.IsLeader,
		Pause:   time.Second,
		New:     node.Reuse(lastStateTask{ls}),
		Retry:   node.Retry{First: firstPause, Longest: longestPause},
		LogOnly: true, // status names the backup without the counts too
	})
}

// lastStateTask reads the last state for each open loss that lacks it.
type lastStateTask struct{ losses *Losses }

func (t lastStateTask) Run(ctx context.Context, _ *node.Snapshot) error {
	ls := t.losses
	var failures []error
	for _, loss := range cluster.OpenLosses(ls.All()) {
		lacksState := loss.Cause == cluster.CauseDataLost && loss.Last.At.IsZero()
		if !lacksState || !node.IsLeader(ls.Latest()) { // leadership may have moved during the last read
			continue
		}
		var err error
		if loss.Last, err = ls.readLast(ctx, loss, 0); err == nil {
			err = ls.merge([]cluster.Loss{loss})
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("reading %s: %w", loss.Path, err))
		}
	}
	return errors.Join(failures...)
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
	return ls.ReadLast(ctx, loss.Path, dir)
}
