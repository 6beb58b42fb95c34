package cluster

import "time"

// Fsyncs summarizes the test fsyncs of the last ten seconds. Low and High each leave out one
// outlier in eight. The zero value means that nothing was measured.
type Fsyncs struct {
	Low    time.Duration `json:"low"`
	Median time.Duration `json:"median"`
	High   time.Duration `json:"high"`
}

// Link is what an agent has measured of the path to a voter's peer port. The link to its own
// member crosses no network, so it shows how much of the lateness a busy machine explains.
type Link struct {
	Member MemberID `json:"member"`
	// Probes counts the last hundred round trips at most, and Late those that took as long as a
	// TCP retransmission. Neither includes the time for which the link was down.
	Probes int `json:"probes,omitempty"`
	Late   int `json:"late,omitempty"`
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
