package supervisor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// deniedFor is how long it counts that etcd has refused us.
const deniedFor = 5 * time.Second

// ReadDisk reads the data directory. It gives an empty disk a name where it has none: somebody has emptied the data
// directory under us, and this node begins anew, as with another disk.
func (sv *Supervisor) ReadDisk() (cluster.Disk, error) {
	d := sv.disks.Read()
	if d.State != cluster.DiskEmpty || d.ID != "" || sv.proc != nil || sv.ReadOnly {
		return d, nil
	}
	sv.Ledger.Reread() // before the disk has a name: what this node granted, another disk did
	if _, err := etcd.EnsureDiskID(sv.DataDir); err != nil {
		return d, err
	}
	sv.Log.Warn("the data directory has been emptied; this node starts again as a new one")
	return sv.disks.Read(), nil
}

// Facts are what a Supervisor knows of etcd and its data, in the terms of plan.Observation.
type Facts struct {
	Disk           cluster.Disk
	Process        plan.Process
	Etcd           cluster.Fact[cluster.EtcdState]
	Members        cluster.Fact[[]cluster.Member]
	Local          []cluster.Member
	UnhealthySince time.Time
	Paused, Hung   bool
}

// Observe checks the process and the disk that ReadDisk has returned, and asks etcd.
func (sv *Supervisor) Observe(ctx context.Context, now time.Time, self plan.Self, disk cluster.Disk) Facts {
	disk.State = sv.lookForForeign(ctx, disk.State)
	f := Facts{Disk: disk, Process: plan.Process{Running: sv.proc != nil || sv.foreign, Foreign: sv.foreign, NotBefore: sv.launch.notBefore,
		Crashes: sv.launch.crashes}}
	f.Process.AdoptedFlags = sv.observeAdopted(now, disk)
	f.Disk.Removed = sv.removedHere(f)
	sv.examineDisk(ctx, self.PeerURL, &f)
	f.Process.Stale, f.Process.CAGap = sv.observeAuthorities(ctx, now, f.Disk.MemberID)
	if f.Disk.State == cluster.DiskData && f.Process.Running {
		sv.launch.sawData = true
	}
	sv.observeEtcd(ctx, now, &f)
	f.Process.Unled = sv.proc != nil && sv.launch.unled
	sv.observeAgreed(ctx, &f)
	f.Local = sv.ownList(f.Disk)
	sv.keepStoredList(&f)
	sv.observeVersions(self, &f)
	f.Paused = sv.proc != nil && sv.proc.Paused()
	f.Hung = sv.isHung(ctx, now, f)
	return f
}

// removedHere asks the database of data that nobody serves. An etcd whose
// database cannot be read is not kept from starting: it says itself what is wrong.
func (sv *Supervisor) removedHere(f Facts) bool {
	if f.Disk.State != cluster.DiskData || f.Process.Running {
		return false
	}
	removed, err := etcd.Removed(sv.Etcd.DataDir, f.Disk.MemberID)
	if err != nil {
		sv.Log.Debug("could not read the database", "error", err)
	}
	return removed
}

// observeEtcd asks our own etcd. The member list is read linearizably, which
// proves that a quorum follows; a learner cannot be asked for it.
func (sv *Supervisor) observeEtcd(ctx context.Context, now time.Time, f *Facts) {
	if !f.Process.Running {
		sv.unhealthy = time.Time{}
		sv.closeOwn()
		return
	}
	ctx, cancel := untilExit(ctx, sv.Done())
	defer cancel()
	s, members, err := sv.askOwn(ctx)
	sv.keepLocal(ctx, s, members)
	switch {
	case s.Denied:
		s.Foreign, s.Restarts = sv.foreign, sv.launch.restarts
		f.Etcd = cluster.Known(s)
	case err != nil && s.MemberID == 0:
		f.Etcd = cluster.Unknown[cluster.EtcdState]()
	default:
		s.Healthy = err == nil && s.Leader != 0
		s.Foreign, s.Restarts = sv.foreign, sv.launch.restarts
		f.Etcd = cluster.Known(s)
		if s.Healthy && !s.Learner {
			f.Members = cluster.Known(members)
			sv.checkRole(ctx)
			sv.checkAuth(ctx, now)
		}
	}
	if f.Etcd.Value().Healthy {
		sv.unhealthy = time.Time{}
		sv.launch.settle(now)
	} else if sv.unhealthy.IsZero() {
		sv.unhealthy = now
	}
	f.UnhealthySince = sv.unhealthy
}

// roleEvery is how often the agent checks that its login has the root role.
const roleEvery = 5 * time.Second

func (sv *Supervisor) checkRole(ctx context.Context) {
	if time.Since(sv.role.at) < roleEvery {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook/2)
	defer cancel()
	sv.role.at, sv.role.lacks = time.Now(), sv.own.CheckRoot(ctx)
}

var errAuthOff = errors.New("etcd's authentication is off: --etcd-enable-auth acts only at bootstrap; " +
	"once all nodes have the password, run `etcdctl user add root`, `etcdctl user grant-role root root` and `etcdctl auth enable`")

// authEvery is how often the agent checks that authentication is on, until it has seen so. Each check is a Raft entry.
const authEvery = time.Minute

// checkAuth keeps a root password that was added later from passing for protection.
func (sv *Supervisor) checkAuth(ctx context.Context, now time.Time) {
	if last := sv.Latest().Observation; sv.authSeen || !last.Settings.EnableAuth || !last.Ledger.Ready.Known() || now.Sub(sv.authAt) < authEvery {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook/2)
	defer cancel()
	enabled, err := sv.own.AuthEnabled(ctx)
	sv.authAt, sv.authSeen = now, enabled
	switch {
	case enabled:
		sv.Notice("auth", nil)
	case err == nil:
		sv.Notice("auth", errAuthOff)
	}
}

// listsLinearizably is the first etcd whose member list is what a quorum agrees
// on: an older one tells its own without asking, and is read through before.
var listsLinearizably = cluster.Version{Major: 3, Minor: 5}

func (sv *Supervisor) askOwn(ctx context.Context) (cluster.EtcdState, []cluster.Member, error) {
	if sv.own == nil {
		sv.own = sv.Dial(sv.ClientURL())
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	s, err := sv.own.Status(ctx)
	s.Running, s.PID, s.Quota = true, sv.PID(), cmp.Or(s.Quota, sv.Quota())
	if errors.Is(err, etcd.ErrDenied) && (etcd.FromQuorum(err) || sv.own.Healthy(ctx) == nil) {
		sv.denied, sv.deniedAsLearner = time.Now(), errors.Is(err, etcd.ErrLearner)
	} else if err == nil {
		sv.denied = time.Time{}
	}
	// A busy machine takes long over a password: one late answer proves nothing new.
	s.Denied = time.Since(sv.denied) < deniedFor
	s.Learner = s.Learner || s.Denied && sv.deniedAsLearner
	if err != nil || s.Leader == 0 || s.Learner {
		return s, nil, err
	}
	if v, err := cluster.ParseVersion(s.Version); err == nil && v.Less(listsLinearizably) {
		if err := sv.own.Healthy(ctx); err != nil {
			return s, nil, err
		}
	}
	ctx, stop := whileLed(ctx, sv.own.Status)
	defer stop()
	members, _, err := sv.own.Members(ctx)
	return s, members, err
}

// Quota is what our etcd's database may grow to by our settings: before 3.6 it does
// not tell.
func (sv *Supervisor) Quota() int64 {
	return cmp.Or(etcd.Quota(sv.withAdopted(sv.flags.ofRunning(sv.Etcd.Extra)), sv.Etcd.Environ), -1)
}

// keepLocal notes the member list in our own data: the linearizable one, or
// without a quorum what our etcd tells without asking anyone.
func (sv *Supervisor) keepLocal(ctx context.Context, s cluster.EtcdState, members []cluster.Member) {
	if members == nil && s.MemberID != 0 && !s.Learner && s.Leader == 0 {
		ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
		defer cancel()
		members, _, _ = sv.own.LocalMembers(ctx) // no answer: we keep what we had
	}
	if members != nil {
		sv.local = members
	}
}

// ownList is the list that keepLocal has noted, of the member whose data the disk
// holds now: the one before may have been in another epoch.
func (sv *Supervisor) ownList(d cluster.Disk) []cluster.Member {
	if d.State != cluster.DiskData || d.MemberID != sv.localOf {
		sv.local, sv.stored = nil, nil
	}
	sv.localOf = d.MemberID
	return sv.local
}

// keepStoredList covers the time in which a starting etcd locks its database but does not answer yet.
func (sv *Supervisor) keepStoredList(f *Facts) {
	switch {
	case !f.Process.Running:
		sv.stored = f.Disk.Members
	case len(f.Local) == 0:
		f.Disk.Members = sv.stored
	}
}

func (sv *Supervisor) closeOwn() {
	if sv.own != nil {
		sv.own.Close()
		sv.own = nil
	}
}
