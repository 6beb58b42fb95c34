package hosts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// Kind is what is done to a host in its turn.
type Kind string

// The kinds, in the order of their turns.
const (
	Relist  Kind = "relist"  // the release in force with the new list of peers, which the agent takes over
	Switch  Kind = "switch"  // another release; the agent takes it over while it runs
	Restart Kind = "restart" // another release, by a restart
	Start   Kind = "start"   // the service does not run: the release, and its start
	Return  Kind = "return"  // the node has left, or waits to: it takes that back
)

// Action is one host's, and why.
type Action struct {
	Host string
	Kind Kind
	Why  string
}

func (a Action) String() string { return fmt.Sprintf("%s: %s (%s)", a.Host, a.Kind, a.Why) }

// Turn is what is done at the same time.
type Turn []Action

// Plan is the turns, one after the other. None: everything is as it should be.
type Plan []Turn

// Standing is a host and what it is to run.
type Standing struct {
	Name  string
	Facts Facts
	Want  Manifest
	// Leads says that its member is the leader, which goes last.
	Leads bool
	// Replaces says that it takes the place, and the name, of a member that is ill.
	Replaces bool
	// Parts says that members are gone for good which its list of peers may still
	// have: while they count none can be spared.
	Parts bool
	// NoQuorum says that the cluster has none that a restart could cost.
	NoQuorum bool
}

// Decide plans the way from what stands to what is wanted. Where nothing runs,
// all starts at once, and so does all that restarts without a quorum. Else members that are gone for good leave the lists of hosts
// that are to restart; a change that needs no restart is made everywhere at
// once; what was stopped starts, and who takes a dead member's place, since the
// others can be spared only beside it; those restart one by one, first whose service
// has ended and waits to start again; before those that run well, who has left comes
// back; and other new hosts start at once in the end, when all others know of them.
func Decide(all []Standing) Plan {
	var lists, switches, stopped, returns, fresh Turn
	var ended, restarts, last []Turn
	runs := slices.ContainsFunc(all, func(s Standing) bool { return s.Facts.Active })
	for _, s := range all {
		a, due := s.action()
		if a.Kind == Restart && s.NoQuorum {
			a.Kind, a.Why = Start, a.Why+"; there is no quorum to protect"
		}
		if due && a.Kind == Restart && s.relists() {
			lists = append(lists, Action{s.Name, Relist, "members are permanently gone"})
		}
		if s.Facts.Leaving && s.Facts.Active { // else its start takes that back
			returns = append(returns, Action{s.Name, Return, "it has left the cluster, or is waiting to leave"})
		}
		switch {
		case !due:
		case a.Kind == Start && runs && s.Facts.Release.None() && !s.Replaces && !s.NoQuorum:
			fresh = append(fresh, a)
		case a.Kind == Start:
			stopped = append(stopped, a)
		case a.Kind == Switch:
			switches = append(switches, a)
		case s.Facts.Started == "":
			ended = append(ended, Turn{a})
		case s.Leads:
			last = append(last, Turn{a})
		default:
			restarts = append(restarts, Turn{a})
		}
	}
	plan := slices.Concat(Plan{lists, switches, stopped}, ended, Plan{returns}, restarts, last, Plan{fresh})
	return slices.DeleteFunc(plan, func(t Turn) bool { return len(t) == 0 })
}

// relists says that the host's list of peers is ours, and has to change first.
func (s Standing) relists() bool {
	old, next := s.Facts.Release.Peers, s.Want.Peers
	return s.Parts && old != "" && next != "" && old != next
}

func (s Standing) action() (Action, bool) {
	f := s.Facts
	a := Action{Host: s.Name}
	parts := f.Release.Restarts(s.Want)
	switch {
	case f.Stands(s.Want):
		return Action{}, false
	case f.Release.None():
		a.Kind, a.Why = Start, "not installed yet"
	case !f.Active:
		a.Kind, a.Why = Start, "its service is not running"
	case len(parts) > 0:
		a.Kind, a.Why = Restart, "changed "+strings.Join(parts, ", ")
	case f.Unit != s.Want.Unit:
		a.Kind, a.Why = Restart, "its unit file was changed"
	case f.outlived(s.Want):
		a.Kind, a.Why = Restart, "its process was started from another release"
	case f.Release == s.Want && f.ReleaseID != s.Want.ID():
		a.Kind, a.Why = Switch, "its release ID differs"
	case f.Release != s.Want:
		a.Kind, a.Why = Switch, "changed "+strings.Join(f.Release.Differs(s.Want), ", ")
	default:
		a.Kind, a.Why = Switch, "its service does not start at boot"
	}
	return a, true
}

// Node is a member's state, as the plan needs it.
type Node struct {
	Name    string
	Address string
	Votes   bool
	Healthy bool
	Slow    bool // it is healthy, but answers late
}

// MayRestart says why stopping that node's etcd now would cost the cluster its
// prompt quorum. A cluster of one or two has none to spare, ever: there it may.
func MayRestart(name string, nodes []Node) error {
	voters, healthy, others := 0, 0, []string{}
	for _, n := range nodes {
		if !n.Votes {
			continue
		}
		voters++
		if n.Name == name {
			continue
		}
		switch {
		case !n.Healthy:
			others = append(others, n.Name)
		case n.Slow:
			others = append(others, n.Name+" is slow")
		default:
			healthy++
		}
	}
	switch {
	case voters == 0:
		return fmt.Errorf("no voter of the cluster is known")
	case healthy >= cluster.Quorum(voters), voters <= 2 && len(others) == 0:
		return nil
	}
	return fmt.Errorf("only %d of the %d voters would be healthy without it: %s", healthy, voters, strings.Join(append(others, "and "+name+" would stop"), ", "))
}
