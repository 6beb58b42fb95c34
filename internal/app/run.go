// Package app builds an agent from its configuration and runs it: the store, the discovery
// provider, DNS, the cloud, and the child processes for backups.
package app

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// Run runs the agent until ctx ends. It logs to errOut.
func Run(ctx context.Context, version string, c config.Config, errOut io.Writer) error {
	var before *agent.Agent
	recent := new(bugreport.RecentLog)
	run := runOrBackUp
	if c.BackupOnly {
		run = backUpOnce
	}
	for {
		smallfile.SetPatience(0)
		err := run(ctx, version, c, errOut, recent, func(a *agent.Agent) {
			smallfile.SetPatience(secretPatience)
			a.Notice("cluster name", agent.NoteClusterName(c.DataDir, c.Cluster))
			if before != nil {
				a.Continue(before)
			}
			before = a
		})
		if !errors.Is(err, agent.ErrRestart) {
			return err
		}
		c, _, _ = c.Reload()  // the next agent reports what is wrong with the file
		if ctx.Err() != nil { // it must still stop etcd, so it has to be wired first
			var stop context.CancelFunc
			ctx, stop = context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
			defer stop()
		}
	}
}

// runOnce runs one agent, with the stores in the roles that the data directory remembers.
// It calls made before the agent runs.
func runOnce(ctx context.Context, version string, c config.Config, errOut io.Writer, recent *bugreport.RecentLog, made func(*agent.Agent)) error {
	if awaitOwnersEtcd(ctx, c, errOut) {
		return nil
	}
	filled := c.Filled(ctx)
	if filled.HasData() {
		smallfile.SetPatience(secretPatience)
	}
	w, err := wire(ctx, version, filled, filled.HasData(), errOut, recent)
	if err != nil {
		return errors.Join(err, (&Wiring{Config: filled}).checkFiles())
	}
	w.tolerateOutages()
	if err := errors.Join(w.fatal(w.issueCerts())...); err != nil {
		return input.Bad(errors.Join(err, w.checkFiles()))
	}
	if err := w.refusal(ctx); err != nil {
		return input.Bad(err)
	}
	if p := &w.Options.Settings.Protection; p.Refusal == "" {
		p.Refusal = w.unnamedRefusal(ctx)
	}
	slog.SetDefault(w.Parts.Log) // for the libraries
	w.Warn(slices.Concat(w.Kept, etcd.OwnedEnv(w.Parts.Environ)))
	if !w.resumes {
		w.Warn(w.Config.Warnings())
	}
	ln, err := w.listen()
	if err != nil {
		return err
	}
	source := w.Parts.Source
	var a *agent.Agent
	w.register(func() bool { return a.Report().Leaving })
	a, err = agent.New(w.Options, w.Parts)
	if err != nil {
		ln.Close()
		return input.Bad(errors.Join(err, w.checkFiles())) // of data-dir: it cannot be made, or another agent has it
	}
	if found := w.Config.Found(); found.Agent != "" { // commands on this node read it
		found.Agent, found.KeyToken = w.agentAt(w.Config.Host, w.Config.AgentPort), ""
		a.Notice("found", found.Write(w.Config.DataDir))
	}
	a.SetCannotStart(true) // until watchAdopted has checked
	made(a)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	w.health = w.newHealthPort(func() (bool, string) {
		if ctx.Err() != nil {
			return false, "the agent is stopping"
		}
		return a.Ready()
	})
	if err := errors.Join(w.fatal(w.health.open())...); err != nil {
		ln.Close()
		return input.Bad(err)
	}
	defer w.health.close()
	reloading := *w // it changes its configuration, while the others read theirs
	var work sync.WaitGroup
	if w.resumes { // some need the discovery provider, for which etcd does not wait
		work.Go(func() { w.Warn(w.Config.Warnings()) })
	}
	work.Go(func() { reloading.reload(ctx, a) })
	work.Go(func() { w.keepRecord(ctx) })
	work.Go(func() { w.keepRegistry(ctx, source, a) })
	work.Go(func() { w.renewCerts(ctx, a) })
	work.Go(func() { trim(ctx) })
	work.Go(func() { agentGC(w.Config.BackupOnly).Pace(ctx) })
	work.Go(func() { w.sendHeartbeats(ctx, a) })
	work.Go(func() { w.watchFiles(ctx, a) })
	work.Go(func() { w.watchDependencies(ctx, a) })
	work.Go(func() { w.watchAdopted(ctx, a) })
	work.Go(func() { w.watchLookups(ctx, a) })
	work.Go(func() { w.watchRejections(ctx, a) })
	work.Go(func() { w.putFigures(ctx, a) })
	work.Go(func() { w.keepFirewall(ctx, a) })
	err = a.Run(ctx, ln)
	stop()
	work.Wait()
	return err
}
