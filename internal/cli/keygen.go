package cli

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// keygenCmd makes the directory for --keys.
type keygenCmd struct {
	report
	Dir string `arg:"" placeholder:"DIR" help:"Directory for the keys; it is created if needed. No key is ever overwritten."`
}

func (c *keygenCmd) Run(ctx context.Context, to streams) error {
	owner, err := app.WriteServiceKeys(ctx, c.Dir, app.GenerateKeys)
	if err != nil {
		return input.Bad(input.Field("dir", err))
	}
	fmt.Fprintf(c.text(to), `created the cluster's CAs and backup keys; use them with --keys %s
Keep a copy away from the cluster's machines: without it, no backup can be read.
Keep it secret: anyone who has it controls the cluster.
%s`, human.ShellWord(c.Dir), owner)
	return c.result(to, map[string]string{"keys": c.Dir})
}
