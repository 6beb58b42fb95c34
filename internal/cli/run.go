package cli

import (
	"context"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
)

// runCmd is the agent: all wiring, no logic.
type runCmd struct {
	config.Config
}

func (*runCmd) needs() need { return needSettings }

func (c *runCmd) problems(ctx context.Context) []error {
	return append(app.ProblemsOf(ctx, c.Config), app.Barred(ctx, c.Config)...)
}

func (c *runCmd) Run(ctx context.Context, to streams) error {
	return app.Run(ctx, version, c.Config, to.err)
}
