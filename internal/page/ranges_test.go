package page

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

func TestRangesOutlastTheQuorum(t *testing.T) {
	at := storefixture.Moment
	newest := cluster.Range{Epoch: 2, From: at(10).Add(time.Millisecond), To: at(20).Add(time.Millisecond)}
	s := control.Status{State: control.Healthy, At: at(21), LogSince: newest.From, Gaps: []cluster.LogGap{{Epoch: 1}},
		Restorable: &cluster.Restorable{Ranges: []cluster.Range{{Epoch: 1, From: at(1), To: at(5)}, newest}}}
	p := New(func() Facts { return Facts{Status: s} }, func(context.Context, Archive) (Archive, error) { return Archive{}, nil })
	if r := p.state().Store.ranges; !r.Range.From.Equal(at(11)) || !r.Range.To.Equal(at(20)) || len(r.Others) != 1 || len(r.Gaps) != 1 || r.Outdated {
		t.Errorf("with a leader: %+v, %v", r, r.Range)
	}
	s = control.Status{State: control.Degraded}
	if r := p.state().Store.ranges; r.Range != nil {
		t.Errorf("a leader may be pruning, and the page shows %v", r.Range)
	}
	s.State = control.NoQuorum
	if r := p.state().Store.ranges; r.Range == nil || !r.Outdated || !r.Reported.Equal(at(21)) {
		t.Errorf("without a quorum: %+v", r)
	}
}
