package cluster

import (
	"slices"
	"time"
)

// Timing summarizes recent measurements. The zero value means that nothing was measured.
type Timing struct {
	Low    time.Duration `json:"low"`
	Median time.Duration `json:"median"`
	High   time.Duration `json:"high"`
}

// Summarize needs at least one time. It leaves one outlier in outlierIn out of Low, and as many out of High.
func Summarize(took []time.Duration, outlierIn int) Timing {
	n := len(took)
	took = slices.Sorted(slices.Values(took))
	return Timing{Low: took[n/outlierIn], Median: took[n/2], High: took[n-1-n/outlierIn]}
}

// Link is what an agent has measured of the path to a member's peer port. The link to its own
// member crosses no network, so it shows how much of the lateness a busy machine explains.
type Link struct {
	Member MemberID `json:"member"`
	// Probes counts the last hundred round trips at most, and Late those that took as long as a
	// TCP retransmission. Neither includes the time for which the link was down.
	Probes int `json:"probes,omitempty"`
	Late   int `json:"late,omitempty"`
	// Delay is how much longer than the link's fastest probe those took that were sent at a random moment.
	Delay Timing `json:"delay,omitzero"`
	// Failed is for how many rounds in a row a probe got no response.
	Failed int `json:"failed,omitempty"`
	// LargeOnly says that the small probes of the last failed round got through.
	LargeOnly bool `json:"large_only,omitempty"`
	// New says that the link has only just begun to work. Other agents may not have noticed yet.
	New bool `json:"new,omitempty"`
}

// LinkDownAfter is how many failed rounds in a row mean that a link is down.
const LinkDownAfter = 3

// Down reports that the link carries no large packets, or none at all.
func (l Link) Down() bool { return l.Failed >= LinkDownAfter }

// Cut reports that a link is down, by what its two ends have measured.
func Cut(one, other Link) bool { return (one.Down() || other.Down()) && !one.New && !other.New }

// LinkTo returns the zero Link if the node has not measured that one.
func (c Care) LinkTo(id MemberID) Link {
	link, _ := First(c.Links, func(l Link) bool { return l.Member == id })
	return link
}
