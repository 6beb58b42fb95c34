package cli

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
)

// readyCmd asks one agent's /readyz, for an image that has no HTTP client.
type readyCmd struct {
	config.Target
	nodeFile
	report
}

// Run exits with 1 on every failure, because Docker reserves 2.
func (c *readyCmd) Run(ctx context.Context, out io.Writer) error {
	if c.Peers == os.Getenv("QUORATE_PEERS") { // it is the agent's setting, and another node must not answer for this one
		c.Peers = ""
	}
	target, err := c.OneNode(ctx)
	if err == nil {
		err = withAgent(ctx, target, func(ctx context.Context, a *control.Client) error { return a.Ready(ctx) })
	}
	result := struct {
		Ready  bool   `json:"ready"`
		Reason string `json:"reason,omitempty"`
	}{Ready: err == nil}
	line := "ready"
	if err != nil {
		result.Reason = hint(err)
		line = "not ready: " + result.Reason
	}
	if c.Output == "json" {
		err = writeJSON(out, result)
	} else {
		_, err = fmt.Fprintln(out, line)
	}
	if !result.Ready {
		return exitWith(1)
	}
	return err
}
