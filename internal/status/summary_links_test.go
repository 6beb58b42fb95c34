package status

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestToleranceFollowsLinks(t *testing.T) {
	measures := func(name string, l cluster.Link) func(map[string]*cluster.Report) {
		return at(name, func(r *cluster.Report) { r.Care.Links = []cluster.Link{l} })
	}
	cutFromC := measures("b", cluster.Link{Member: 3, Failed: cluster.LinkDownAfter})
	for name, row := range map[string]struct {
		ofC  cluster.Link
		want int
	}{
		"the followers are cut":  {cluster.Link{Member: 2, Failed: cluster.LinkDownAfter}, 0},
		"in one direction":       {cluster.Link{Member: 2, Probes: 100}, 0},
		"one has just come back": {cluster.Link{Member: 2, Probes: 4, New: true}, 1},
	} {
		reports, members := abc(cutFromC, measures("c", row.ofC))
		if got := Summarize("c", 3, reports, members, moment).Tolerance; got != row.want {
			t.Errorf("%s: can lose %d, want %d", name, got, row.want)
		}
	}
}
