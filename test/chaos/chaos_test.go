//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/netns"
	"github.com/quorate/quorate/internal/testutil/skew"
)

// TestChaos runs the schedules of CHAOS_SEEDS seeds, from CHAOS_SEED on.
// It leaves out the rounds that match the regular expression CHAOS_SKIP.
func TestChaos(t *testing.T) {
	t.Parallel()
	first := setting(t, "CHAOS_SEED", 1)
	for i := range setting(t, "CHAOS_SEEDS", 2) {
		seed := first + i
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			s := newSchedule(seed)
			if skip := os.Getenv("CHAOS_SKIP"); skip != "" {
				s.rounds = slices.DeleteFunc(s.rounds, func(x round) bool { return regexp.MustCompile(skip).MatchString(x.String()) })
			}
			t.Cleanup(func() {
				if t.Failed() && !netns.Isolated() {
					t.Logf("schedule: %s\nreplay with: make chaos SEED=%d SEEDS=1", s, seed)
				}
			})
			access := (*rig).protected
			if s.open {
				access = (*rig).open
			}
			onRigWith(t, s.size, access, func(r *rig) {
				if !skew.Supported {
					t.Log("clocks cannot be shifted on this architecture: clock faults have no effect")
				}
				for i, x := range s.rounds {
					r.note("ROUND %d: %s", i+1, x)
					r.play(x)
				}
			})
		})
	}
}

// play injects a round's faults, repairs them, and checks the healed cluster.
func (r *rig) play(x round) {
	s := &scene{rig: r, round: x, startEpoch: r.epoch(), wantEpoch: r.epoch()}
	leader := r.leader()
	leaderFirst := append([]*machine{leader}, r.others(leader)...)
	for _, i := range x.order {
		s.ordered = append(s.ordered, leaderFirst[i])
	}
	resume := func() {}
	if x.idle {
		resume = r.load.pause()
		time.Sleep(lossWindow) // the stored log stops growing
	}
	if x.clock != 0 {
		r.note("the clock of %s is off by %s", s.ordered[x.clockHits], x.clock)
		s.ordered[x.clockHits].clock.Set(x.clock)
	}
	if x.roll {
		defer r.startRoll(leader)()
	}
	if x.storeHits > 0 {
		r.setStore(x.storeMode, s.ordered[len(s.ordered)-x.storeHits:]...)
	}

	x.inject(s)

	r.tellTruth()
	r.heal()
	r.setStore(faultys3.Works, r.members...)
	r.settle()
	resume()
	r.writeThrough(r.members...)
	r.checkWrites()
	must(r.t, r.inEpoch(s.wantEpoch)())
}

// startRoll orders a rolling restart, and returns when the first etcd has stopped.
// An agent may refuse for a moment after a fault, so a refused order is repeated. The command
// then only watches, and fails if its agent does. settle checks that the roll ends.
func (r *rig) startRoll(m *machine) (wait func()) {
	before := r.etcdPIDs()
	running, ended := m.launch("roll", "--yes")
	r.await("the roll to stop an etcd", func() error {
		if r.etcdPIDs() != before {
			return nil
		}
		if running.Err() != nil {
			_, _ = ended()
			running, ended = m.launch("roll", "--yes")
		}
		return errors.New("every etcd still runs")
	})
	return func() { _, _ = ended() }
}

// TestSchedules: a seed always gives the same schedule, and 50 seeds, as many as `make chaos` plays,
// contain every fault and condition.
func TestSchedules(t *testing.T) {
	var rounds []round
	for seed := 1; seed <= 50; seed++ {
		if a, b := newSchedule(seed), newSchedule(seed); a.String() != b.String() {
			t.Errorf("seed %d gives\n%s\nand\n%s", seed, a, b)
		}
		rounds = append(rounds, newSchedule(seed).rounds...)
	}
	wanted := map[string]func(round) bool{
		"roll":                 func(x round) bool { return x.roll },
		"idle discovery fault": func(x round) bool { return x.idle && x.tempts },
		"clock ahead":          func(x round) bool { return x.clock > 0 },
		"clock off by a day":   func(x round) bool { return x.clock.Abs() > 24*time.Hour },
		"clock behind":         func(x round) bool { return x.clock < 0 },
	}
	for _, f := range slices.Concat(discoveryFaults, otherFaults) {
		wanted[f.name] = func(x round) bool { return x.name == f.name }
	}
	for _, mode := range storeModes {
		wanted["store that "+string(mode)] = func(x round) bool { return x.storeMode == mode }
	}
	for name, is := range wanted {
		if !slices.ContainsFunc(rounds, is) {
			t.Errorf("no round has: %s", name)
		}
	}
}
