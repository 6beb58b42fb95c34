package control

import (
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// Onset remembers when a cluster entered its current state. The zero value is ready for use,
// and it is safe for concurrent use.
type Onset struct {
	mu    sync.Mutex
	state State
	code  Code
	since time.Time // zero: since before the agent started
	at    time.Time // of the newest status
	well  bool      // the cluster has been seen healthy
}

// learning is how long a new agent's status may change only because it hears of the others.
const learning = 10 * time.Second

// Date sets s.Since. It needs s.AgentStarted. An outage is one state, whatever its code;
// each code of a degraded cluster is a state of its own.
func (o *Onset) Date(s Status) Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := s.State != o.state || s.State == Degraded && s.Code != o.code
	if s.At.Before(o.at) { // a slower caller's
		if changed {
			s.Since = s.At
			return s
		}
	} else {
		if changed && (o.well || s.At.Sub(s.AgentStarted) > learning) {
			o.since = s.At
		}
		o.state, o.code, o.at, o.well = s.State, s.Code, s.At, o.well || s.State == Healthy
	}
	if s.Since = o.since; s.Since.IsZero() {
		s.Since = s.AgentStarted
	}
	return s
}

// Heard is when an agent's last report arrived, and where its Raft log then ended.
type Heard struct {
	At    time.Time `json:"at"`
	Index uint64    `json:"raft_index,omitempty"`
	// Damaged says that its restore test had found damage by then.
	Damaged bool `json:"damaged,omitempty"`
}

// NoteLastHeard adds the damage that a member reported before it became unresponsive, unless there is a
// newer snapshot. Otherwise the finding would end with that member, just when a recovery needs the backups.
func (s *Status) NoteLastHeard() {
	for _, n := range s.Nodes {
		hasNewerSnapshot := s.Backup != nil && s.Backup.At.After(n.LastHeard.At)
		if n.LastHeard.Damaged && !hasNewerSnapshot && s.Damaged == "" {
			s.Degrade(CodeBackupDamaged, damageFoundBy(n.Name))
			s.Damaged = n.Name
		}
	}
}

// Unresponsive reports that the node is a member whose agent does not answer.
func (n Node) Unresponsive() bool { return n.Health == unheard }

// Address is the node's host without a scheme or port. Host is a peer URL while it is unresponsive.
func (n Node) Address() string {
	if u, err := url.Parse(n.Host); err == nil && strings.Contains(n.Host, "://") {
		return u.Hostname()
	}
	return n.Host
}

// Label is n's name, with its address if another node has that name too, as a lost member and its replacement do.
func (s Status) Label(n Node) string {
	for _, other := range s.Nodes {
		if other.Name == n.Name && (other.MemberID != n.MemberID || other.Host != n.Host) {
			return n.Name + " (" + n.Address() + ")"
		}
	}
	return n.Name
}

// KnowsLag reports that n.Lag was measured: the agents of n and of the leader both answer, and n's etcd runs.
func (s Status) KnowsLag(n Node) bool {
	led := slices.ContainsFunc(s.Nodes, func(l Node) bool { return l.Role == "leader" && !l.Unresponsive() && l.Stall == "" })
	return led && n.MemberID != 0 && (n.Agent != "" || !s.BackupOnly) && !slices.Contains([]string{unheard, "down", "denied", "stalled"}, n.Health)
}

// quietVerbs mean nothing to an operator, and the rest of the decision says what happens.
var quietVerbs = []plan.Verb{plan.VerbKeep, plan.VerbFound, plan.VerbTurn, plan.VerbServe, plan.VerbFence, plan.VerbDrain}

// Decision is Doing for people.
func (n Node) Decision() string {
	if verb, rest, _ := strings.Cut(n.Doing, ": "); slices.Contains(quietVerbs, plan.Verb(verb)) {
		return rest
	}
	return n.Doing
}
