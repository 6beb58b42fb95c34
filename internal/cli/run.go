package cli

import (
	"context"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
)

// runCmd is the agent: all wiring, no logic.
type runCmd struct {
	config.Config
}

func (*runCmd) needs() need { return needSettings }

func (c *runCmd) Run(ctx context.Context, to streams, k *kong.Context) error {
	keepOnlyAgent(k)
	return app.Run(ctx, version, c.Config, to.err)
}
