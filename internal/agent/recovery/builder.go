package recovery

import (
	"context"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
)

// Builder makes a new epoch's data directory. Both methods apply a Raft log, which by default
// happens in a child process. The functions of the same names document them.
type Builder interface {
	Build(context.Context, replay.Source, replay.Plan, replay.Progress, backup.Target) (replay.Result, error)
	SeedFromSurvivor(context.Context, backup.Survivor) error
}

// inChildren is the default Builder.
type inChildren struct{}

func (inChildren) Build(ctx context.Context, src replay.Source, p replay.Plan, say replay.Progress, into backup.Target) (replay.Result, error) {
	return replay.Build(ctx, src, p, say, into)
}

func (inChildren) SeedFromSurvivor(ctx context.Context, s backup.Survivor) error {
	return backup.SeedFromSurvivor(ctx, s)
}
