package status

import (
	"sync"
	"time"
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
		if n.LastHeard.Damaged && !hasNewerSnapshot {
			s.Degrade(CodeBackupDamaged)
		}
	}
}
