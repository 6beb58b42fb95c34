package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/volume"
)

// runOrBackUp is runOnce, except on a node that has only backed up its etcd so far. If the agent
// cannot start there without --backup-only, it runs as with that flag, and status says why.
func runOrBackUp(ctx context.Context, version string, c config.Config, errOut io.Writer, recent *bugreport.RecentLog, made func(*agent.Agent)) error {
	started := false
	start := func(a *agent.Agent) { started = true; made(a) }
	refusal := runOnce(ctx, version, c, errOut, recent, start)
	if refusal == nil || started || ctx.Err() != nil || !hasOnlyBackedUp(c) {
		return refusal
	}
	(&Wiring{Config: c, level: new(slog.LevelVar)}).logger(errOut).Error("cannot adopt etcd; trying to continue its backups", "error", refusal)
	c.BackupOnly = true
	err := backUpOnce(ctx, version, c, errOut, recent, func(a *agent.Agent) {
		a.SetCannotStart(true)
		a.Notice("start", notAdopted(refusal))
		start(a)
	})
	if err != nil && !started {
		return refusal
	}
	return err
}

// hasOnlyBackedUp reports that this node has run with --backup-only, and has not adopted that etcd since.
func hasOnlyBackedUp(c config.Config) bool {
	last, recorded := config.ReadFound(c.DataDir)
	if !recorded || c.EtcdDataDir != "" && !volume.SameFile(c.EtcdDataDir, last.DataDir) || agent.WorkedFlags(c.DataDir) != nil {
		return false
	}
	_, stamped, _ := etcd.ReadStamp(last.DataDir)
	return !stamped
}

func notAdopted(refusal error) error {
	remedy := "fix that"
	if errors.Is(refusal, syscall.EROFS) {
		remedy = "add the directory to the service's ReadWritePaths, or mount it writable"
	}
	return fmt.Errorf("do not stop the old etcd yet: the agent cannot adopt it, and only backs it up: %w; %s, then restart the agent", refusal, remedy)
}
