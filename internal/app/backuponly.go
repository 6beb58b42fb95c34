package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
	"github.com/quorate/quorate/internal/sys/volume"
)

const findEvery = time.Second

// backUpOnce is runOnce with --backup-only. It returns agent.ErrRestart when etcd has come back with other settings.
func backUpOnce(ctx context.Context, version string, c config.Config, errOut io.Writer, recent *bugreport.RecentLog, made func(*agent.Agent)) error {
	c = c.Filled(ctx)
	if err := errors.Join(c.Validate()...); err != nil {
		return input.Bad(err)
	}
	found, err := awaitEtcd(ctx, c, (&Wiring{Config: c, level: new(slog.LevelVar)}).logger(errOut))
	if err != nil || ctx.Err() != nil {
		return err
	}
	w, err := wire(ctx, version, c.WithFound(found), false, errOut, recent)
	if err != nil {
		return err
	}
	if err := w.newBucketRefusal(ctx); err != nil {
		return input.Bad(err)
	}
	defer useOneProcessor()()
	slog.SetDefault(w.Parts.Log) // for the libraries
	w.sayFound()
	ln, err := w.listen()
	if err != nil {
		return err
	}
	defer ln.Close()
	a, err := agent.New(w.Options, w.Parts)
	if err != nil {
		return input.Bad(err)
	}
	made(a)
	w.health = w.newHealthPort(a.Ready)
	if err := w.health.open(); err != nil {
		return input.Bad(err)
	}
	defer w.health.close()
	ctx, stop := context.WithCancelCause(ctx)
	reloading := *w
	var work sync.WaitGroup
	work.Go(func() { reloading.reload(ctx, a) })
	work.Go(func() { w.keepRecord(ctx) })
	work.Go(func() { trim(ctx) })
	work.Go(func() { agentGC(w.Config.BackupOnly).Pace(ctx) })
	work.Go(func() { w.sendHeartbeats(ctx, a) })
	work.Go(func() { w.watchDependencies(ctx, a) })
	work.Go(func() { w.recordFound(ctx, a) })
	work.Go(func() { stop(w.watchEtcd(ctx, c, a)) })
	err = a.Run(ctx, ln)
	stop(nil)
	if work.Wait(); err == nil && errors.Is(context.Cause(ctx), agent.ErrRestart) {
		return agent.ErrRestart
	}
	return err
}

// newBucketRefusal ends an agent that could store nothing. If the store does not answer now, status says so later.
func (w *Wiring) newBucketRefusal(ctx context.Context) error {
	refusal := w.Config.RefuseNew()
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	if refusal == nil || !errors.Is(agent.CheckBackupKeys(ctx, w.Options, w.Parts), seal.ErrNewBucket) {
		return nil
	}
	return refusal
}

// findEtcd looks once. c has only the operator's settings.
func findEtcd(ctx context.Context, c config.Config) (config.Found, error) {
	return findEtcdWith(ctx, c, locate.Find)
}

func findEtcdWith(ctx context.Context, c config.Config, find func(context.Context, locate.Given) (locate.Etcd, error)) (config.Found, error) {
	last, recorded := config.ReadFound(c.DataDir)
	given := c.Overrides()
	given.Login, given.LastDataDir = etcdUser(c.Process), last.DataDir
	e, err := find(ctx, given)
	if err == nil && recorded && given.DataDir == "" && !e.Continues(last.Etcd) {
		err = fmt.Errorf("the etcd in %s is down; if the one in %s has replaced it, give --etcd-data-dir", last.DataDir, e.DataDir)
	}
	own := cmp.Or(c.EtcdDataDir, last.DataDir, filepath.Join(c.DataDir, "etcd"))
	// The process that was found may be an unrelated etcd on this machine.
	ownRuns := e.PID != 0 && (volume.SameFile(e.DataDir, own) || recorded && e.Continues(last.Etcd))
	if !ownRuns && isManaged(c, own) {
		err = locate.ErrManaged
	}
	if errors.Is(err, locate.ErrManaged) {
		err = fmt.Errorf("backup-only: %w; remove the flag, or start etcd by other means first, and give --etcd-data-dir if its data has moved", err)
	}
	return config.Found{Etcd: e, Peers: last.Peers, Voters: last.Voters}, err
}

// isManaged reports that an agent has started etcd on this data, and has not merely adopted it.
func isManaged(c config.Config, etcdDir string) bool {
	stamp, stamped, _ := etcd.ReadStamp(etcdDir)
	return stamped && (stamp.Charter.Seed.Kind != cluster.SeedAdopted || agent.WorkedFlags(c.DataDir) != nil)
}

// awaitEtcd returns once etcd is found, or ctx has ended. An etcd that is down is taken to be as
// it last was, so that status can say that it is down.
func awaitEtcd(ctx context.Context, c config.Config, log *slog.Logger) (config.Found, error) {
	for said := ""; ctx.Err() == nil; clock.Sleep(ctx, findEvery) {
		found, err := findEtcd(ctx, c)
		switch last, recorded := config.ReadFound(c.DataDir); {
		case err == nil:
			return found, nil
		case errors.Is(err, locate.ErrSeveral), errors.Is(err, locate.ErrManaged):
			return found, input.Bad(err)
		case recorded && locate.IsDown(last.Accepts(ctx)) && len(c.WithFound(last).Validate()) == 0:
			log.Warn("using the settings that etcd last had", "reason", strings.ReplaceAll(err.Error(), "\n", "; "))
			return last, nil
		case err.Error() != said && ctx.Err() == nil:
			said = err.Error()
			recordWhileWaiting(c)
			log.Warn("waiting for etcd", "reason", strings.ReplaceAll(said, "\n", "; "))
		}
	}
	return config.Found{}, nil
}

// awaitOwnersEtcd delays the first run without --backup-only until that etcd runs. Only its process
// shows the version and the flags to keep, and its owner may be about to start it.
func awaitOwnersEtcd(ctx context.Context, c config.Config, errOut io.Writer) (cancelled bool) {
	last, recorded := config.ReadFound(c.DataDir)
	if !recorded || c.EtcdDataDir != "" || agent.WorkedFlags(c.DataDir) != nil {
		return false
	}
	isStopped := func() bool {
		return locate.IsUnused(datadir.ToWALDir(last.DataDir)) || locate.IsDown(last.Accepts(ctx))
	}
	if _, stamped, _ := etcd.ReadStamp(last.DataDir); stamped || !isStopped() {
		return false
	}
	(&Wiring{Config: c, level: new(slog.LevelVar)}).logger(errOut).Warn("waiting for the etcd that this node has only backed up; start it so that it can be adopted, or give --etcd-data-dir", "data_dir", last.DataDir)
	for clock.Sleep(ctx, findEvery) == nil && isStopped() {
	}
	return ctx.Err() != nil
}

func (w *Wiring) sayFound() {
	c, found := w.Config, w.Config.Found()
	facts := []any{"name", c.Name, "client_url", found.Endpoint, "peer_url", found.PeerURL, "data_dir", c.EtcdDataDir}
	if c.CertFile != "" {
		facts = append(facts, "cert_file", c.CertFile, "key_file", c.KeyFile, "trusted_ca_file", c.TrustedCAFile)
	}
	w.Parts.Log.Info("found etcd; the agent only backs it up", append(facts, "agent_url", w.agentAt(c.Host, c.AgentPort))...)
	if found.Server.ClientCertAuth = false; found.Server.Refused(c.Host) != nil {
		w.Parts.Log.Warn("other agents and commands will reject this agent's certificate", "error", found.Server.Refused(c.Host))
	}
}

// recordFound keeps the record of etcd and its members current.
func (w *Wiring) recordFound(ctx context.Context, a *agent.Agent) {
	found, written, logged := w.Config.Found(), config.Found{}, ""
	found.Agent, found.KeyToken = w.agentAt(w.Config.Host, w.Config.AgentPort), w.Options.KeyToken
	var suspected time.Time // one round is not enough: etcd may have answered, and then exited
	for ; ctx.Err() == nil; clock.Pause(ctx, findEvery) {
		r := a.Report()
		switch {
		case r.Etcd.MemberID == 0: // nothing shows which directory it uses
			suspected = time.Time{}
		case r.Disk.State != cluster.DiskElsewhere || locate.RunsOn(found.DataDir, datadir.ToWALDir(found.DataDir)):
			suspected, found.UnusedSince = time.Time{}, time.Time{}
		case suspected.IsZero():
			suspected = r.At
		case r.At.After(suspected):
			found.UnusedSince = cmp.Or(found.UnusedSince, suspected)
		}
		if r.Members != nil {
			if found.Peers, found.Voters = peerList(r), len(cluster.Voters(r.Members)); found.Peers != logged {
				logged = found.Peers
				w.Parts.Log.Info("found etcd's members", "peers", found.Peers, "voters", found.Voters, "version", r.Etcd.Version)
			}
		}
		var forced error
		if found.Setup.ForcesNewCluster && found.Voters > 1 {
			forced = locate.ErrForced
		}
		a.Notice("forced", forced)
		if found != written {
			err := found.Write(w.Config.DataDir)
			if a.Notice("found", err); err == nil {
				written = found
			}
		}
	}
}

func peerList(own cluster.Report) string {
	var all []string
	for _, m := range own.Members {
		if m.ID == own.Etcd.MemberID {
			m.Name = own.Name
		}
		if m.Started() && len(m.PeerURLs) > 0 {
			all = append(all, m.Name+"="+m.PeerURLs[0])
		}
	}
	return strings.Join(all, ",")
}

// watchEtcd looks for etcd again after it has restarted, and while the agent cannot read it. It
// returns agent.ErrRestart if the owner has changed its settings.
func (w *Wiring) watchEtcd(ctx context.Context, given config.Config, a *agent.Agent) error {
	known := w.Config.Found().Etcd
	for clock.Sleep(ctx, findEvery) == nil {
		r, exited := a.Report(), known.Exited()
		answers := r.Etcd.MemberID != 0 || r.Etcd.Denied
		if answers {
			a.Notice(agent.Blocked, nil)
		} else {
			a.Notice(agent.Blocked, rejection(ctx, known))
		}
		if answers && !exited && r.Disk.State == cluster.DiskData {
			continue
		}
		// Another etcd on this machine must not take the place of one that is down.
		if now, err := findEtcd(ctx, given); err == nil && now.Continues(known) {
			if known.PID = now.PID; now.Etcd != known {
				w.Parts.Log.Info("etcd has other settings now; the agent starts again with them")
				return agent.ErrRestart
			}
		}
		clock.Sleep(ctx, findEvery)
	}
	return nil
}

// rejection returns why TLS keeps the agent from a running etcd, or nil.
func rejection(ctx context.Context, e locate.Etcd) error {
	if why := tlsfiles.Failure(e.Accepts(ctx)); why != "" {
		return fmt.Errorf("TLS with the etcd at %s fails: %s; check --cert-file, --key-file and --trusted-ca-file", e.Endpoint, why)
	}
	return nil
}

// MeasureBackupOnly is Measure with --backup-only. It writes nothing in etcd's directory.
func MeasureBackupOnly(ctx context.Context, version string, c config.Config) (f doctor.Facts) {
	w, err := Wire(ctx, version, c, io.Discard)
	if f.Config = err; err != nil {
		if w, err := wire(ctx, version, c.Filled(ctx), false, io.Discard, new(bugreport.RecentLog)); err == nil { // only etcd is missing
			f.Store, _ = w.beforeStart(ctx, cluster.Report{}).tryStore(ctx, "store", w.Parts.Store)
		}
		return f
	}
	s := w.beforeStart(ctx, cluster.Report{})
	_, _ = s.storeFails(ctx), s.copyFails(ctx) // Judge finds the same in these facts
	if f.Store, f.Node.Copy = s.store, s.second; s.second != nil {
		f.Node.Copied = s.lookAtCopy(ctx)
	}
	e, err := s.look()
	r, found := plan.Report(e.Observation, e.Decision), w.Config.Found()
	f.Caveats, f.Node.Backups = w.lookAtCaveats(e.Observation, ""), w.newBucketRefusal(ctx)
	f.Etcd = fmt.Sprintf("%s at %s, in %s", w.Config.Name, found.Endpoint, w.Config.EtcdDataDir)
	switch {
	case err != nil:
		f.Node.Start = err
	case r.Blocked != "" && e.Decision.Code != "backup_only_comparing": // only a running agent can finish that
		f.Node.Start = errors.New(r.Blocked)
	case !r.Etcd.Healthy:
		f.Node.Start = cmp.Or(rejection(ctx, found.Etcd), errors.New(e.Decision.Reason))
	default:
		ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
		defer cancel()
		own := w.Parts.Dial(found.Endpoint)
		defer own.Close()
		f.Node.Start = own.CheckRoot(ctx)
	}
	return f
}
