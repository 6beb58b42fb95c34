package supervisor

import (
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// rollRig is an agent whose etcd is only noted: what it would start, and as what.
type rollRig struct {
	t      *testing.T
	a      *Supervisor
	offers []cluster.Version
	roll   cluster.Fact[cluster.Roll]
	runs   cluster.Version
	size   int64 // of its database
}

func newRollRig(t *testing.T, offers ...string) *rollRig {
	a := New(node.New(node.Config{DataDir: t.TempDir(), Cluster: "c"}), Parts{})
	r := &rollRig{t: t, a: a, roll: cluster.Absent[cluster.Roll](), size: 1 << 30}
	r.offer(offers...)
	return r
}

func (r *rollRig) offer(texts ...string) {
	r.offers = nil
	for _, text := range texts {
		v, err := cluster.ParseVersion(text)
		if err != nil {
			r.t.Fatal(err)
		}
		r.offers = append(r.offers, v)
	}
}

// sees is what the agent sees while its etcd is down.
func (r *rollRig) sees() plan.Observation {
	c := cluster.Charter{Cluster: "c", Epoch: 1, Nonce: "n"}
	o := plan.Observation{Now: time.Now(), Settings: plan.Settings{Cluster: "c"}, Disk: cluster.Disk{State: cluster.DiskData, ID: "d", MemberID: 1, ClusterID: 7, Term: 1, Index: 10,
		Stamp: &cluster.Stamp{Cluster: "c", Epoch: 1, Charter: c}}}
	o.Ledger.Charter, o.Ledger.Roll = cluster.Known(c), r.roll
	o.Process.Offers, o.Process.Rolled = r.offers, r.a.roll.done
	o.Process.Binaries, o.Process.LastRun = plan.Binaries{Named: r.offers, All: r.offers}, plan.LastRun{Version: r.runs}
	return o
}

// starts is which etcd comes up next, "0.0.0" for none.
func (r *rollRig) starts() string {
	r.t.Helper()
	o := r.sees()
	d := plan.Decide(o)
	for _, s := range d.Steps {
		if s, ok := s.(plan.StartEtcd); ok {
			v := s.Etcd.Version
			if v.Zero() {
				return v.String()
			}
			r.must(r.a.noteStart(s, v, false))
			r.runs = v
			return v.String()
		}
	}
	r.t.Fatalf("nothing is started: %s", d)
	return ""
}

// turn stops etcd for the newest roll.
func (r *rollRig) turn() {
	r.t.Helper()
	r.must(r.a.TakeTurn(plan.TakeTurn{Roll: r.roll.Value().Number, Runs: r.runs, Size: r.size}))
}

func (r *rollRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// wants has a roll be open, to that version, or "" for a mere restart.
func (r *rollRig) wants(number uint64, hop string) {
	roll := cluster.Roll{Number: number, Epoch: 1, Kind: cluster.RollRestart, State: cluster.RollOpen}
	if hop != "" {
		v, err := cluster.ParseVersion(hop)
		r.must(err)
		roll.Kind, roll.Hop, roll.To = cluster.RollUpgrade, v, v
	}
	r.roll = cluster.Known(roll)
}

func (r *rollRig) want(version string) {
	r.t.Helper()
	if got := r.starts(); got != version {
		r.t.Fatalf("etcd %s is started; want %s", got, version)
	}
}

// TestHopGone: what a roll wants goes between the stop and the start. What ran comes
// back, and that start does not count: the version's own first one has its time yet.
func TestHopGone(t *testing.T) {
	r := newRollRig(t, "3.6.14")
	r.want("3.6.14")
	r.wants(4, "3.7.3")
	r.turn()
	r.want("3.6.14")
	if n := r.a.roll.done.Number; n != 0 {
		t.Errorf("it counts for roll %d", n)
	}
	r.offer("3.6.14", "3.7.3")
	r.want("3.6.14") // out of its turn
	r.turn()
	r.want("3.7.3")
	r.want("3.7.3") // it has ended once
	if got := r.a.roll.done; got.Number != 4 || got.Up || got.Before.String() != "3.6.14" || got.Size != 1<<30 {
		t.Errorf("noted: %+v", got)
	}
}

// TestTurnIsNotedOnce: on a disk that takes seconds for a write the turn comes all the same,
// a round later, however the database grows meanwhile.
func TestTurnIsNotedOnce(t *testing.T) {
	r := newRollRig(t, "3.6.14")
	r.want("3.6.14")
	r.wants(4, "")
	r.turn()
	r.must(os.Remove(r.a.Path(rolledFile)))
	r.size += 4096
	r.turn()
	if _, err := os.Stat(r.a.Path(rolledFile)); !os.IsNotExist(err) {
		t.Errorf("it is written again: %v", err)
	}
}

// TestWayBack: until the new version has been well, the old one may have to start again.
func TestWayBack(t *testing.T) {
	r := newRollRig(t, "3.6.14", "3.7.3")
	back := func(when, want string) {
		t.Helper()
		if got := WayBack(r.a.DataDir).String(); got != want {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
	}
	r.runs = r.offers[0]
	r.want("3.6.14")
	back("no roll yet", "0.0.0")
	r.wants(4, "3.7.3")
	r.turn()
	back("it stops", "3.6.14")
	r.want("3.7.3")
	back("it comes up", "3.6.14")
	r.must(r.a.GiveUpRoll(plan.GiveUpRoll{Roll: 4, Why: "slow"}))
	back("it did not", "3.6.14")
	r.want("3.6.14")
	well := r.a.roll.done
	well.Up = true
	r.must(r.a.noteRolled(well))
	back("it is up", "0.0.0")
}

// TestWayBackOnce: a roll that has failed leads back to what ran before, once. Later
// another etcd is in its place, and neither its first start nor the next is the roll's.
func TestWayBackOnce(t *testing.T) {
	r := newRollRig(t, "3.7.3")
	r.want("3.7.3")
	r.wants(1, "")
	r.turn()
	r.want("3.7.3")
	r.must(r.a.GiveUpRoll(plan.GiveUpRoll{Roll: 1, Why: "slow"}))
	r.roll = cluster.Known(r.roll.Value().Next(cluster.RollFailed, "x"))
	r.offer("3.7.4")
	r.want("3.7.4")
	r.offer("3.7.3", "3.7.4")
	r.want("3.7.4")
}

// TestRolledAfterAFailure: an etcd whose very first start has failed a roll restarts
// once for a later one.
func TestRolledAfterAFailure(t *testing.T) {
	r := newRollRig(t, "3.7.3")
	r.must(r.a.noteStart(plan.StartEtcd{State: "existing", Roll: 1}, r.offers[0], false))
	r.must(r.a.GiveUpRoll(plan.GiveUpRoll{Roll: 1, Why: "slow"}))
	r.want("3.7.3")
	r.wants(3, "")
	r.turn()
	r.want("3.7.3")
	if n := r.a.roll.done.Number; n != 3 {
		t.Errorf("it counts for roll %d; want 3", n)
	}
}
