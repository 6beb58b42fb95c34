package doctor

import (
	"fmt"
	"testing"
)

func TestSize(t *testing.T) {
	for facts, want := range map[Size]string{
		{Wanted: 3}:                           "",
		{Voters: 5}:                           "",
		{Voters: 3, Wanted: 3}:                "go: 3 wanted, and the cluster has 3: ",
		{Voters: 5, Wanted: 5, Adopted: true}: "go: 5 as adopted, and the cluster has 5: ",
		{Voters: 5, Wanted: 3}:                "warn: 3 wanted, and the cluster has 5: the leader's agent will remove 2 of the voters; to keep them, set --size 5",
	} {
		got := ""
		for _, c := range size(facts) {
			got += fmt.Sprint(c.Verdict, ": ", c.Measured, ": ", c.Say)
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", facts, got, want)
		}
	}
}
