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

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts/probe"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Measure gathers what `quorate doctor` judges, with the parts that an agent would use.
func Measure(ctx context.Context, version string, c config.Config) doctor.Facts {
	mayAskKernel := os.Getenv(InAgentVar) == "" // the service's SystemCallFilter kills a caller of adjtimex
	f := doctor.Facts{Now: time.Now(), Unkept: mayAskKernel && !doctor.ClockIsKept()}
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
	f.Unheld, f.Unconfigured = own.Unheld, cfg.Unconfigured()
	f.Ports = w.lookAtPorts(own)
	f.Peers = w.lookAtPeers(ctx)
	if own.Name != "" {
		f.Blocked = w.lookAtBlockedPort(ctx)
	}
	w.lookAtQuota(&f, own)
	w.beforeStart(ctx, own).addTo(ctx, &f)
	f.Certs, f.Refused = doctor.LookAtCerts(cfg), cfg.Refused()
	return f
}

// addTo makes the start-up checks. Those without a row of their own go into the agent's.
func (s *start) addTo(ctx context.Context, f *doctor.Facts) {
	found := s.check(ctx, everyCheck)
	f.Node.Files, f.Node.Backups = take(&found, checkFiles), take(&found, checkBackups)
	f.Bar = failure.Text(take(&found, checkVersion))
	f.Etcd = cmp.Or(s.own.Etcd.Version, s.Parts.Offers.Newest().Version.String())
	if v := s.nextEtcd(ctx).Version; !v.Zero() {
		f.Etcd = v.String()
	}
	if f.Store, f.Node.Copy = s.store, s.second; s.second != nil {
		f.Node.Copied = s.lookAtCopy(ctx)
	}
	_, _ = take(&found, checkStore), take(&found, checkCopy) // Judge finds the same in these facts
	if slices.ContainsFunc(f.Ports, func(p doctor.Port) bool { return !p.Free && !p.Ours }) {
		_ = take(&found, checkPorts)
	}
	f.Size = doctor.SizeOf(s.seen().Observation)
	f.Caveats = s.lookAtCaveats(s.seen().Observation, f.Etcd)
	f.Node.Start = errors.Join(errorsOf(found)...)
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
	own.Etcd.Quota = cmp.Or(own.Etcd.Quota, w.runningQuota())
	if given := d.Quota != etcd.Quota(nil, nil); own.Etcd.Quota > 0 && (!given || d.Quota == 0 || own.Etcd.Quota < d.Quota) {
		d.Quota = own.Etcd.Quota
	}
	d.NoSpace = slices.ContainsFunc(own.Etcd.Alarms, func(a cluster.Alarm) bool { return a.Kind == cluster.NoSpace })
}

// runningQuota is the quota in the settings of an etcd that runs here, or 0 if that is unknown.
func (w *Wiring) runningQuota() int64 {
	pid, _ := etcd.Listener(w.Options.Etcd)
	running, err := etcd.ReadRunning(pid)
	if err != nil {
		return 0
	}
	c := w.Options.Etcd
	return etcd.Quota(slices.Concat(running.Adoption(c).Flags, c.Extra), c.Environ)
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

// ownStatus is that of this node's agent; the zero status when none runs.
func (w *Wiring) ownStatus(ctx context.Context) control.Status {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	s, err := control.NewClient(w.agentAt(w.Config.Host, w.Config.AgentPort), w.Parts.HTTP).Status(ctx)
	if err != nil || s.Cluster != w.Config.Cluster {
		return control.Status{}
	}
	return s
}

// lookAtCopy asks this node's agent, if one runs, how far the second store is behind.
func (w *Wiring) lookAtCopy(ctx context.Context) doctor.Copy {
	s := w.ownStatus(ctx)
	if s.Stores == nil {
		return doctor.Copy{}
	}
	return doctor.Copy{Lag: s.Stores.CopyLag, Late: s.CopyBehind}
}

// lookAtBlockedPort returns doctor.Facts.Blocked. Only other machines can test the way in.
func (w *Wiring) lookAtBlockedPort(ctx context.Context) string {
	if b, found := cluster.First(w.ownStatus(ctx).BlockedPorts, func(b status.BlockedPort) bool { return b.Node == w.Config.Name }); found {
		return b.String()
	}
	return ""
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
		ports = append(ports, doctor.Port{Use: "health", Number: w.Config.HealthPort, Ours: w.holdsHealthPort(own)})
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
	others := slice.Where(view.Peers, func(p cluster.Peer) bool { return p.Name != w.Config.Name && p.Alive() })
	return slice.Map(others, func(p cluster.Peer) doctor.Peer {
		return doctor.LookAtPath(ctx, w.Parts.HTTP, p.AgentURL(w.Parts.Secure.Agent), w.lookAtPeer(ctx, p))
	})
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
		d.Etcd, d.Shut = r.Etcd.Version, doctor.Shut(ctx, w.Here(), p.Host, p.ClientPort, p.PeerPort)
	}
	d.DB, d.Rejects = r.Etcd.DBSize, w.rejection(ctx, r)
	return d
}
