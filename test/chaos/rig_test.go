//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/netns"
)

const (
	clusterName  = "chaos"
	storeAddress = netns.Gateway + ":9000"
	foundingWait = 4 * time.Second
	// patience limits every wait for a condition. It is not a promise of quorate's.
	patience = 90 * time.Second
)

// rig is one cluster under load, with its network and store.
// Use it from the test's goroutine only.
type rig struct {
	t       *testing.T
	dir     string
	net     *netns.Network
	store   *faultys3.Bucket
	load    *load
	history *history
	access

	all        []*machine // every machine there has been
	members    []*machine // the machines that should form the cluster
	terminated []*machine // former members, which discovery lists as terminated
	excuses    excuses
	events     []string
}

// onRig runs test on a healthy cluster of that size with --keys, in parallel with other rigs.
// Afterwards it checks everything that the clients saw.
func onRig(t *testing.T, size int, test func(*rig)) { onRigWith(t, size, (*rig).protected, test) }

func onRigWith(t *testing.T, size int, access func(*rig) access, test func(*rig)) {
	t.Parallel()
	apt.Need(t, "/sbin/ip", "iproute2")
	netns.Isolate(t, func(n *netns.Network, dir string) {
		r := &rig{t: t, dir: dir, net: n, store: &faultys3.Bucket{}, history: newHistory(), excuses: newExcuses()}
		r.access = access(r)
		r.load = &load{history: r.history, credentials: r.credentials}
		listener, err := net.Listen("tcp", storeAddress)
		must(t, err)
		go http.Serve(listener, r.store) // ends with the process
		defer r.report()

		r.members = r.newMachines(size)
		r.tellTruth()
		boot(r.members...)
		r.settle()
		test(r)
		r.checkAll()
	})
}

// note adds a line to the timeline that a failed test prints.
func (r *rig) note(format string, args ...any) {
	r.events = append(r.events, fmt.Sprintf("%s %5.1fs  ", time.Now().UTC().Format("15:04:05.000"), r.history.now().Seconds())+fmt.Sprintf(format, args...))
}

// await waits until check returns nil, for at most patience.
func (r *rig) await(what string, check func() error) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) || r.t.Failed() {
			r.t.Fatalf("gave up waiting for %s: %v", what, err)
		}
	}
}

// during fails the test if check returns an error within d.
func (r *rig) during(d time.Duration, check func() error) {
	r.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		must(r.t, check())
	}
}

// settle waits until every member's agent reports a healthy cluster and its etcd serves.
func (r *rig) settle() {
	r.t.Helper()
	var last error
	r.await("a healthy cluster", func() error {
		for _, m := range r.members {
			if err := m.healthy(); err != nil {
				last = err
				return err
			}
		}
		return nil
	})
	r.note("healthy in epoch %d (last waited for: %v)", r.epoch(), last)
}

// leader returns the member whose etcd leads.
func (r *rig) leader() (leader *machine) {
	r.t.Helper()
	r.await("a leader", func() error {
		i := slices.IndexFunc(r.members, func(m *machine) bool { return m.client.leads() })
		if i < 0 {
			return errors.New("no member leads")
		}
		leader = r.members[i]
		return nil
	})
	return leader
}

// others returns the members that are not among these.
func (r *rig) others(these ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(r.members), func(m *machine) bool { return slices.Contains(these, m) })
}

// partition drops all packets between the two groups. Clients and the store still reach both.
func (r *rig) partition(left, right []*machine) {
	r.note("partition %v from %v", left, right)
	for _, a := range left {
		for _, b := range right {
			r.net.Cut(a.Host, b.Host)
		}
	}
}

func (r *rig) heal() {
	r.net.Heal()
	r.note("heal the network")
}
