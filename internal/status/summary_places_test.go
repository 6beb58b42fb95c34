package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// A voter is written as region/zone. After it, ! means down and ? means healthy with an unresponsive agent.
func TestWithPlaces(t *testing.T) {
	for voters, want := range map[string]string{
		"/ / /":                 "<nil> <nil>",
		"/a /b /c":              "&{true []} <nil>",
		"/a /a /b":              "&{false [a]} <nil>",
		"/a /b /":               "<nil> <nil>",
		"/a /b /!":              "&{false [a b]} <nil>",
		"/a /b /c?":             "&{true []} <nil>",
		"/a /b! /c!":            "<nil> <nil>",
		"1/ 2/ 3/":              "<nil> &{true []}",
		"1/a 2/a 3/a":           "&{true []} &{true []}",
		"1/a /a 3/b":            "&{false [a]} <nil>",
		"1/a 1/b 1/c":           "&{true []} &{false [1]}",
		"1/a 1/b 1/c 2/d 2/e":   "&{true []} &{false [1]}",
		"1/a 1/b 2/c 2/d 3/e":   "&{true []} &{true []}",
		"1/a 1/b 2/c 2/d 3/e!":  "&{true []} &{false [1 2]}",
		"1/a 1/b! 2/c 2/d 3/e!": "&{false [a c d]} &{false [1 2]}",
	} {
		s := Status{Nodes: []Node{{Name: "l", Role: "learner", Health: "healthy"}}}
		var peers []cluster.Peer
		for i, v := range strings.Fields(voters) {
			n := Node{Name: fmt.Sprint(i), Role: "voter", Health: "healthy", Vouched: strings.HasSuffix(v, "?")}
			if strings.ContainsAny(v, "!?") {
				n.Health = unheard
			}
			region, zone, _ := strings.Cut(strings.TrimRight(v, "!?"), "/")
			s.Voters, s.Nodes, peers = s.Voters+1, append(s.Nodes, n), append(peers, cluster.Peer{Name: n.Name, Region: region, Zone: zone})
		}
		if s = s.WithPlaces(peers); fmt.Sprint(s.Zones, s.Regions) != want {
			t.Errorf("%s: got %v %v, want %s", voters, s.Zones, s.Regions, want)
		}
	}
}
