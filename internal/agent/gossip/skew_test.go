package gossip

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

func TestSkew(t *testing.T) {
	asked := time.Now()
	for name, row := range map[string]struct {
		ahead, sentAfter, took, previous, want time.Duration
	}{
		"the same clock":              {},
		"a slow request":              {sentAfter: 5 * time.Second, took: 5 * time.Second},
		"a slow answer":               {took: 5 * time.Second},
		"a little":                    {ahead: 900 * time.Millisecond},
		"ahead":                       {ahead: 2 * time.Hour, took: time.Millisecond, want: 2 * time.Hour},
		"behind":                      {ahead: -time.Minute, took: time.Millisecond, want: -time.Minute},
		"nearly as before":            {ahead: 61 * time.Second, previous: time.Minute, want: time.Minute},
		"just below what is reported": {ahead: 900 * time.Millisecond, previous: time.Second, want: time.Second},
		"corrected":                   {previous: time.Second},
	} {
		r := cluster.Report{At: asked.Add(row.sentAfter + row.ahead - time.Minute).Round(0), Age: time.Minute}
		if got := steady(row.previous, skewOf(r, asked, asked.Add(row.took))); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}

func TestLeaderNamesSkewedClocks(t *testing.T) {
	gs, now := listener(t, node.Config{}), time.Now()
	gs.heard = map[string]*contact{
		"b": {report: cluster.Report{Name: "b"}, at: now, skew: 2 * time.Hour},
		"c": {report: cluster.Report{Name: "c"}, at: now, skew: -3 * time.Second},
		"d": {report: cluster.Report{Name: "d"}, at: now},
		"e": {report: cluster.Report{Name: "e"}, at: now.Add(-time.Minute), skew: time.Hour},
	}
	if err := gs.skewed(now); err != nil {
		t.Errorf("a follower says: %v", err)
	}
	gs.Publish(&node.Snapshot{Report: cluster.Report{Keeper: true}})
	const want = "the clock of b is 2h0m0s ahead of this node's, and the clock of c is 3s behind this node's;"
	if err := gs.skewed(now); err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("the leader says: %v", err)
	}
}
