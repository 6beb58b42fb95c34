package cluster

import (
	"maps"
	"slices"
	"time"
)

// Care is what a node tells of how its etcd fares, beyond being healthy.
type Care struct {
	Hashes *HashCheck `json:"hashes,omitempty"` // the newest comparison of the members' keys that it knows
	// Torn is why nothing may be changed: the keeper's word that the members' keys
	// differ, and that no majority says which are right.
	Torn string `json:"torn,omitempty"`

	Paused  bool          `json:"paused,omitempty"`  // its etcd is stopped by a signal, and has not ended
	Hung    bool          `json:"hung,omitempty"`    // its etcd runs, and does not answer its own agent
	Loading bool          `json:"loading,omitempty"` // its etcd has not finished starting, as while it loads its database
	Slow    bool          `json:"slow,omitempty"`    // its fsyncs take a second, whatever the others' take
	Fsync   time.Duration `json:"fsync,omitempty"`   // how long its disk last took to make a few bytes durable
	Room    int64         `json:"room,omitempty"`    // bytes that its data's disk has free, at least 1; 0: not known
	Hears   []string      `json:"hears,omitempty"`   // the names of the agents that it has heard within seconds
	Fsyncs  Timing        `json:"fsyncs,omitzero"`   // its test fsyncs of the last ten seconds
	Links   []Link        `json:"links,omitempty"`   // to each member, by member ID
	// Stuck says that its etcd serves reads, while a write has waited for seconds and nothing commits.
	Stuck bool `json:"stuck,omitempty"`
	// Ails are the keeper's words on the voters that fare badly.
	Ails []Ailment `json:"ails,omitempty"`
	// Unburdened is when a leader last lost leadership to a better voter, as far as
	// this node knows.
	Unburdened time.Time `json:"unburdened,omitzero"`
	// Relief is what came of the last transfer to a faster voter that this node knows of.
	Relief Relief `json:"relief,omitzero"`
	// Placed is the last attempt to place the leader that this node knows of.
	Placed      Placement `json:"placed,omitzero"`
	LeaderZones []string  `json:"leader_zones,omitempty"` // this node's --leader-zones

	// Store is the keeper's: why the store does not answer, asked more than once, and
	// StoreSince since when, by its clock. Empty: it does, or is not asked.
	Store      string    `json:"store,omitempty"`
	StoreSince time.Time `json:"store_since,omitzero"`
	// Ledger is any node's.
	Ledger LedgerAccess `json:"ledger,omitzero"`

	Catching CatchUp `json:"catching,omitzero"`
	// AtCompaction is the hash that its etcd has made of its keys at its newest compaction.
	AtCompaction CompactHash `json:"at_compaction,omitzero"`
}

// LedgerAccess says whether one node can use the ledger. The zero value says nothing.
type LedgerAccess struct {
	FailsFor  time.Duration `json:"fails_for,omitempty"`  // its reads or its writes
	TestedAgo time.Duration `json:"tested_ago,omitempty"` // since a test write passed; 0 while it fails
}

// Relief is a completed transfer of leadership to a faster voter.
type Relief struct {
	At    time.Time `json:"at"` // if it was futile: when a leader was last found slow in spite of it
	From  MemberID  `json:"from,omitempty"`
	Again bool      `json:"again,omitempty"` // the transfer before it was from the same member
	// Futile says that leadership keeps returning to From, or without From that whoever leads is slow.
	Futile bool `json:"futile,omitempty"`
}

// Placement is an attempt to transfer leadership to a preferred zone or region.
type Placement struct {
	At     time.Time `json:"at"`
	InARow int       `json:"in_a_row"` // attempts without a long pause between them, including this one
}

// Ailment is what is the matter with a member that is not lost.
type Ailment struct {
	Member MemberID `json:"member"`
	Kind   string   `json:"kind"` // one of few words: a metric's label
	Why    string   `json:"why"`
}

// CatchUp is how far a newcomer's etcd is with the database that the leader
// sends it, as the files on its disk tell.
type CatchUp struct {
	Bytes int64 `json:"bytes,omitempty"` // received, of the whole database
	Whole bool  `json:"whole,omitempty"` // it has arrived, and is being loaded
}

// Alarm is one that etcd has raised, for all members to know.
type Alarm struct {
	Member MemberID  `json:"member"` // 0: of no one in particular
	Kind   AlarmKind `json:"kind"`
}

// AlarmKind is what etcd is alarmed about.
type AlarmKind string

// The alarms. Under NoSpace etcd takes no writes, under Corrupt neither reads nor writes.
const (
	NoSpace AlarmKind = "NOSPACE"
	Corrupt AlarmKind = "CORRUPT"
)

// CompactHash is what a member's etcd hashes its keys to as it compacts them: where two
// members' of one compaction differ, so do their keys.
type CompactHash struct {
	Member   MemberID `json:"member"`
	Revision int64    `json:"revision"` // of this compaction
	Since    int64    `json:"since"`    // of the one before it
	Hash     uint32   `json:"hash"`
}

// HashCheck is one comparison of the voters' keys, by etcd's own hash of them.
type HashCheck struct {
	At time.Time `json:"at"` // the comparing keeper's clock
	By string    `json:"by"`
	// Rounds are in the order in which they were made; there is a second one, at a
	// later moment, only after a first that has found a difference.
	Rounds []HashRound `json:"rounds"`
	Alarms []Alarm     `json:"alarms,omitempty"` // that stood when it began
	// Away are the voters that were unhealthy when it began.
	Away []MemberID `json:"away,omitempty"`
}

// HashRound is the hash of every voter that has answered, of all keys up to one
// revision, less what one compaction has left out: equal unless data is damaged.
type HashRound struct {
	Revision int64               `json:"revision"`
	Compact  int64               `json:"compact"`
	Hashes   map[MemberID]uint32 `json:"hashes"`
}

// Last is the newest round; the zero round when there is none.
func (c HashCheck) Last() HashRound {
	if len(c.Rounds) == 0 {
		return HashRound{}
	}
	return c.Rounds[len(c.Rounds)-1]
}

// Agree says that the voters that answered have the same keys.
func (r HashRound) Agree() bool {
	return len(slices.Compact(slices.Collect(maps.Values(r.Hashes)))) <= 1
}

// Most is the hash that at least n voters share, if there is one.
func (r HashRound) Most(n int) (uint32, bool) {
	count := map[uint32]int{}
	for _, h := range r.Hashes {
		count[h]++
	}
	for _, h := range slices.Sorted(maps.Keys(count)) {
		if count[h] >= n {
			return h, true
		}
	}
	return 0, false
}
