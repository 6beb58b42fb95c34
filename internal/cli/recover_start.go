package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// startCopies is `quorate recover --lost` for copied disks that wait for the store.
func (c *recoverCmd) startCopies(ctx context.Context, to streams, o plan.Observation, q control.RecoverRequest) error {
	out := c.text(to)
	p := plan.PreviewStart(o, c.Lost, c.OverrideVeto)
	if p.Obstacle != "" {
		return fmt.Errorf("%w: %s", control.ErrRefused, p.Obstacle)
	}
	showStart(out, p)
	q.StartCopies = true
	return c.authorize(ctx, to, q)
}

func showStart(out io.Writer, p plan.StartPreview) {
	fmt.Fprintf(out, "The disks are moved, copied or reverted, and the store is failing. etcd starts on %s without it, and epoch %d continues.\n",
		strings.Join(p.Starts, ", "), p.Epoch)
	fmt.Fprintln(out, "WARNING: the original members cannot be asked. If they still run, or start again, there are TWO CLUSTERS that accept different writes.")
	if len(p.Missing) > 0 {
		fmt.Fprintf(out, "Not responding with their data: %s. Writes that only they hold are lost.\n", strings.Join(p.Missing, ", "))
	}
	if p.Lacks > 0 {
		fmt.Fprintf(out, "These disks LACK at least %s that the store holds. The cluster goes on without them.\n", entries(p.Lacks))
	} else {
		fmt.Fprintln(out, "If these disks are from an earlier time, the cluster goes on without the later writes. They are reported once the store answers.")
	}
	fmt.Fprintln(out, "The order covers only the agents that are running now. It ends when they have quorum.")
}
