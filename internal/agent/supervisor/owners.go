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

// ObserveOwners is Observe for an etcd that someone else runs. It only asks etcd, and reads its WAL.
func (sv *Supervisor) ObserveOwners(ctx context.Context, now time.Time) Facts {
	// A slow etcd keeps its last state without answering, so only its port shows that it has exited.
	last := sv.Latest().Observation
	wasWell := last.Etcd.Known() && !last.Etcd.Value().Slow && last.Disk.State != cluster.DiskElsewhere
	sv.foreign = wasWell || sv.Launcher.Listens(ctx, sv.ClientURL())
	f := Facts{Process: plan.Process{Running: sv.foreign, Foreign: sv.foreign}}
	sv.observeEtcd(ctx, now, &f)
	f.Disk, f.Local = sv.disks.Read(), sv.local
	f.Disk.Commit = min(sv.disks.Commit(), f.Disk.Index)
	return f
}

// WithoutProcesses returns a Launcher that starts and finds none. A nil l is the operating system's.
func WithoutProcesses(l Launcher) Launcher { return onlyListens{cmp.Or(l, Launcher(new(system)))} }

type onlyListens struct{ machine Launcher }

func (onlyListens) Launch(string, etcd.Binary, []string, []string) (node.Process, error) {
	return nil, errors.ErrUnsupported
}

func (onlyListens) Adopt(_, _ string) (node.Process, error) { return nil, nil }
func (onlyListens) Find(_, _ string) (node.Process, error)  { return nil, nil }

func (l onlyListens) Listens(ctx context.Context, url string) bool {
	return l.machine.Listens(ctx, url)
}
