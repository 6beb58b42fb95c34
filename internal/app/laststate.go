package app

import (
	"context"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
)

// lastStateSubcommand is the agent's own subcommand for readLastState.
const lastStateSubcommand = "read-last-state"

// lastStateQuery names one history, and a directory for temporary files.
type lastStateQuery struct{ At, Dir string }

// lastReader is a historyReader for readLastState.
func lastReader(c config.Config) agent.LastReader {
	read := historyReader[lastStateQuery, cluster.LastState](c, lastStateSubcommand, "counting the keys")
	if read == nil {
		return nil
	}
	return func(ctx context.Context, at, dir string) (cluster.LastState, error) {
		return read(ctx, lastStateQuery{at, dir})
	}
}

// readLastState counts the keys at the end of that history.
func readLastState(ctx context.Context, st *archive.Archive, j lastStateQuery) (none cluster.LastState, _ error) {
	cut, err := replay.ParseCut(j.At)
	if err != nil {
		return none, err
	}
	SaveMemory()
	return timeline.New(st, timeline.Options{Dir: j.Dir, Progress: func(string, int64, int64) {}, Warn: func(string) {}}).LastState(ctx, cut.In)
}
