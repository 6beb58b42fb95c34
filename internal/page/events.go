package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/control"
)

const maxEvents = 50

type event struct {
	At   time.Time `json:"at"`
	Tone string    `json:"tone"` // good, warn, bad or info
	Text string    `json:"text"`
	// More is all of a journal entry that Text shortens.
	More string `json:"more,omitempty"`
}

// changes describes how now differs from was, which is nil at the agent's start.
func changes(was *control.Status, now control.Status) (all []event) {
	say := func(tone, format string, args ...any) {
		all = append(all, event{At: now.At, Tone: tone, Text: fmt.Sprintf(format, args...)})
	}
	if was == nil {
		say("info", "This agent started")
		return all
	}
	if now.Epoch != was.Epoch && now.Epoch > 0 {
		say("info", "The cluster is in epoch %d", now.Epoch)
	}
	memberChanges(was.Nodes, now.Nodes, say)
	if now.Leader != was.Leader && now.Leader != "" {
		say("info", "%s is the leader", now.Leader)
	}
	if b := now.Backup; b != nil && (was.Backup == nil || b.Key != was.Backup.Key) {
		say("info", "The newest snapshot is at revision %d, taken by %s", b.Revision, b.By)
	}
	switch l := now.Lock; {
	case l != nil && (was.Lock == nil || l.Number != was.Lock.Number):
		say("warn", "%s paused maintenance: %s", l.Holder, l.Reason)
	case l == nil && was.Lock != nil:
		say("info", "Maintenance resumed")
	}
	switch r := now.Roll; {
	case r != nil && !r.Open() && (was.Roll == nil || r.Number != was.Roll.Number):
		say("bad", "Rolling %s %d failed: %s", r.Kind, r.Ordinal(), r.Why)
	case r != nil && (was.Roll == nil || r.ID != was.Roll.ID):
		say("info", "Rolling %s %d began, ordered by %s", r.Kind, r.Ordinal(), r.OrderedBy)
	case r == nil && was.Roll != nil && was.Roll.Open():
		say("info", "Rolling %s %d ended", was.Roll.Kind, was.Roll.Ordinal())
	}
	switch {
	case now.State == was.State && now.Code == was.Code:
	case now.State == control.Healthy:
		say("good", "The cluster is healthy")
	case now.State == control.Degraded:
		all = append(all, stateEvent(now, "warn", "The cluster is degraded"))
	default:
		all = append(all, stateEvent(now, "bad", "No quorum"))
	}
	return all
}

// stateEvent names the code. The finding is folded away, because the page already shows it while it lasts.
func stateEvent(s control.Status, tone, text string) event {
	f := s.Find(s.Code)
	return event{At: s.At, Tone: tone, Text: text + ": " + string(s.Code), More: strings.Join(append([]string{f.Summary}, f.Details...), " ")}
}

// memberChanges follows members by ID: a wiped node returns under its name as a new member.
func memberChanges(was, now []control.Node, say func(tone, format string, args ...any)) {
	find := func(nodes []control.Node, n control.Node) int {
		return slices.IndexFunc(nodes, func(m control.Node) bool { return m.MemberID == n.MemberID })
	}
	identified := func(n control.Node) bool { return n.MemberID != 0 }
	if !slices.ContainsFunc(was, identified) || !slices.ContainsFunc(now, identified) {
		return // the members were or are not known, which does not mean that any joined or left
	}
	for _, n := range was {
		if n.MemberID != 0 && find(now, n) < 0 {
			say("warn", "%s is no longer listed as a member", n.Name)
		}
	}
	for _, n := range now {
		if n.MemberID == 0 {
			continue
		}
		i := find(was, n)
		if i < 0 {
			say("info", "%s joined as a %s", n.Name, n.Role)
			continue
		}
		old := was[i]
		if old.Role == "learner" && n.Role != "learner" {
			say("good", "%s became a voter", n.Name)
		}
		if n.Restarts > old.Restarts && old.Agent != "" {
			say("warn", "etcd on %s exited unexpectedly", n.Name)
		}
		switch {
		case n.Health == old.Health:
		case n.Health == "healthy":
			say("good", "%s is healthy", n.Name)
		case n.Health == "silent":
			say("warn", "The agent on %s does not respond", n.Name)
		default:
			say("warn", "%s is unhealthy: %s", n.Name, n.Health)
		}
	}
}
