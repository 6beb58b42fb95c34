package hosts

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Survey is what a host finds of the cluster with the settings that it is to get. A binary of 0.5.0 makes none.
type Survey struct {
	// Holds says that its disk has the cluster's data, and that the store knows no later epoch.
	Holds    bool   `json:"holds"`
	Identity string `json:"identity"` // of that data; empty: it does not tell
	Quorum   bool   `json:"quorum"`   // an etcd of the hosts has one
	Site     string `json:"site"`     // see cluster.View
	// Unprotected is why the settings may not start a new cluster.
	Unprotected string `json:"unprotected"`
	// Store is nil if the host could not read it. It is empty without a store.
	Store *Stored `json:"store"`
}

// Stored is what the store holds under the cluster's name.
type Stored struct {
	URL    string   `json:"url"`    // without secrets
	Others []string `json:"others"` // the store's clusters, if this one has no ledger

	// These are from the ledger, and zero without one.
	Identity string           `json:"identity"`
	Epoch    cluster.Epoch    `json:"epoch"`
	Served   bool             `json:"served"` // that epoch has had a quorum
	Members  []cluster.Member `json:"members"`
	Site     string           `json:"site"`
	Left     bool             `json:"left"` // its last pause has MoveReason, and was not ended in this store

	HasBackup bool `json:"has_backup"`
	// Unreadable is why the host's keys do not restore the newest backup. OtherKeys says that it was made
	// with other keys, and not just without a signature, or for an identity that is kept offline.
	Unreadable string `json:"unreadable"`
	OtherKeys  bool   `json:"other_keys"`

	// These are set only by a host that has no data, and the last two only if no member runs.
	Running    []string  `json:"running"`    // the members whose agents answer with their data
	AsOf       time.Time `json:"as_of"`      // the last moment that a restore reaches
	Incomplete string    `json:"incomplete"` // why a restore may lack more than the writes after that
}

// holds reports that the host has the cluster's data.
func (l Looked) holds() bool {
	if l.Survey == nil {
		return l.Measured.Data
	}
	return l.Survey.Holds
}

// surveyed returns the first survey that has read the store.
func surveyed(all []Looked) (Survey, bool) {
	for _, l := range all {
		if l.Survey != nil && l.Survey.Store != nil {
			return *l.Survey, true
		}
	}
	return Survey{Store: &Stored{}}, false
}
