package doctor

import (
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// Size describes the voters of a running cluster. It is zero where this node is no member.
type Size struct {
	Voters  int  // that the cluster has
	Wanted  int  // by an agent with these settings; 0: no upper limit
	Adopted bool // Wanted is an adopted cluster's own, because --size is not given
}

// size says what an agent with these settings does to the number of voters.
func size(s Size) []Check {
	c := Check{"size", Go, fmt.Sprintf("%d wanted, and the cluster has %d", s.Wanted, s.Voters), ""}
	switch {
	case s.Voters == 0 || s.Wanted == 0:
		return nil
	case s.Adopted:
		c.Measured = fmt.Sprintf("%d as adopted, and the cluster has %d", s.Wanted, s.Voters)
	case s.Voters > s.Wanted:
		c.Verdict, c.Say = Warn, fmt.Sprintf("the leader's agent will remove %d of the voters; to keep them, set --size %d", s.Voters-s.Wanted, s.Voters)
	}
	return []Check{c}
}

// SizeOf takes the size from what an agent would observe.
func SizeOf(o plan.Observation) Size {
	return Size{Voters: len(cluster.Voters(o.Members.Value())), Wanted: o.Size(), Adopted: o.AdoptedSize() > 0}
}
