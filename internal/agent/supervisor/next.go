package supervisor

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// NextEtcd is the version that the planner would start if this node's etcd stopped now, or why there
// is none. more are versions that the node will have by then. It writes nothing.
func NextEtcd(o plan.Observation, etcdDir string, more ...cluster.Version) (cluster.Version, error) {
	b := &o.Process.Binaries
	b.Named, b.All = slices.Concat(b.Named, more), slices.Concat(b.All, more)
	step := plan.StartEtcd{State: "existing"}
	if o.Disk.State == cluster.DiskData {
		step.State = "resume"
	}
	if runs, err := etcd.ParseVersion(o.Etcd.Value().Version); err == nil {
		o.Process.LastRun.Version = runs
	}
	if p := &o.Process; p.Running && p.ElderUnread { // an agent reads this in the background
		v2 := v2Look{reader: etcd.NewV2Reader(etcdDir)}
		_, _ = v2.look() // facts has the error
		p.V2, p.Elder, p.ElderUnread = v2.facts(p.LastRun.Version)
		p.LastRun.Elder = p.Elder
	}
	choice := plan.ChooseEtcd(o, step)
	if choice.Version.Zero() {
		return choice.Version, errors.New(choice.Why)
	}
	return choice.Version, nil
}

// NextFlags are the operator's flags for the next start of etcd.
func (sv *Supervisor) NextFlags() []string { return sv.flags.forNext(sv.Etcd.Extra) }

// SetCannotStart says that a start-up check fails, or has not been made yet. It counts only while an adopted etcd runs.
func (sv *Supervisor) SetCannotStart(cannot bool) {
	if sv.adopted.cannotStart.Swap(cannot) != cannot {
		sv.Wake()
	}
}

// CannotStart is what SetCannotStart has said last.
func (sv *Supervisor) CannotStart() bool { return sv.adopted.cannotStart.Load() }
