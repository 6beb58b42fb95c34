// Package supervisor starts, stops and observes this node's etcd. It finds the binary and
// the flags, checks the data directory, and records the node's part in a rolling restart.
package supervisor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/plan"
)

// Parts are the etcd versions to choose from, and what a Supervisor asks of the other components.
type Parts struct {
	Launcher Launcher // nil: the operating system's
	Offers   *etcd.Offers
	Environ  []string
	Ledger   interface {
		Facts() plan.Ledger
		Reread()
	}
	Clients interface {
		HeedClients(pid int)
		ReadyToSeeOff(ctx context.Context, pid int) func(context.Context)
		Exclusive() sync.Locker
	}
	PlainCallers func() []cluster.PlainClient // of the agent's port; called only with --tls-convert
	Low          *prometheus.GaugeVec         // from LowGauge
	PlainLog     bool                         // the Raft log is stored unencrypted
}

// Supervisor is the etcd process of this node and its data directory. It has no lock: only the
// loop's goroutine calls it, except for Run, WatchCaveats, ConfirmQuorum, SetFlags, RefuseFlags and Refusal.
type Supervisor struct {
	*node.Node
	Parts
	disks *etcd.DiskReader
	flags etcdFlags
	v2    v2Look // has a lock of its own
	pems  pemCopies

	refusal     atomic.Value // a string
	clientCerts *prometheus.GaugeVec

	adopted adopted
	convert conversion

	proc      node.Process
	foreign   bool
	own       *etcd.Client
	inquiry   *inquiry // nil: none is under way
	quorum    quorumJudge
	local     []cluster.Member // the member list in our own data
	localOf   cluster.MemberID // whose data that is
	stored    []cluster.Member // the list in the database when etcd was last stopped
	ran       cluster.Version  // as recorded for the etcd that runs, or ran last
	stopped   stoppedData
	launch    launchState
	diagnosis diagnosis
	ca        authorities
	roll      rollState
	unhealthy time.Time
	role      struct { // of our login, as last checked
		at    time.Time
		lacks error
	}
	auth authCheck
}

// StateFiles are the JSON files that a Supervisor keeps in the data directory.
var StateFiles = []string{flagsFile, rolledFile, adoptedFile, adoptionFile}

// New reads what earlier agents have recorded. It writes nothing.
func New(n *node.Node, p Parts) *Supervisor {
	p.Launcher = cmp.Or[Launcher](p.Launcher, system{n.Etcd.Local()})
	sv := &Supervisor{Node: n, Parts: p, ran: LastRun(n.Etcd.DataDir), clientCerts: clientCertGauge(n),
		disks: etcd.NewDiskReader(n.DataDir, n.Etcd.DataDir), v2: v2Look{reader: etcd.NewV2Reader(n.Etcd.DataDir)}}
	sv.recallRolled()
	sv.recallFlags()
	sv.recallAdopted()
	sv.recallAdoption()
	return sv
}

// Run starts the background work, which ends with ctx.
func (sv *Supervisor) Run(ctx context.Context) {
	sv.Go(ctx, sv.watchLog, sv.watchOffers, sv.watchV2, sv.watchPEMs, sv.watchAdopted, sv.watchKept, sv.watchConversion)
	if machine, is := sv.Launcher.(system); is { // a simulated etcd has no sockets and no limits
		sv.Go(ctx, sv.watchResources, sv.watchClientCerts, func(ctx context.Context) {
			sv.watchNewClients(ctx, func(ctx context.Context) error {
				return etcd.Accepts(ctx, machine.host, sv.ClientURL(), sv.Etcd.Client)
			})
		})
	}
}

// Adopt takes over an etcd that already runs on the data directory.
func (sv *Supervisor) Adopt() error {
	proc, err := sv.Launcher.Adopt(sv.DataDir, sv.Etcd.DataDir)
	if err != nil {
		return err
	}
	if proc != nil {
		sv.Log.Info("adopted the running etcd", "pid", proc.PID())
		sv.proc, sv.foreign, sv.launch.at = proc, isForeign(proc), proc.Started()
		sv.sayUnrecorded()
		sv.recallAuthorities(proc)
		sv.recallPorts(proc)
		sv.Clients.HeedClients(proc.PID())
	}
	return nil
}

// Find is Adopt for a read-only agent.
func (sv *Supervisor) Find() error {
	proc, err := sv.Launcher.Find(sv.DataDir, sv.Etcd.DataDir)
	if err != nil {
		return err
	}
	if proc != nil {
		sv.proc, sv.foreign = proc, isForeign(proc)
		sv.recallAuthorities(proc)
		sv.recallPorts(proc)
	}
	return nil
}

// Client returns the connection to our etcd, or nil if there is none.
func (sv *Supervisor) Client() *etcd.Client { return sv.own }

// PID returns the process ID of our etcd, or 0.
func (sv *Supervisor) PID() int {
	if sv.proc == nil {
		return 0
	}
	return sv.proc.PID()
}

// Process returns our etcd's process, or nil.
func (sv *Supervisor) Process() node.Process { return sv.proc }

// RefreshDisk updates where the log on d ends. Any goroutine may call it.
func (sv *Supervisor) RefreshDisk(d *cluster.Disk) { sv.disks.Refresh(d) }

// Done is closed when our etcd exits. It is nil while none runs.
func (sv *Supervisor) Done() <-chan struct{} {
	if sv.proc == nil {
		return nil
	}
	return sv.proc.Done()
}

// stopLimit is how long etcd may take to stop; then SIGKILL.
const stopLimit = 30 * time.Second

// Start starts the process. The identity that a first start uses up is
// recorded before, durably: whatever happens then, it is never used again on
// an empty disk.
func (sv *Supervisor) Start(ctx context.Context, s plan.StartEtcd) error {
	chosen, err := sv.EtcdFor(ctx, s.Etcd)
	if err != nil {
		return err
	}
	settings := sv.Etcd
	if err := sv.usePEMCopies(&settings); err != nil {
		return err
	}
	settings.PlainPeers = sv.startsPlain(s)
	var news bool
	settings.Extra, news = sv.flagsFor(s)
	if settings.Carried, err = sv.carryOver(ctx, chosen, settings, s.Charter); err != nil {
		return err
	}
	dir := sv.Etcd.DataDir
	start := etcd.Start{State: s.State, InitialCluster: s.Initial, Token: s.Token}
	if s.State == "resume" {
		start = etcd.Start{}
	}
	if s.Spends != "" {
		if err := etcd.MarkSpent(sv.DataDir, s.Spends); err != nil {
			return err
		}
		if err := etcd.WriteStamp(dir, sv.Stamp(s.Charter)); err != nil {
			return err
		}
	}
	sv.noteAuthorities()
	if err := etcd.SweepCopies(dir); err != nil {
		sv.Log.Warn("could not delete the files of an interrupted defragmentation", "error", err)
	}
	if err := errors.Join(sv.recordRun(chosen.Version), sv.noteStart(s, chosen.Version, news)); err != nil {
		return err
	}
	settings.Compared = true
	settings.MetricsApart = !chosen.Binary.IsBuiltIn()
	args := etcd.Args(chosen.Version, settings, start)
	p, err := sv.Launcher.Launch(sv.DataDir, chosen.Binary, args, append(etcd.Env(sv.Environ, args), gate.Env(sv.DataDir), sv.Policy.Env()))
	if err != nil {
		return err
	}
	sv.proc, sv.foreign, sv.convert.ports = p, false, etcd.PortsOf(etcd.Settings(chosen.Version, settings, start))
	sv.flags.run.Store(&settings.Extra)
	sv.sayUnrecorded()
	sv.launch.identity, sv.launch.sawData, sv.launch.unled, sv.launch.at = s.Spends, false, true, time.Now()
	sv.launch.served = false
	sv.closeOwn()
	return nil
}

// Stop stops the process and waits for it.
func (sv *Supervisor) Stop(ctx context.Context) error {
	if sv.proc == nil {
		return nil
	}
	seeOff := sv.Clients.ReadyToSeeOff(ctx, sv.proc.PID())
	limited, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	sv.Work.Go(func() { seeOff(limited) })
	err := sv.proc.Stop(limited)
	if err == nil {
		sv.noteStopped()
	}
	return err
}

func (sv *Supervisor) noteStopped() {
	sv.Log.Info("etcd exited", "pid", sv.proc.PID(), "exit", sv.proc.Exit())
	sv.proc, sv.launch.identity = nil, ""
	sv.closeOwn()
}

// Spend records, before anybody hears of them, the member ids that this disk
// holds or disowns: none is ever started from on an empty disk. It returns the
// disowned ones that are recorded.
func (sv *Supervisor) Spend(d cluster.Disk, disowns []cluster.MemberID) []cluster.MemberID {
	if sv.ReadOnly {
		return disowns
	}
	mark := func(id cluster.MemberID) bool {
		if slices.Contains(d.Spent, id.String()) {
			return true
		}
		err := etcd.MarkSpent(sv.DataDir, id.String())
		sv.WarnOnce("could not record a member identity as used", err)
		return err == nil
	}
	if d.State == cluster.DiskData && d.MemberID != 0 {
		mark(d.MemberID)
	}
	return slices.DeleteFunc(slices.Clone(disowns), func(id cluster.MemberID) bool { return !mark(id) })
}

// Report fills in the process's part of this node's report.
func (sv *Supervisor) Report(r *cluster.Report) {
	r.Etcd.Restarts, r.Etcd.PID, r.Crashes, r.LastExit = sv.launch.restarts, sv.PID(), sv.launch.blamed, sv.launch.lastExit
	sv.tellFlags(r)
	r.AdoptedFlags = sv.carriedFlags()
	if sv.role.lacks != nil && r.Etcd.Healthy {
		r.BackupFails = sv.role.lacks.Error()
	}
}
