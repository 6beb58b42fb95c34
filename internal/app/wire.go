package app

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/bugreport"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/journald"
	"github.com/quorate/quorate/internal/sys/local"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Wiring is an agent's parts, made of its configuration.
type Wiring struct {
	Config  config.Config
	level   *slog.LevelVar
	current *atomic.Pointer[config.Config] // Config with the last reload
	Options agent.Options
	Parts   agent.Parts
	Kept    []string // warnings: which flags of etcd's are not the configuration's
	// refusedBy are the etcds that there were when the flags of the configuration were
	// refused; "": they are in force.
	refusedBy string
	// resumes says that this is `quorate run` on a member's data; see fatal.
	resumes bool
	names   *lateNames // nil: there is no DNS provider
	health  *healthPort
}

// Wire makes the parts. Everything that is wrong with the configuration is
// said at once; nothing is written.
func Wire(ctx context.Context, version string, raw config.Config, errOut io.Writer) (*Wiring, error) {
	filled := raw.Filled(ctx)
	if filled.BackupOnly {
		found, err := findEtcd(ctx, filled)
		if err != nil {
			return nil, input.Bad(errors.Join(append(filled.Validate(), err)...))
		}
		filled = filled.WithFound(found)
	}
	return wire(ctx, version, filled, false, errOut, new(bugreport.RecentLog))
}

// wire is Wire for a filled configuration, with the recent log of the process, which outlasts a
// restart of the agent within it.
func wire(ctx context.Context, version string, filled config.Config, resumes bool, errOut io.Writer, recent *bugreport.RecentLog) (*Wiring, error) {
	debug.SetGCPercent(agentGC(filled.BackupOnly).Large)
	w := &Wiring{Config: filled, resumes: resumes, level: new(slog.LevelVar), current: new(atomic.Pointer[config.Config])}
	log := slog.New(slog.NewMultiHandler(recent.Handler(), w.logger(errOut).Handler()))
	w.Parts.Log = log
	offers, problems := w.problems(ctx)
	if err := errors.Join(problems...); err != nil {
		return nil, input.Bad(err)
	}
	reserve.Protect(protectedEtcd(w.Config))
	source, err := w.openSource()
	if err != nil {
		return nil, input.Bad(fmt.Errorf("peers: %w", err))
	}
	st, err := w.openStore(ctx, "store", w.Config.Store)
	if err != nil {
		return nil, input.Bad(err)
	}
	second, err := w.openStore(ctx, "backup-copy", w.Config.BackupCopy)
	if err != nil {
		return nil, input.Bad(err)
	}
	if second != nil && agent.HoldsRole(w.Config.DataDir, second) { // after a takeover
		st, second = second, st
		w.Config.Store, w.Config.BackupCopy = w.Config.BackupCopy, w.Config.Store
	}
	auth := etcdUser(w.Config.Process)
	client, peer := etcdFiles(w.Config)
	here := etcdConfig(w.Config).Local()
	w.Options = agent.Options{Settings: settings(w.Config), Retention: retention(w.Config), Name: w.Config.Name, Zone: w.Config.Zone, Host: w.Config.Host,
		AgentPort: w.Config.AgentPort, DataDir: w.Config.DataDir, Etcd: etcdConfig(w.Config), Deltas: w.Config.BackupDelta, Version: version, Policy: w.Config.Policy()}
	w.Parts = agent.Parts{Log: log, Source: source, Store: st, Seal: w.Config.Sealer(), Copy: second, Offers: offers, Environ: os.Environ(),
		Dial:  func(endpoint string) *etcd.Client { return etcd.Dial(endpoint, client, auth, etcd.From(here)) },
		HTTP:  w.httpClient(),
		Login: loginOf(w.Config),
		AtPeer: func(ctx context.Context, u string) (etcd.PeerPort, error) {
			return etcd.ProbePeerPortFrom(ctx, here, u, peer)
		},
		Secure: schemes(w.Config)}
	w.keepCurrent()
	w.Parts.RecentLog, w.Parts.Configured, w.Parts.Doctor = recent, w.configured, ownDoctor()
	w.Options.NoClientCerts = !w.Config.AgentFiles().ClientCertAuth
	w.Options.IdentityFile, w.Options.KMS = w.Config.BackupIdentityFile, w.Config.BackupKMS
	w.Options.EtcdUser, w.Options.PasswordFile = w.Config.EtcdUser, w.Config.EtcdPasswordFile
	if len(w.Kept) > 0 {
		w.refusedBy = w.etcds()
	}
	w.Parts.ReadLast = lastReader(w.Config)
	w.Parts.Extract = historyReader[agent.Extraction, agent.Extracted](w.Config, extractSubcommand, "reading the keys from the store")
	w.Parts.FindDeleted = historyReader[agent.Finding, kubedata.Found](w.Config, findSubcommand, "searching the stored log")
	w.Parts.Foresee = historyReader[agent.Foresight, []string](w.Config, foreseeSubcommand, "checking what Kubernetes will do at the target")
	w.Parts.Take = taker(w.Config, false, client, log)
	w.Parts.TakeToCopy = taker(w.Config, true, client, log)
	if st != nil && (len(w.Config.BackupRecipient) == 0 || w.Config.BackupIdentityFile != "") { // else it cannot read them
		w.Options.ProveEvery, w.Parts.Prove, w.Parts.Reread = w.Config.BackupVerify, prover(w.Config), rereader(w.Config)
	}
	if w.Config.BackupOnly {
		found := w.Config.Found()
		w.Options.Endpoint, w.Options.SeparateWAL = found.Endpoint, found.SeparateWAL
		if w.Config.BackupFiles {
			w.Options.HostFiles = &found.Etcd
		}
		w.Parts.UnusedWAL = locate.IsUnused
		w.Options.KeyToken = rand.Text()
		w.Options.Settings.Machine, _ = os.Hostname() // without one, nothing is compared
		w.Parts.Secure.Peer, _, _ = strings.Cut(found.PeerURL, "://")
		return w, nil
	}
	if err := errors.Join(w.fatal(w.dns(ctx), w.cloud(), w.kubernetes())...); err != nil {
		return nil, input.Bad(err)
	}
	return w, nil
}

// openSource returns nil if etcd's member list stands in for --peers.
func (w *Wiring) openSource() (agent.Source, error) {
	if w.Config.BackupOnly && w.Config.Peers == "" {
		return nil, nil
	}
	return peers.Open(w.Config.Peers, w.Config.Ports())
}

// Warn says what will work and is probably not meant.
func (w *Wiring) Warn(all []string) {
	for _, warning := range all {
		w.Parts.Log.Warn(warning)
	}
}

// problems is everything that is wrong with the configuration, and the etcds to
// run when nothing is: each is asked whether it knows the operator's flags.
func (w *Wiring) problems(ctx context.Context) (*etcd.Offers, []error) {
	all := w.fatal(w.Config.Validate()...)
	if slices.ContainsFunc(all, func(err error) bool { return input.KeyOf(err) == "etcd" }) {
		return nil, all
	}
	offers, err := w.offers(ctx)
	if err != nil {
		all = append(all, err)
	}
	return offers, all
}

// offers are the etcds to run. Flags that the one which ran last does not know are not
// taken over, as while the agent runs: another version would start in its place, or none.
func (w *Wiring) offers(ctx context.Context) (*etcd.Offers, error) {
	open := func(flags []string) (*etcd.Offers, error) {
		return etcd.OpenOffers(ctx, w.Config.Etcd, w.Config.DataDir, etcd.Free(flags)) // Validate says what is wrong with the others
	}
	if from := etcd.Unfetched(w.Config.Etcd, w.Config.DataDir); from != "" {
		w.Parts.Log.Info("fetching etcd", "from", from)
	}
	last, worked := agent.LastRun(w.Config.EtcdDataDir), agent.WorkedFlags(w.Config.DataDir)
	has := func(o *etcd.Offers) bool { return slices.Contains(o.Versions(), last) }
	offers, err := open(w.Config.EtcdFlags)
	if last.Zero() || worked == nil || slices.Equal(*worked, w.Config.EtcdFlags) || err == nil && has(offers) {
		return offers, err
	}
	older, olderErr := open(*worked)
	if olderErr != nil || !has(older) {
		return offers, err
	}
	if err == nil {
		err = offers.Why(last)
	}
	w.Kept = append(w.Kept, fmt.Sprintf("etcd's flags are unchanged, %q: %v", *worked, err))
	w.Config = w.Config.WithFlags(*worked)
	return older, nil
}

func (w *Wiring) logger(to io.Writer) *slog.Logger {
	w.level.Set(w.Config.Level())
	opts := &slog.HandlerOptions{Level: w.level}
	return slog.New(journald.Handler(to, func(to io.Writer) slog.Handler {
		if w.Config.LogFormat == "json" {
			return slog.NewJSONHandler(to, opts)
		}
		return slog.NewTextHandler(to, opts)
	}))
}

func etcdUser(p config.Process) etcd.Credentials {
	return etcd.Credentials{User: p.EtcdUser, Password: func() (string, error) {
		secret, err := p.Password()
		return secret.Reveal(), err
	}}
}

// loginOf reads the password and the certificate at each call: both may change.
func loginOf(c config.Config) func() (backup.Login, error) {
	return func() (backup.Login, error) {
		secret, err := c.Password()
		login := backup.Login{User: c.EtcdUser, Password: secret.Reveal()}
		if files := c.Files(); err == nil && files.ClientCertAuth {
			var pair tls.Certificate
			if pair, err = tlsfiles.LoadPair(files.Cert, files.Key); err == nil {
				login.CommonName = pair.Leaf.Subject.CommonName
			}
		}
		return login, err
	}
}

// Here is this machine, with the ports of the agent and its etcd.
func (w *Wiring) Here() local.Host {
	here := etcdConfig(w.Config).Local()
	if w.Config.BackupOnly && w.Config.Translated() {
		here.Ports, here.Translated = nil, true // only the agent's own port; see etcdConfig
	}
	here.Ports = append(here.Ports, w.Config.AgentPort)
	return here
}

// httpClient speaks to other agents; no call lasts longer than a backup may.
func (w *Wiring) httpClient() *http.Client {
	here := w.Here()
	if files := w.Config.AgentFiles(); w.Config.TLSConvert {
		return tlsfiles.OrPlain(files.HTTPClientFrom(here, 0))
	} else if !files.Empty() {
		return files.HTTPClientFrom(here, 0)
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = nil
	t.DialContext = here.Dialer(&net.Dialer{Timeout: time.Second, KeepAlive: 15 * time.Second})
	t.MaxIdleConnsPerHost, t.IdleConnTimeout = 2, time.Minute
	return &http.Client{Transport: t}
}

func etcdFiles(c config.Config) (client, peer etcd.TLSFiles) {
	of := func(f tlsfiles.Files) etcd.TLSFiles {
		return etcd.TLSFiles{Cert: f.Cert, Key: f.Key, CA: f.CA, OrPlain: c.TLSConvert}
	}
	return of(c.Files()), of(c.PeerFiles())
}

func etcdConfig(c config.Config) etcd.Config {
	client, peer := etcdFiles(c)
	// With --backup-only the agent has found an endpoint that answers. Another etcd may listen at --listen-host.
	translated := c.Translated() && !c.BackupOnly
	return etcd.Config{Name: c.Name, DataDir: c.EtcdDataDir, Scratch: c.DataDir, ListenHost: c.ListenHost, AdvertiseHost: c.Host, Translated: translated,
		ClientPort: c.ClientPort, PeerPort: c.PeerPort, Client: client, Peer: peer, Convert: c.TLSConvert,
		ClientCertAuth: c.Files().ClientCertAuth, Extra: c.EtcdFlags, Ignored: c.AdoptIgnore, Environ: os.Environ()}
}

func settings(c config.Config) plan.Settings {
	var shipEvery time.Duration
	if c.BackupDelta {
		shipEvery = c.BackupDeltaInterval
	}
	pods := peers.IsKubernetes(c.Peers) && !c.BackupOnly
	return plan.Settings{Pods: pods, LedgerApart: pods && c.Store == "", BootstrapHint: bootstrapHint(c, pods), EnableAuth: c.EtcdEnableAuth,
		ShipEvery: shipEvery, Cluster: c.Cluster, Size: c.Size.Voters(), AutoSize: c.Size == config.Auto, Join: c.Join, HasStore: c.Store != "", AutoRecover: c.AutoRecover,
		FoundingWait: c.FoundingWait, DeadAfter: c.DeadAfter, LearnerPatience: c.LearnerWait, BackupEvery: c.BackupInterval,
		BackupOnly: c.BackupOnly, OwnersSize: c.Found().Voters, DefaultSize: !c.SizeGiven(), SurgeWait: c.SurgeWait, CrashLimit: c.CrashLimit, Care: careSettings(c), LeaderZones: c.LeaderPlaces(),
		Protection: protection(c)}
}

func protection(c config.Config) plan.Protection {
	if c.BackupOnly { // it starts no etcd
		return plan.Protection{}
	}
	p := plan.Protection{
		Open:      cluster.Unprotected{Ports: c.OpenPorts(), NoStore: c.Store == "" && !c.Storeless()},
		MutualTLS: c.MutualTLS() && !c.TLSConvert,
	}
	p.Refusal = failure.Text(c.RefuseNew())
	if !c.DeclinesTLS() {
		p.OmitsClientTLS, p.OmitsPeerTLS, p.OmitsMutualTLS = c.Files().Empty(), c.PeerFiles().Empty(), !c.MutualTLS()
	}
	return p
}

func retention(c config.Config) plan.Retention {
	return plan.Retention{Last: c.BackupKeep, Hourly: c.BackupKeepHourly, Daily: c.BackupKeepDaily, Weekly: c.BackupKeepWeekly, Monthly: c.BackupKeepMonthly, Window: c.BackupWindow}
}

// etcdRunsHere says that an etcd answers here: ours from an earlier agent, or one to adopt.
func (w *Wiring) etcdRunsHere() bool {
	if _, found, err := etcd.Find(w.Config.DataDir, w.Config.EtcdDataDir); found && err == nil {
		return true
	}
	c := w.Parts.Dial(w.Parts.Secure.Client + "://" + net.JoinHostPort(w.Config.Host, fmt.Sprint(w.Config.ClientPort)))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_, err := c.Status(ctx)
	if err != nil && !errors.Is(err, etcd.ErrDenied) { // the peer port asks for no user
		at := cluster.Peer{Host: w.Config.Host, PeerPort: w.Config.PeerPort}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_, err = w.Parts.AtPeer(ctx, at.PeerURL(w.Parts.Secure.Peer))
		return err == nil
	}
	return true
}

// careSettings are an operator's wishes for what the keeper looks after.
func careSettings(c config.Config) plan.CareSettings {
	s := plan.CareSettings{HashEvery: c.HashCheck, CompactKeep: c.CompactKeep, DefragBelow: c.DefragBelow}
	if slices.ContainsFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "ETCD_AUTO_COMPACTION_") }) {
		s.CompactKeep = 0
	}
	return s
}
