package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/volume"
)

// rolledFile, beside the data, holds what this node has done for rolls.
const rolledFile = "roll.json"

// agreedEvery is how often our etcd is asked, while nothing changes, which
// version the cluster has agreed on.
const agreedEvery = 30 * time.Second

// rollState is of the loop alone.
type rollState struct {
	done    plan.Rolled // as the file says
	stale   cluster.Stale
	absence plan.Absence

	agreed   cluster.Version // what our etcd has last told that the cluster has agreed on
	agreedAt time.Time
}

// recallRolled reads what earlier agents have done. A file that makes no sense
// costs one more restart in the next turn. An etcd that was not up when the last
// agent ended has as long as if it were started now.
func (sv *Supervisor) recallRolled() {
	if err := node.ReadJSON(sv.Path(rolledFile), &sv.roll.done); errors.Is(err, fs.ErrNotExist) {
		return
	} else if err != nil {
		sv.Log.Warn("could not read this node's rolling restart state", "error", err)
		sv.roll.done = plan.Rolled{}
	}
	if !sv.roll.done.Up {
		sv.roll.done.At = time.Now()
	}
}

// WayBack is the version to which a node's etcd may yet go back, while what a roll has started
// has not been well; zero: there is none.
func WayBack(dataDir string) cluster.Version {
	var r plan.Rolled
	switch {
	case node.ReadJSON(filepath.Join(dataDir, rolledFile), &r) != nil:
	case r.Turn > 0:
		return r.Runs
	case !r.Up:
		return r.Before
	}
	return cluster.Version{}
}

// noteRolled makes r durable before it counts.
func (sv *Supervisor) noteRolled(r plan.Rolled) error {
	if err := node.WriteJSON(sv.Path(rolledFile), r); err != nil {
		return fmt.Errorf("recording this node's rolling restart state: %w", err)
	}
	sv.roll.done = r
	return nil
}

// TakeTurn says durably that the next start of etcd is the roll's, and what runs
// until then.
func (sv *Supervisor) TakeTurn(s plan.TakeTurn) error {
	r := sv.roll.done
	if r.Turn != s.Roll { // the size moves with each write
		r.Turn, r.Size = s.Roll, s.Size
	}
	if !s.Runs.Zero() {
		r.Runs = s.Runs
	}
	if r == sv.roll.done { // on a slow disk another write would outdate the facts by which etcd stops
		return nil
	}
	return sv.noteRolled(r)
}

// GiveUpRoll says durably that what ran before is started from now on.
func (sv *Supervisor) GiveUpRoll(s plan.GiveUpRoll) error {
	r := sv.roll.done
	r.Turn, r.Failed = 0, &cluster.RollFailure{Number: s.Roll, Why: s.Why}
	sv.launch.crashes, sv.launch.notBefore = 0, time.Time{} // they were the other version's
	sv.distrustFlags()
	return sv.noteRolled(r)
}

// noteStart records a start of etcd before it happens.
func (sv *Supervisor) noteStart(s plan.StartEtcd, v cluster.Version, newFlags bool) error {
	r := sv.roll.done.AfterStart(s, v, newFlags, time.Now())
	if r == sv.roll.done {
		return nil
	}
	if s.State == "resume" && s.Roll == 0 && volume.Writable(sv.DataDir) != nil { // no rolling restart depends on this record
		sv.roll.done = r
		return nil
	}
	return sv.noteRolled(r)
}

// ObserveRoll returns o.Process with what this node has done for rolls, and whether its etcd must
// restart for the newest one. That reason comes before a new CA and before a defragmentation.
func (sv *Supervisor) ObserveRoll(o plan.Observation) plan.Process {
	if r := sv.roll.done; r.Number > 0 && !r.Up && o.Etcd.Value().Healthy && !sv.ReadOnly {
		r.Up = true
		sv.WarnOnce("could not record that etcd is healthy after its restart", sv.noteRolled(r))
	}
	if o.Etcd.Value().Healthy && sv.proc != nil && !sv.foreign && !sv.ReadOnly {
		sv.noteFlags()
	}
	o.Process.Rolled = sv.roll.done
	o.Process.Reconnecting = sv.roll.absence.Observe(o)
	stale := plan.RollStale(o)
	if stale.Why == "" || sv.proc == nil || sv.foreign {
		sv.roll.stale = cluster.Stale{}
		return o.Process
	}
	if sv.roll.stale.Roll != stale.Roll {
		sv.roll.stale, sv.roll.stale.Since = stale, o.Now
	}
	if !o.Process.Stale.Renewed { // a roll cannot go on until the members trust each other again
		o.Process.Stale = sv.roll.stale
	}
	return o.Process
}

// observeAgreed fills in the version that the cluster has agreed on. While a roll
// is open each round asks.
func (sv *Supervisor) observeAgreed(ctx context.Context, f *Facts) {
	if !f.Etcd.Value().Healthy {
		return
	}
	if sv.Ledger.Facts().Roll.Value().Open() || time.Since(sv.roll.agreedAt) > agreedEvery {
		ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
		defer cancel()
		if agreed, ok := sv.askAgreed(ctx); ok { // else we keep what we had
			sv.roll.agreed, sv.roll.agreedAt = agreed, time.Now()
		} else if ctx.Err() != nil { // as in a DNS outage, which must not delay every round
			sv.roll.agreedAt = time.Now()
		}
	}
	e := f.Etcd.Value()
	e.ClusterVersion = sv.roll.agreed
	f.Etcd = cluster.Known(e)
}

// askAgreed asks the peer port. Behind NAT that may not accept this node's certificate from a local
// address, so there the client port comes first.
func (sv *Supervisor) askAgreed(ctx context.Context) (_ cluster.Version, ok bool) {
	var version struct {
		Agreed string `json:"etcdcluster"`
	}
	if sv.Etcd.Translated && sv.Etcd.Peer.Enabled() && sv.askBuiltIn(ctx, "/version", &version) {
		agreed, _ := cluster.ParseVersion(version.Agreed) // "not_decided"
		return agreed, true
	}
	p, err := sv.AtPeer(ctx, sv.PeerURL())
	return p.Agreed, err == nil
}
