//go:build integration && long

package fleet

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

// TestRollingUpdate is what every update of a stack does to its machines, under writes.
func TestRollingUpdate(t *testing.T) { rollingUpdate(t, 3, "auto") }

// The group of one has two voters during the update.
func TestRollingUpdateOfOne(t *testing.T) { rollingUpdate(t, 1, "auto") }

// With a fixed size, as in several regions, each new machine is a spare until an old one leaves.
func TestRollingUpdateWithSpares(t *testing.T) { rollingUpdate(t, 3, "3") }

func rollingUpdate(t *testing.T, n int, size string) {
	aloneInOwnProcess(t, func(t *testing.T) {
		f := newFleet(t, networks[0])
		c := f.region(home)
		made := c.deploy(params(n, f.cidr), "", c.zone(zone), nil)
		made.args = with(hurried(made.args), "size", size)
		f.deploy(home, made)
		f.voters(90*time.Second, n)
		f.inService()
		f.scenario(t, "rolling update", n, func() {
			f.rolls(size == "auto")
			f.epochsAre(1)
		})
	})
}

// rolls acts as CloudFormation does, which moto cannot. It raises the desired capacity by one.
// After each signal it terminates an old machine, without waiting for that machine's hook, and
// has it replaced. The last one is not replaced.
func (f *fleet) rolls(newcomersVote bool) {
	began, old := f.settled(), f.running()
	lb := &balancer{f: f, registered: f.ids()}
	f.proxy.CheckTargets(lb.health)
	f.proxy.Scale(home, f.group(), len(old)+1)
	for i, m := range old {
		fresh := lb.registersNext()
		eventually(f.t, time.Minute, "the signal of "+fresh.id, func() error {
			if f.signals(fresh) == 0 {
				return errors.New("none")
			}
			return nil
		})
		if newcomersVote && !fresh.ready() {
			f.t.Errorf("%s has signalled, and gets no traffic", fresh.id)
		}
		f.proxy.Terminate(home, m.id, i == len(old)-1)
	}
	f.gone(old...)
	f.voters(time.Minute, len(old))
	f.writer.flows(f.t)
	f.neverBelow(len(old), began)
	f.t.Log(tell(f.since(began)))
}

func (f *fleet) signals(m *machine) int {
	return f.proxy.Count("SignalResource", "UniqueId", m.id, "Status", "SUCCESS")
}

// balancer checks /readyz of the machines that it has registered.
type balancer struct {
	f          *fleet
	mu         sync.Mutex
	registered []string
}

func (b *balancer) has(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Contains(b.registered, id)
}

func (b *balancer) health(id string) awsproxy.Health {
	switch {
	case !b.has(id):
		return awsproxy.Registering
	case slices.ContainsFunc(b.f.running(), func(m *machine) bool { return m.id == id && m.ready() }):
		return awsproxy.Healthy
	}
	return awsproxy.Unhealthy
}

// registersNext ends the new machine's registration only after its agent has been told to wait:
// that is so once it asks a second time.
func (b *balancer) registersNext() (fresh *machine) {
	f := b.f
	eventually(f.t, 90*time.Second, "a new machine waits for the load balancer", func() error {
		all := f.running()
		i := slices.IndexFunc(all, func(m *machine) bool { return !b.has(m.id) })
		if i < 0 {
			return errors.New("there is none")
		}
		fresh = all[i]
		if f.signals(fresh) > 0 {
			f.t.Fatalf("%s has signalled before the load balancer has registered it", fresh.id)
		}
		asked := slices.DeleteFunc(f.proxy.Calls(), func(c awsproxy.Call) bool { return c.Action != "DescribeTargetHealth" || c.Key != fresh.id })
		if len(asked) < 2 {
			return fmt.Errorf("%s has asked %d times", fresh.id, len(asked))
		}
		return nil
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.registered = append(b.registered, fresh.id)
	return fresh
}
