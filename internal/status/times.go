package status

import (
	"strconv"
	"time"
)

// Since says since when the cluster is in its state, or returns "" if the agent does not tell.
func Since(s Status) string {
	switch {
	case s.Since.IsZero():
		return ""
	case s.Since.Equal(s.AgentStarted):
		return "since this agent started at " + withAge(s.Since, s.At) + ", or longer"
	}
	return "since " + withAge(s.Since, s.At)
}

// LastHeard says when an unresponsive member's agent was last heard. It returns "" for
// any other node, and if the agent does not tell.
func LastHeard(s Status, n Node) string {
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

// Moment is a time for people, to the second.
func Moment(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

func withAge(at, now time.Time) string { return Moment(at) + " (" + age(at, now) + ")" }

func age(at, now time.Time) string { return max(0, now.Sub(at)).Round(time.Second).String() + " ago" }
