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
	// 0.5.0 reads only the faults, and its binary takes no other flag.
	Survey bool `env:"SSH_DEPLOY_SURVEY" help:"Also print what the disk and the store hold of the cluster."`
}

func (*sshCheckCmd) needs() need { return needSettings }

func (c *sshCheckCmd) Run(ctx context.Context, to streams) error {
	faults, survey, err := app.CheckDeployment(ctx, version, c.Config, c.User, c.StandIn)
	if err != nil {
		return err
	}
	if err := writeJSON(to.out, faults); err != nil || !c.Survey {
		return err
	}
	return writeJSON(to.out, survey)
}
