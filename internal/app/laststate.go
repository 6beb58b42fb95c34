package app

import (
	"context"
	"strings"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// lastStateSubcommand is the agent's own subcommand for a lastStateJob.
const lastStateSubcommand = "read-last-state"

// lastStateJob counts the keys at the end of one history.
type lastStateJob struct {
	Stored  config.Stored
	At, Dir string
	Protect reserve.Etcd
}

// lastReader runs the job in a child process, as historyReader does.
func lastReader(c config.Config) agent.LastReader {
	if c.Store == "" || strings.HasPrefix(c.Store, "mem:") {
		return nil
	}
	return func(ctx context.Context, at, dir string) (cluster.LastState, error) {
		return runJob[cluster.LastState](ctx, lastStateSubcommand, lastStateJob{storedOf(c), at, dir, protectedEtcd(c)}, extractGrace, asOthers)
	}
}

// readLastState is the child process.
func readLastState(ctx context.Context, j lastStateJob) (none cluster.LastState, _ error) {
	reserve.Protect(j.Protect)
	cut, err := replay.ParseCut(j.At)
	if err != nil {
		return none, err
	}
	st, err := archive.Open(ctx, j.Stored)
	if err != nil {
		return none, err
	}
	defer st.Close()
	SaveMemory()
	return timeline.New(st, timeline.Options{Dir: j.Dir, Progress: func(string, int64, int64) {}, Warn: func(string) {}}).LastState(ctx, cut.In)
}
