//go:build integration

package chaos

import (
	"fmt"
	"os"
	"slices"
	"time"
)

// tell replaces the peers file of each reader.
func (r *rig) tell(readers, running, terminated []*machine) {
	r.note("discovery tells %v: running %v, terminated %v", readers, running, terminated)
	var file []byte
	for _, m := range slices.Concat(running, terminated) {
		state := "running"
		if slices.Contains(terminated, m) {
			state = "terminated"
		}
		file = fmt.Appendf(file, "- {id: i-%s, name: %[1]s, host: %s, state: %s, launched: \"2026-01-01T00:00:%02dZ\"}\n", m, m.IP, state, slices.Index(r.all, m))
	}
	for _, m := range readers {
		must(r.t, os.WriteFile(m.path(".peers.tmp"), file, 0o644))
		must(r.t, os.Rename(m.path(".peers.tmp"), m.path(".peers.yaml")))
	}
}

func (r *rig) tellTruth() { r.tell(r.members, r.members, r.terminated) }

// replace terminates members, starts as many new machines and updates discovery.
func (r *rig) replace(old ...*machine) {
	terminate(old...)
	r.terminated = append(r.terminated, old...)
	var fresh []*machine
	for _, m := range old {
		fresh = append(fresh, r.newMachine(m.size))
	}
	r.members = append(r.others(old...), fresh...)
	r.tellTruth()
	boot(fresh...)
}

// secondGroup starts three machines with the cluster's name and store, which cannot reach
// its members. Their peers file lists themselves, and these machines as terminated.
func (r *rig) secondGroup(terminated []*machine) []*machine {
	group := r.newMachines(3)
	r.partition(group, r.members)
	r.tell(group, group, terminated)
	boot(group...)
	return group
}

// The decision codes of an agent that may not begin an epoch beside a live cluster.
const (
	vetoed        = "recovery_vetoed"
	otherGroup    = "members_of_other_group"
	stillShipping = "log_still_shipping"
)

// refused checks that misled machines want to begin an epoch, give one of these reasons
// not to, and still do not serve when every wait of theirs has run out.
func (r *rig) refused(machines []*machine, codes ...string) {
	r.t.Helper()
	sameEpoch := r.inEpoch(r.epoch())
	r.await("the refusal", func() error {
		must(r.t, sameEpoch())
		return decided(machines, codes...)
	})
	r.note("%v are refused", machines)
	r.during(foundingWait+3*time.Second, sameEpoch)
	for _, m := range machines {
		if o, err := m.client.write(); err == nil {
			r.t.Fatalf("a refused machine acknowledged the %s", o)
		}
	}
	must(r.t, sameEpoch())
}
