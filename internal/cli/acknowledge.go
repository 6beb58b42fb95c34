package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
)

// acknowledgeCmd closes the losses that status reports. It deletes nothing.
type acknowledgeCmd struct {
	config.Target
	nodeFile
	report
}

func (c *acknowledgeCmd) Run(ctx context.Context, to streams) error {
	out := c.text(to)
	answer, err := send(ctx, c.Target, (*control.Client).Acknowledge, control.AcknowledgeRequest{By: operator()})
	if err != nil {
		return err
	}
	for _, l := range answer.Losses {
		fmt.Fprintln(out, "acknowledged:", l)
	}
	if len(answer.Losses) == 0 {
		fmt.Fprintln(out, "this agent knows of no unacknowledged loss")
	} else if !slices.ContainsFunc(answer.Losses, func(l cluster.Loss) bool { return !l.ByOwner }) {
		fmt.Fprintln(out, "The earlier backups stay until retention deletes them.")
	} else {
		fmt.Fprintln(out, "The data stays in place. Delete it when you no longer need it.")
	}
	return c.result(to, answer)
}
