package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupRelease undoes `backup create --keep`.
type backupRelease struct {
	config.Target
	nodeFile
	config.Stored
	report
	Name string `arg:"" help:"The name that was given to backup create --keep."`
}

func (c *backupRelease) Run(ctx context.Context, k *kong.Context, to streams) error {
	if err := backup.CheckName(c.Name); err != nil {
		return input.Bad(fmt.Errorf("name: %w", err))
	}
	release := c.byAgent
	if onCommandLine(k, "store") || c.Store != "" && !c.inherited["store"] && !isGiven(k, "agent", "peers") {
		release = c.inStore
	}
	b, err := release(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.text(to), "released %s, the snapshot of %s; retention now applies to it\n", c.Name, b.At.UTC().Format(time.RFC3339))
	return c.result(to, b)
}

func (c *backupRelease) byAgent(ctx context.Context) (cluster.Backup, error) {
	return send(ctx, c.Target, (*control.Client).ReleaseBackup, control.ReleaseRequest{Name: c.Name, By: operator()})
}

func (c *backupRelease) inStore(ctx context.Context) (cluster.Backup, error) {
	st, err := archive.Open(ctx, c.Stored)
	if err != nil {
		return cluster.Backup{}, err
	}
	defer st.Close()
	return backup.Release(ctx, backup.Sealed(store.Lenient{Store: st.Store}, c.Sealer()), c.Name)
}
