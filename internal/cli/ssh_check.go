package cli

import (
	"context"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
)

// sshCheckCmd makes the start-up checks on the host that it runs on, and prints the faults as JSON.
type sshCheckCmd struct {
	config.Config
	User    string `required:"" placeholder:"USER" help:"The service's user, or UID:GID."`
	StandIn string `required:"" placeholder:"DIR" help:"An empty directory that stands in for a data directory that is not installed yet."`
}

func (*sshCheckCmd) needs() need { return needSettings }

func (c *sshCheckCmd) Run(ctx context.Context, to streams) error {
	faults, err := app.CheckDeployment(ctx, version, c.Config, c.User, c.StandIn)
	if err != nil {
		return err
	}
	return writeJSON(to.out, faults)
}
