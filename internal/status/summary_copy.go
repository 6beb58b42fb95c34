package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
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
}

// noteStores adds what the reports say about the store and a second one.
func (f *facts) noteStores() {
	f.noteCopy()
	for _, g := range f.store {
		g.code = CodeStoreFailing
		f.Store = f.word(g).Reason
		if g.variant == onlyCopyLeft { // the commands of 0.5.0 look for the flag
			f.Store += "; if the quorum and the store are lost, run `quorate recover --from-copy`"
		}
	}
	if f.late != "" {
		f.CopyBehind = f.word(sighting{code: CodeCopyBehind, details: []string{f.late}}).Reason
	}
}

func (f *facts) noteCopy() {
	s, reports, leader := f.Status, f.reports, f.leader
	newest := leader.Copy
	for _, r := range reports {
		if r.Copy != nil && (newest == nil || r.Copy.Takeovers > newest.Takeovers) {
			newest = r.Copy
		}
	}
	if newest == nil {
		return
	}
	s.Stores = &Stores{Store: newest.Store, Copy: newest.Copy, Takeovers: newest.Takeovers}
	s.Stores.NotFollowing = slice.Pick(reports, func(r cluster.Report) (string, bool) {
		return r.Name, r.Copy != nil && r.Copy.Takeovers < newest.Takeovers
	})
	switch {
	case leader.Copy == newest:
		f.late = newest.Late
		if newest.Lag.Failing == "" || newest.Lag.Behind > 0 {
			s.Stores.CopyLag = &newest.Lag.Behind
		}
	case leader.Copy == nil && f.led:
		f.late = "the leader's agent, " + leader.Name + ", has no --backup-copy"
	}
	if behind := s.Stores.NotFollowing; len(behind) > 0 {
		f.late = fmt.Sprintf("the agents disagree about which store is the copy: %s cannot read the takeover in %s yet", strings.Join(behind, ", "), newest.Store)
	}
	if f.store == nil {
		f.store = storeBehind(reports)
	}
	if !f.led && newest.Holds > 0 {
		f.store = []sighting{{variant: onlyCopyLeft}}
	}
}

// lateCopy leaves out a leader's agent that knows of no copy, which is normal while agents are restarted one at a time.
func (f facts) lateCopy() []sighting {
	if f.leader.Copy == nil {
		return nil
	}
	return because(f.late)
}

// storeLate is how long the shipper must fail to write to the store before status says so.
const storeLate = 10 * time.Second

// storeBehind says that the log only reaches the copy.
func storeBehind(reports []cluster.Report) []sighting {
	for _, r := range reports {
		if l := r.Log; l != nil && l.Store.Failing != "" && l.Store.Behind >= storeLate {
			return storeFault(logGoesToCopy, r, l.Store.Failing, time.Time{})
		}
	}
	return nil
}
