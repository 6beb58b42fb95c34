package cluster

import "time"

// History numbers the Raft logs of one epoch from 0. An epoch gets another history when its
// members' disks are reverted to an older copy, because they then reuse indexes and terms
// for different entries. A restore uses snapshots and log of one history only.
type History int

// FirstSalvaged is the number of an epoch's first salvaged history. Such a history holds lost writes
// that an agent has uploaded from quarantined data. No cluster has ever continued it.
const FirstSalvaged History = 1001

// SalvagePrefix is where salvaged histories are stored. Listings of the backups and of the log do not
// cover it, so no release restores or prunes one by itself.
const SalvagePrefix = "abandoned/"

// Salvaged reports whether the history was uploaded from quarantined data.
func (h History) Salvaged() bool { return h >= FirstSalvaged }

// Prefix begins the keys of the history's snapshots and segments.
func (h History) Prefix() string {
	if h.Salvaged() {
		return SalvagePrefix
	}
	return ""
}

// chainsPerHistory divides the chain numbers among the histories. A segment's key therefore
// tells its history, and a later history sorts after an earlier one.
const chainsPerHistory = 1_000_000

// FirstChain returns the number of the history's first chain of log segments.
func (h History) FirstChain() int { return int(h)*chainsPerHistory + 1 }

// HistoryOf returns the history that a chain number belongs to.
func HistoryOf(chain int) History { return History(chain / chainsPerHistory) }

// History returns the history of the log that ends here.
func (e LogEnd) History() History { return HistoryOf(e.Chain) }

// Fingerprint identifies a range of Raft entries by content. The zero value is no fingerprint.
type Fingerprint struct {
	First  uint64 `json:"first_index"`
	Last   uint64 `json:"last_index"`
	Digest string `json:"digest"`
}

// Fork records the start of a history other than 0.
type Fork struct {
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
	// Entries are in this history and in no earlier one.
	Entries Fingerprint `json:"entries,omitzero"`
	// Shared is the last index of a salvaged history that the cluster is known to have kept.
	Shared uint64 `json:"shared_index,omitempty"`
	// Reaches is the index up to which its log goes at least, once the upload has ended.
	Reaches uint64 `json:"reaches_index,omitempty"`
}
