package page

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// ranges is what the leader's agent last said can be restored.
type ranges struct {
	Range    *cluster.Range `json:"range,omitempty"`   // the newest, unless that is a snapshot without a log
	Current  bool           `json:"current,omitempty"` // it reaches the end of the stored log
	Others   []string       `json:"others,omitempty"`  // newest first
	Gaps     []string       `json:"gaps,omitempty"`
	Reported time.Time      `json:"reported,omitzero"`
	Outdated bool           `json:"outdated,omitempty"`
}

// rangesNow falls back on the last ranges while there is no quorum: nothing is pruned then, and
// they are needed most. The caller holds mu.
func (p *Page) rangesNow(s control.Status) ranges {
	if s.Restorable != nil || s.State != control.NoQuorum || p.ranged == nil {
		return rangesOf(s)
	}
	r := rangesOf(*p.ranged)
	r.Outdated, r.Current = true, false
	return r
}

func rangesOf(s control.Status) ranges {
	r := ranges{Current: !s.LogSince.IsZero()}
	for _, g := range slices.Backward(s.Gaps) {
		r.Gaps = append(r.Gaps, g.String())
	}
	if s.Restorable == nil {
		return r
	}
	r.Reported = s.At
	for i, one := range slices.Backward(s.Restorable.Ranges) {
		if i == len(s.Restorable.Ranges)-1 && !one.NeedsHistory && (r.Current || !one.IsPoint()) {
			r.Range = new(one.Rounded())
		} else {
			r.Others = append(r.Others, one.String())
		}
	}
	return r
}
