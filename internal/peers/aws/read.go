package aws

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// answer is what one region says.
type answer struct {
	region   string
	account  string // that owns the machines; empty: there are none
	resource string // STACK/LOGICAL-ID of the one group that was asked for, if CloudFormation made it
	groups   []group
	places   map[string]membership // by instance id
	machines map[string]instance   // by instance id
	vacant   error                 // why nobody believes that the region has no instance at all
	stale    bool                  // the region failed: this is its last answer, or empty
}

// group is an Auto Scaling group.
type group struct {
	name    string
	desired int
}

// membership is what Auto Scaling says of an instance.
type membership struct {
	group, zone, lifecycle string
	unhealthy              bool
}

// instance is what EC2 says of one.
type instance struct {
	state                       string
	private, public, ipv6, zone string
	launched                    time.Time
}

func (i instance) address(kind string) string {
	switch kind {
	case "public":
		return i.public
	case "ipv6":
		return i.ipv6
	}
	return i.private
}

// going says that EC2 is ending the machine, or has.
func (i instance) going() bool { return i.state == "shutting-down" || i.state == "terminated" }

// read makes a view of whole answers, or says why they cannot be believed.
//
// A region without an instance may be one that the cluster is only moving to,
// and whose first machines come last. Beside others that have some it makes a view
// that proves nothing: who is there may join, nobody counts as gone, and nobody
// knows the size. So does a stale answer.
func read(at place, answers []answer) (cluster.View, error) {
	view := cluster.View{Authoritative: true}
	desired, standby := 0, 0
	for _, a := range answers {
		if a.vacant != nil && len(answers) == 1 {
			return cluster.View{}, fmt.Errorf("%s: %w", a.region, a.vacant)
		}
		view.Authoritative = view.Authoritative && a.vacant == nil && !a.stale
		desired += slice.Sum(a.groups, func(g group) int { return g.desired })
		peers, err := a.peers(at)
		if err != nil {
			return cluster.View{}, err
		}
		view.Peers = append(view.Peers, peers...)
		for _, m := range a.places {
			if m.lifecycle == "Standby" || m.lifecycle == "EnteringStandby" {
				standby++
			}
		}
	}
	if len(view.Peers) == 0 {
		return cluster.View{}, fmt.Errorf("no instances found; ignoring this answer")
	}
	cluster.SortPeers(view.Peers)
	ungrouped := slices.ContainsFunc(view.Peers, func(p cluster.Peer) bool { return p.Group == "" })
	if !ungrouped && view.Authoritative {
		view.Size = size(desired, standby)
	}
	return view, nil
}

// site identifies the group. CloudFormation gives a group a new name each time that its stack is
// created, so its place in the stack stands for the name.
func site(key, value string, answers []answer) cluster.Site {
	account, resource, regions := "", "", []string{}
	for _, a := range answers {
		account, resource, regions = cmp.Or(account, a.account), cmp.Or(resource, a.resource), append(regions, a.region)
	}
	return Site(account, regions, key, cmp.Or(resource, value))
}

// Site identifies the instances with a tag or, without a key, those of a group.
// Another account or region may have a group or a tag of the same name.
func Site(account string, regions []string, key, value string) cluster.Site {
	return cluster.SiteOf("aws", account+"/"+strings.Join(slices.Sorted(slices.Values(regions)), ",")+"/"+key+"="+value)
}

// size is the wanted number of voters. An instance in standby is off duty for
// its group, which lowers the desired capacity or launches another in its
// place; but its etcd runs and votes, and an operator who looks into a machine
// does not mean to shrink the cluster. So it counts, as far as that makes no
// even number, which would be one more voter and no more failures survived.
func size(desired, standby int) int {
	n := desired + standby
	if standby > 0 && n%2 == 0 {
		n--
	}
	return n
}

// peers are the machines of one region that exist.
func (a answer) peers(at place) ([]cluster.Peer, error) {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(a.places)), maps.Keys(a.machines))
	slices.Sort(ids)
	var peers []cluster.Peer
	for _, id := range slices.Compact(ids) {
		p, there, err := a.peer(id, at.address)
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %w", a.region, id, err)
		}
		if there {
			peers = append(peers, p)
		}
	}
	return peers, nil
}

// peer joins what the two APIs say of an instance. Neither is trusted to say
// that a machine is gone while the other has it in service; but an instance
// that EC2 calls terminated is gone whatever its group says, which hears of it
// later.
func (a answer) peer(id, kind string) (p cluster.Peer, there bool, err error) {
	place, grouped := a.places[id]
	m, known := a.machines[id]
	state, counts, err := stateOf(place.lifecycle)
	switch {
	case err != nil:
		return p, false, err
	case !counts || m.state == "terminated":
		return p, false, nil
	case !known && (state == cluster.Pending || state == cluster.Terminating):
		return p, false, nil // not there yet, or no longer
	case !known:
		return p, false, fmt.Errorf("its Auto Scaling group lists it as %s, but EC2 does not list it", place.lifecycle)
	}
	if !grouped && m.state == "pending" {
		state = cluster.Pending
	}
	if m.going() {
		state = cluster.Terminating
	}
	host := m.address(kind)
	if host == "" && !m.going() && (state == cluster.Terminating || place.unhealthy) {
		// A stopped instance has lost its public address. It stays in the view while its
		// group replaces it, because its disk exists and its hook must be completed.
		host = m.private
	}
	switch {
	case host == "" && (state == cluster.Pending || m.going()):
		return p, false, nil
	case host == "":
		return p, false, fmt.Errorf("it is %s, but has no %s address", m.state, kind)
	}
	return cluster.Peer{ID: id, Name: id, Host: host, Zone: cmp.Or(m.zone, place.zone), Region: a.region, State: state, Launched: m.launched,
		Group: place.group, Held: strings.HasSuffix(place.lifecycle, ":Wait") && state != cluster.Running, Unhealthy: place.unhealthy,
		Draining: place.lifecycle == "Terminating" && !m.going()}, true, nil
}

// stateOf is a peer's state by its lifecycle in the group; what does not count
// is not in the group yet or no longer. An instance in no group has no
// lifecycle, and what EC2 says is all. Stopped is not gone: its disk is there.
func stateOf(lifecycle string) (state cluster.PeerState, counts bool, err error) {
	stage, _, _ := strings.Cut(lifecycle, ":")
	switch stage {
	case "", "InService", "EnteringStandby", "Standby", "ReplacingRootVolume", "RootVolumeReplaced", "Quarantined":
		return cluster.Running, true, nil
	case "Pending":
		return cluster.Pending, true, nil
	case "Terminating", "Detaching":
		return cluster.Terminating, true, nil
	case "Terminated", "Detached", "Warmed": // a warm pool waits outside of the group
		return "", false, nil
	}
	return "", false, fmt.Errorf("lifecycle state %q is unknown to this version of quorate", lifecycle)
}
