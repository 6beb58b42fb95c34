package app

import (
	"context"
	"io"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/restore"
)

// foreseeSubcommand is the agent's own subcommand for foresee.
const foreseeSubcommand = "foresee-rewind"

// foresee gives a rewind of the whole cluster the warnings of a restore.
func foresee(ctx context.Context, st *archive.Archive, j agent.Foresight) ([]string, error) {
	cut, err := replay.ParseCut(j.At)
	if err != nil {
		return nil, err
	}
	c, err := st.Choose(ctx, archive.Target{Cut: cut, Live: true}, archive.Headers)
	if err != nil {
		return nil, err
	}
	deletions, nodes := restore.KubernetesWarnings(ctx, st, c.Plan, j.Dir, io.Discard)
	return append(deletions, nodes...), nil
}
