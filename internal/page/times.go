package page

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// Since says since when the cluster is in its state, or returns "" if the agent does not tell.
func Since(s control.Status) string {
	switch {
	case s.Since.IsZero():
		return ""
	case s.Since.Equal(s.AgentStarted):
		return "since this agent started at " + moment(s.Since, s.At) + ", or longer"
	}
	return "since " + moment(s.Since, s.At)
}

// LastHeard says when an unresponsive member's agent was last heard. It returns "" for
// any other node, and if the agent does not tell.
func LastHeard(s control.Status, n control.Node) string {
	switch h := n.LastHeard; {
	case !n.Unresponsive() || s.AgentStarted.IsZero():
		return ""
	case h.At.IsZero():
		return "not heard since this agent started, " + age(s.AgentStarted, s.At)
	case h.Index == 0:
		return "last heard " + age(h.At, s.At)
	default:
		return "last heard " + age(h.At, s.At) + ", at Raft index " + strconv.FormatUint(h.Index, 10)
	}
}

func moment(at, now time.Time) string {
	return control.Moment(at) + " (" + age(at, now) + ")"
}

func age(at, now time.Time) string { return max(0, now.Sub(at)).Round(time.Second).String() + " ago" }
