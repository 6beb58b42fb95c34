package hosts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Parting is what is known of a cluster from which hosts are to be taken.
type Parting struct {
	Named []string // the hosts to take away
	Mute  []string // those of them whose own agents do not answer
	Gone  []string // members whose hosts are gone for good, by the user's word
	// Members are the cluster's, as any agent tells, be it another host's; none:
	// nobody does. Listed are the names in the peers files in force.
	Members []Node
	Listed  []string
}

// Part says which hosts leave the cluster first, in which order, and which members
// stay in it: none, and it ends. An error is why nothing may be taken away: silence is no
// proof that nobody is there.
func Part(p Parting) (leaves, stays []string, err error) {
	var alive, ill []string
	for _, m := range p.Members {
		switch {
		case slices.Contains(p.Named, m.Name) && !m.Healthy:
			ill = append(ill, m.Name)
		case slices.Contains(p.Named, m.Name):
			leaves = append(leaves, m.Name)
		case !slices.Contains(p.Gone, m.Name):
			stays = append(stays, m.Name)
		case m.Healthy:
			alive = append(alive, m.Name)
		}
	}
	leaves = append(ill, leaves...) // without those the others can rather be spared
	if len(stays) == 0 {
		leaves = nil
	}
	mute := both(leaves, p.Mute)
	unheard := slice.Without(p.Listed, p.Named, p.Gone)
	switch {
	case len(alive) > 0:
		return nil, nil, errors.New(notGone(alive))
	case len(mute) > 0:
		return nil, nil, fmt.Errorf("%s: cannot leave the cluster, which continues with %s, because its own agent does not answer; restart its service (`journalctl -u quorate` on the host shows why it stopped), "+
			"or remove it with `quorate ssh deploy --gone %s` on the remaining hosts; then destroy", strings.Join(mute, ", "), strings.Join(stays, ", "), strings.Join(mute, ","))
	case !mayLeave(leaves, p.Members):
		return nil, nil, errors.New(p.held(leaves, stays))
	case len(p.Members) == 0 && len(unheard) > 0:
		return nil, nil, fmt.Errorf("%s: in the peers file of %s, and no agent reports the membership; restart a service, list every host, or use --gone %s if they are permanently gone",
			strings.Join(unheard, ", "), strings.Join(p.Named, ", "), strings.Join(unheard, ","))
	}
	return leaves, stays, nil
}

// mayLeave says that the cluster lets them go one after the other: the healthy
// voters that remain must be a quorum each time.
func mayLeave(leaves []string, members []Node) bool {
	voters := len(slice.Where(members, func(m Node) bool { return m.Votes }))
	healthy := len(slice.Where(members, func(m Node) bool { return m.Votes && m.Healthy }))
	for _, name := range leaves {
		m := members[slices.IndexFunc(members, func(m Node) bool { return m.Name == name })]
		if !m.Votes {
			continue
		}
		if m.Healthy {
			healthy--
		}
		if !cluster.RemovalKeepsQuorum(voters, healthy) {
			return false
		}
		voters--
	}
	return true
}

// held says why the cluster does not let them go, and what to do.
func (p Parting) held(leaves, stays []string) string {
	unhealthy := slice.Where(p.Members, func(m Node) bool { return m.Votes && !m.Healthy })
	ill := slice.Map(unhealthy, func(m Node) string { return m.Name })
	dead := slice.Without(ill, p.Named)
	why := fmt.Sprintf("%s: cannot leave: the remaining healthy voters would not be a quorum (not healthy: %s). Restart those members", strings.Join(leaves, ", "), strings.Join(ill, ", "))
	switch {
	case len(dead) == 0:
		return why
	case len(slice.Without(stays, dead)) == 0:
		return why + fmt.Sprintf(", or use --gone %s if their hosts are permanently gone, which ends the cluster", strings.Join(dead, ","))
	}
	return why + fmt.Sprintf(", or remove those whose hosts are permanently gone with `quorate ssh deploy --gone %s`; then destroy", strings.Join(dead, ","))
}

// notGone is about members that are said to be gone for good, and are well.
func notGone(alive []string) string {
	return strings.Join(alive, ", ") + ": listed in --gone, but is a healthy member; remove it with `quorate ssh destroy`"
}

// CheckGone says what is wrong with the names of hosts that are gone for good. None may be one of these hosts.
func CheckGone(gone []string, present []Host) []error {
	var problems []error
	for _, name := range gone {
		if slices.Contains(Names(present), name) {
			problems = append(problems, fmt.Errorf("gone: %s: is also in --hosts; list only members whose hosts are permanently gone", name))
		} else if err := entry.CheckName(name); err != nil {
			problems = append(problems, fmt.Errorf("gone: %w", err))
		}
	}
	return problems
}

func both(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return !slices.Contains(b, s) })
}
