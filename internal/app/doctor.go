package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts/probe"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// Measure gathers what `quorate doctor` judges, with the parts that an agent would use.
func Measure(ctx context.Context, version string, c config.Config) doctor.Facts {
	f := doctor.Facts{Now: time.Now(), Unkept: !doctor.ClockIsKept()}
	c, remove, certErr := WithTemporaryCerts(ctx, c)
	defer remove()
	cfg := c.Filled(ctx)
	w, err := Wire(ctx, version, c, io.Discard)
	err = cmp.Or(err, certErr)
	f.Config = err
	if err == nil && len(w.Kept) > 0 {
		f.Config = errors.New(strings.Join(w.Kept, "; "))
	}
	if _, err := os.ReadFile(c.File); c.File != "" && errors.Is(err, fs.ErrPermission) { // root has read it
		f.Config = errors.Join(fmt.Errorf("config: %w", err), f.Config)
	}
	f.Heartbeat, f.Election = etcd.Timing(cfg.EtcdFlags, os.Environ())
	var own cluster.Report
	if err == nil {
		own = w.ownReport(ctx)
	}
	if own.Stall != "" { // a write would hang this process too, beyond the reach of a signal
		f.Disk = doctor.Disk{Path: cfg.EtcdDataDir, Hung: own.Stall}
		return f
	}
	if f.Disk = doctor.LookAtDisk(cfg); f.Disk.Hung != "" {
		return f
	}
	f.Node.Files = (&Wiring{Config: cfg}).checkFiles()
	if err != nil {
		return f // nothing tells where the others and the store are
	}
	f.Unheld = own.Unheld
	f.Ports = w.lookAtPorts(own)
	f.Peers = w.lookAtPeers(ctx)
	w.lookAtQuota(&f, own)
	if f.Etcd = own.Etcd.Version; f.Etcd == "" {
		f.Etcd, f.Bar = w.wouldRun(f.Peers)
	}
	f.Node.Start = errors.Join(w.whyNotServing(ctx, own, f.Etcd), w.readLedger(ctx))
	if w.Parts.Store != nil {
		s := doctor.LookAtStore(ctx, w.Parts.Store, w.Config.Cluster)
		f.Store, f.Node.Backups = &s, w.readBackups(ctx, s)
	}
	if w.Parts.Copy != nil {
		s := doctor.LookAtStore(ctx, w.Parts.Copy, w.Config.Cluster)
		f.Node.Copy, f.Node.Copied = &s, w.lookAtCopy(ctx)
	}
	f.Certs, f.Refused, f.Open = doctor.LookAtCerts(cfg), cfg.Refused(), cfg.Exposure()
	return f
}

// lookAtQuota takes the database that this node has or would be sent, and the lower of the
// running etcd's quota and one that the settings give.
func (w *Wiring) lookAtQuota(f *doctor.Facts, own cluster.Report) {
	d := &f.Disk
	if d.DB = max(d.DB, own.Etcd.DBSize); d.DB == 0 {
		for _, p := range f.Peers {
			d.DB = max(d.DB, p.DB)
		}
	}
	if given := d.Quota != etcd.Quota(nil, nil); own.Etcd.Quota > 0 && (!given || d.Quota == 0 || own.Etcd.Quota < d.Quota) {
		d.Quota = own.Etcd.Quota
	}
	d.NoSpace = slices.ContainsFunc(own.Etcd.Alarms, func(a cluster.Alarm) bool { return a.Kind == cluster.NoSpace })
}

// whyNotServing asks the agent's own start checks and its own decision, and a running agent's report.
func (w *Wiring) whyNotServing(ctx context.Context, own cluster.Report, version string) error {
	if err := errors.Join(unheard(w.Config)...); err != nil {
		return err
	}
	if own.Crashes > 1 && !own.Etcd.Healthy {
		return fmt.Errorf("etcd keeps exiting: %s", own.LastExit)
	}
	v, _ := cluster.ParseVersion(version)
	if c, found := w.Parts.Offers.Exact(v); found {
		if err := c.Binary.TryFlags(ctx, w.Options.Etcd, w.etcdRunsHere()); err != nil {
			return err
		}
	}
	if err := w.loginFails(ctx); err != nil {
		return err
	}
	e, err := agent.Look(ctx, w.Options, w.Parts, lookLimit)
	switch {
	case err != nil:
		return err
	case e.Decision.Verb == plan.VerbRefuse, e.Decision.Code == "disk_unread" && !e.Observation.Process.Running:
		return fmt.Errorf("%s; see %s in the runbook", e.Decision.Line(), e.Decision.Code)
	}
	return nil
}

// lookLimit is how long the agent's decision may wait for the store and the other agents.
const lookLimit = 2 * time.Second

// loginFails tries these settings' login on this node's etcd, or else on a peer's.
func (w *Wiring) loginFails(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	view, _ := w.Parts.Source.View(ctx) // lookAtPeers reports a failure
	for _, p := range append([]cluster.Peer{{Host: w.Config.Host, ClientPort: w.Config.ClientPort}}, view.Peers...) {
		if len(doctor.Shut(ctx, p.Host, p.ClientPort)) > 0 {
			continue
		}
		c := w.Parts.Dial(p.ClientURL(w.Parts.Secure.Client))
		_, err := c.Status(ctx)
		if err == nil {
			err = c.CheckRoot(ctx)
		}
		c.Close()
		if errors.Is(err, etcd.ErrNotRoot) {
			return err
		} else if errors.Is(err, etcd.ErrDenied) {
			return fmt.Errorf("%w; set --etcd-user and --etcd-password-file to a user with the root role", err)
		} else if err == nil {
			break
		}
	}
	return nil
}

// readBackups says why the newest backup cannot be read. Without a backup it returns nil.
func (w *Wiring) readBackups(ctx context.Context, s doctor.Store) error {
	if cmp.Or(s.Access, s.List) != nil {
		return nil // that is the cause
	}
	ctx, cancel := context.WithTimeout(ctx, 6*doctor.Limit)
	defer cancel()
	key, _, err := backup.Last(ctx, w.Parts.Store)
	if key != "" {
		_, err = backup.Read(ctx, backup.Sealed(w.Parts.Store, w.Parts.Seal), key)
	}
	if errors.Is(err, backup.ErrUntrusted) || errors.Is(err, backup.ErrDamaged) {
		return nil // the agents replace such a backup
	}
	return err
}

// wouldRun is the version that a start here takes, beside those that run elsewhere, or
// the newest there is and why none is started.
func (w *Wiring) wouldRun(peers []doctor.Peer) (version, bar string) {
	var oldest cluster.Version
	for _, p := range peers {
		if v, err := cluster.ParseVersion(p.Etcd); err == nil && (oldest.Zero() || v.Less(oldest)) {
			oldest = v
		}
	}
	all := w.Parts.Offers.Versions()
	v, why := plan.Runs(all, agent.LastRun(w.Config.EtcdDataDir), oldest, cluster.Version{})
	switch {
	case !v.Zero():
		return v.String(), ""
	case len(all) > 0:
		version = all[len(all)-1].String()
	}
	return version, why
}

// ownReport is that of the agent that runs for this node already; the zero
// report when none does.
func (w *Wiring) ownReport(ctx context.Context) cluster.Report {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	r, err := control.NewClient(w.agentAt(w.Config.Host, w.Config.AgentPort), w.Parts.HTTP).Report(ctx)
	if err != nil || r.Name != w.Config.Name {
		return cluster.Report{}
	}
	return r
}

// lookAtCopy asks this node's agent, if one runs, how far the second store is behind.
func (w *Wiring) lookAtCopy(ctx context.Context) doctor.Copy {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	s, err := control.NewClient(w.agentAt(w.Config.Host, w.Config.AgentPort), w.Parts.HTTP).Status(ctx)
	if err != nil || s.Stores == nil || s.Cluster != w.Config.Cluster {
		return doctor.Copy{}
	}
	return doctor.Copy{Lag: s.Stores.CopyLag, Late: s.CopyBehind}
}

func (w *Wiring) agentAt(host string, port int) string {
	return w.Parts.Secure.Agent + "://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// lookAtPorts opens each port for a moment, unless this node's own hold them.
func (w *Wiring) lookAtPorts(own cluster.Report) []doctor.Port {
	etcdHere := w.etcdRunsHere()
	ports := []doctor.Port{
		{Use: "etcd's clients", Number: w.Config.ClientPort, Ours: etcdHere},
		{Use: "etcd's members", Number: w.Config.PeerPort, Ours: etcdHere},
		{Use: "agents", Number: w.Config.AgentPort, Ours: own.Name != ""},
	}
	if w.Config.HealthPort != 0 {
		ports = append(ports, doctor.Port{Use: "health", Number: w.Config.HealthPort, Ours: own.Name != ""})
	}
	for i, p := range ports {
		if p.Ours {
			continue
		}
		ln, err := net.Listen("tcp", w.address(p.Number))
		switch {
		case err == nil:
			ports[i].Free = true
			ln.Close()
		case errors.Is(err, unix.EADDRINUSE):
			ports[i].Holder = probe.Holder(w.Config.ListenHost, p.Number)
		default:
			ports[i].Err = err
		}
	}
	return ports
}

// lookAtPeers asks the agents of all other nodes that the source lists.
func (w *Wiring) lookAtPeers(ctx context.Context) []doctor.Peer {
	call, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	view, err := w.Parts.Source.View(call)
	if err != nil {
		return []doctor.Peer{{Name: "peers", Err: err}}
	}
	var out []doctor.Peer
	for _, p := range view.Peers {
		if p.Name != w.Config.Name && p.Alive() {
			out = append(out, doctor.LookAtPath(ctx, w.Parts.HTTP, p.AgentURL(w.Parts.Secure.Agent), w.lookAtPeer(ctx, p)))
		}
	}
	return out
}

func (w *Wiring) lookAtPeer(ctx context.Context, p cluster.Peer) doctor.Peer {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	d := doctor.Peer{Name: p.Name}
	at := p.AgentURL(w.Parts.Secure.Agent)
	c := control.NewClient(at, w.Parts.HTTP)
	if _, d.Err = c.Report(ctx); d.Err != nil { // opens the connection
		return d
	}
	var r cluster.Report
	for i := range 3 { // the fastest has the least scheduling delay in it
		sent := time.Now()
		if r, d.Err = c.Report(ctx); d.Err != nil {
			return d
		}
		if took := time.Since(sent); i == 0 || took < d.Took {
			d.Took, d.Ahead = took, r.At.Add(r.Age).Sub(sent.Add(took/2))
		}
	}
	if r.Etcd.Running {
		d.Etcd, d.Shut = r.Etcd.Version, doctor.Shut(ctx, p.Host, p.ClientPort, p.PeerPort)
	}
	d.Quorate, d.DB = r.Version, r.Etcd.DBSize
	return d
}
