package plan

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Care is what this agent knows of how the cluster's etcds fare, and of what it
// has done about it.
type Care struct {
	Own       cluster.Care       `json:"own,omitzero"`     // what it tells the others of its own etcd
	Hashes    *cluster.HashCheck `json:"hashes,omitempty"` // the newest comparison that any agent knows
	HashTried time.Time          `json:"hash_tried,omitzero"`
	// HashFailed says that this agent's last comparison gave no result.
	HashFailed bool `json:"hash_failed,omitempty"`
	// Unburdened is when a leader last lost leadership to a better voter, by any
	// agent's word.
	Unburdened time.Time `json:"unburdened,omitzero"`
	// Relief is what came of the last transfer to a faster voter, by any agent.
	Relief cluster.Relief `json:"relief,omitzero"`
	// Outdone is since when Outdone has held in this term.
	Outdone time.Time `json:"outdone,omitzero"`
	// Misplaced is since when Misplaced has held in every round. Placed is the last attempt
	// to place the leader, by any agent.
	Misplaced time.Time         `json:"misplaced,omitzero"`
	Placed    cluster.Placement `json:"placed,omitzero"`
	// CancelTried is when this agent last took a downgrade back, tried or done.
	CancelTried time.Time `json:"cancel_tried,omitzero"`
	Moments     []Moment  `json:"moments,omitempty"`  // revisions of our own etcd, oldest first
	Compacted   Compacted `json:"compacted,omitzero"` // by this agent, at last
	// CompactTried is when it has last tried: one that fails is tried again in time.
	CompactTried time.Time `json:"compact_tried,omitzero"`
	Busy         string    `json:"busy,omitempty"` // what frees space at this moment, by this agent's order
	// Freed is when this agent last had each member's etcd defragmented for want of
	// space, and Unfreed what the later ones have failed with.
	Freed      map[cluster.MemberID]time.Time `json:"freed,omitempty"`
	Unfreed    map[cluster.MemberID]Setback   `json:"unfreed,omitempty"`
	DefragVain int                            `json:"defrag_vain,omitempty"` // how often in a row it was soon as large again
	Defragged  time.Time                      `json:"defragged,omitzero"`    // when our own database was last defragmented in a turn, done or failed
}

// Compacted is how far old revisions have been forgotten, and when.
type Compacted struct {
	Moment
	Head int64 `json:"head,omitempty"` // the revision that the cluster had come to when that had ended
}

// Setback is what has failed, and how often in a row.
type Setback struct {
	At    time.Time `json:"at"`
	Times int       `json:"times"`
	Why   string    `json:"why"`
}

// CareSettings are the operator's wishes for it.
type CareSettings struct {
	HashEvery time.Duration `json:"hash_every,omitempty"` // between two comparisons of the members' keys; 0: none but after an alarm or a compaction's difference
	// CompactKeep is how old a revision must be to be forgotten; 0: none is, or
	// etcd's own flags say which.
	CompactKeep time.Duration `json:"compact_keep,omitempty"`
	DefragBelow float64       `json:"defrag_below,omitempty"` // the part of a database that is in use; 0: it is left as it is
}
