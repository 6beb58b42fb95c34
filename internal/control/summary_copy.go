package control

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// Stores are the two stores of a cluster with --backup-copy, in their current roles.
type Stores struct {
	Store string `json:"store"`
	Copy  string `json:"copy"`
	// Takeovers counts how often the roles have changed.
	Takeovers uint64 `json:"takeovers"`
	// CopyLag is the age of the oldest thing that the copy lacks. It is nil without a leader's agent.
	CopyLag *time.Duration `json:"copy_lag,omitempty"`
	// NotFollowing are the nodes that respond and have not followed the last takeover.
	NotFollowing []string `json:"not_following,omitempty"`

	unattended bool // the leader's agent knows of no copy
}

// noteStores adds what the reports say about a second store.
func (s *Status) noteStores(reports []cluster.Report, leader cluster.Report) {
	newest := leader.Copy
	for _, r := range reports {
		if r.Copy != nil && (newest == nil || r.Copy.Takeovers > newest.Takeovers) {
			newest = r.Copy
		}
	}
	if newest == nil {
		return
	}
	s.Stores = &Stores{Store: newest.Store, Copy: newest.Copy, Takeovers: newest.Takeovers, unattended: leader.Copy == nil}
	for _, r := range reports {
		if r.Copy != nil && r.Copy.Takeovers < newest.Takeovers {
			s.Stores.NotFollowing = append(s.Stores.NotFollowing, r.Name)
		}
	}
	late := fmt.Sprintf("the leader's agent, %s, has no --backup-copy, or runs an earlier release", leader.Name)
	switch {
	case leader.Copy == newest:
		late = newest.Late
		if newest.Lag.Failing == "" || newest.Lag.Behind > 0 {
			s.Stores.CopyLag = &newest.Lag.Behind
		}
	case leader.Copy != nil, leader.Name == "":
		late = ""
	}
	if behind := s.Stores.NotFollowing; len(behind) > 0 {
		s.CopyBehind = fmt.Sprintf("the agents disagree about which store is the copy: %s cannot read the takeover in %s yet", strings.Join(behind, ", "), newest.Store)
	} else if late != "" {
		s.CopyBehind = s.note(seen(CodeCopyBehind, "the second store is not current: "+late, late))
	}
	if s.Store == "" {
		s.Store = s.note(storeBehind(reports))
	}
	if leader.Name == "" && newest.Holds > 0 {
		reason := fmt.Sprintf("the store does not answer or is empty, and the second store holds epoch %d; if the quorum and the store are lost, run `quorate recover --from-copy`", newest.Holds)
		s.Store = s.note(seen(CodeStoreFailing, reason).saying(onlyCopyLeft))
	}
}

// storeLate is how long the shipper must fail to write to the store before status says so.
const storeLate = 10 * time.Second

// storeBehind says that the log only reaches the copy.
func storeBehind(reports []cluster.Report) sighting {
	for _, r := range reports {
		if l := r.Log; l != nil && l.Store.Failing != "" && l.Store.Behind >= storeLate {
			return storeFault(r, l.Store.Failing, "the Raft log cannot be written to the store, so it goes to the second store").saying(logGoesToCopy)
		}
	}
	return sighting{}
}
