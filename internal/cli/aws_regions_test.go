package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/deploy/stack/deploy"
)

func TestCheckTurns(t *testing.T) {
	for _, c := range []struct {
		stacks string // one letter for each region: new, changes, same, error
		inTurn bool
		want   string
	}{
		{"nnn", false, ""},
		{"nn", true, ""},
		{"nnn", true, "are no quorum"},
		{"ccc", false, ""},
		{"cn", false, "in-turn: required to add r1"},
		{"cn", true, ""},
		{"ccn", false, "in-turn: required to add r2"},
		{"ccn", true, ""},
		{"ssn", false, ""},
		{"cnn", true, "add one region at a time"},
		{"ccnnn", true, "add one region at a time"},
		{"cce", true, "nothing was changed"},
		{"ce", false, ""},
		{"enn", false, ""}, // an interrupted creation: the first stack is waiting for the others
	} {
		cmd := awsDeployCmd{InTurn: c.inTurn}
		cmd.Size = 5
		var prepared []deploy.Prepared
		for i, kind := range c.stacks {
			cmd.Regions = append(cmd.Regions, fmt.Sprint("r", i))
			p := deploy.Prepared{Changes: &deploy.ChangeSet{Creates: kind == 'n'}, Waits: kind != 's'} // one that waits begins
			if p.Region = (&deploy.Region{Name: cmd.Regions[i]}); kind == 'e' {
				p.Changes, p.Err = nil, errors.New("in progress")
			}
			prepared = append(prepared, p)
		}
		if err := cmd.checkTurns(prepared); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, in turn %t: %v; want %q", c.stacks, c.inTurn, err, c.want)
		}
	}
}
