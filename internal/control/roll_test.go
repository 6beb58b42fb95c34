package control

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// TestNothing: an upgrade to what runs already is no roll; a restart always is.
func TestNothing(t *testing.T) {
	hop := []cluster.Version{{Major: 3, Minor: 7}}
	for _, c := range []struct {
		a    RollAnswer
		want bool
	}{
		{RollAnswer{Kind: cluster.RollUpgrade}, true},
		{RollAnswer{Kind: cluster.RollDowngrade}, true},
		{RollAnswer{Kind: cluster.RollRestart}, false},
		{RollAnswer{Kind: cluster.RollUpgrade, Hops: hop}, false},
		{RollAnswer{Kind: cluster.RollUpgrade, Problems: []string{"b is unhealthy"}}, false},
	} {
		if got := c.a.Nothing(); got != c.want {
			t.Errorf("%+v: %v", c.a, got)
		}
	}
}
