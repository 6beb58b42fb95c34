package supervisor

import (
	"cmp"
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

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
	MembersAge     time.Duration
	Local          []cluster.Member
	UnhealthySince time.Time
	Paused, Hung   bool
	Loading        bool
}

// Observe checks the process and the disk that ReadDisk has returned, and asks etcd.
func (sv *Supervisor) Observe(ctx context.Context, now time.Time, self plan.Self, disk cluster.Disk) Facts {
	disk.State = sv.lookForForeign(ctx, disk.State)
	f := Facts{Disk: disk, Process: plan.Process{Running: sv.proc != nil || sv.foreign, Foreign: sv.foreign, NotBefore: sv.launch.notBefore,
		Crashes: sv.launch.crashes}}
	f.Process.AdoptedFlags = sv.observeAdopted(now, disk)
	f.Disk.Removed = sv.removedHere(f)
	sv.examineDisk(ctx, self.PeerURL, &f)
	sv.observeAuthorities(ctx, now, f.Disk.MemberID, &f.Process)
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
	f.Loading = sv.isLoading(ctx, now, f)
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

// observeEtcd asks the local etcd. A learner cannot be asked for the member list.
func (sv *Supervisor) observeEtcd(ctx context.Context, now time.Time, f *Facts) {
	if !f.Process.Running {
		sv.unhealthy = time.Time{}
		sv.closeOwn()
		return
	}
	r := sv.askOwn(ctx)
	v := sv.quorum.judge(r, time.Now())
	ctx, cancel := untilExit(ctx, sv.Done())
	defer cancel()
	s := v.state.Value()
	sv.keepLocal(ctx, s, v.members)
	if v.state.Known() {
		s.Running, s.PID, s.Quota = true, sv.PID(), cmp.Or(s.Quota, sv.Quota())
		s.Foreign, s.Restarts = sv.foreign, sv.launch.restarts
		f.Etcd = cluster.Known(s)
	}
	if s.Healthy && v.members != nil {
		f.Members, f.MembersAge = cluster.Known(v.members), max(now.Sub(v.membersAsked), 0)
	}
	if s.Healthy && !s.Learner && !s.Slow {
		sv.checkRole(ctx)
		sv.checkAuth(ctx, now)
	}
	if f.Etcd.Value().Healthy {
		sv.launch.settle(now)
	}
	sv.unhealthy = clock.Onset(sv.unhealthy, !f.Etcd.Value().Healthy, now)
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
