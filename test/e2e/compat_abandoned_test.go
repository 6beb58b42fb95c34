package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// abandonedAt names the history of the fixture "abandoned". Its states are the last one that
// reached the store, the lost one, and one of epoch 2.
const abandonedAt = "history=1/1001"

// readsAbandonedHistory verifies the history's signatures, and lists its writes.
func (f fixture) readsAbandonedHistory() {
	verified := regexp.MustCompile(fmt.Sprintf(`good  abandoned/.* revision %d or more, .* encrypted and signed`, f.states[1].Revision))
	if out := f.does(f.onStore("backup", "verify", "--all")...); !verified.MatchString(out) {
		f.t.Errorf("want %s in\n%s", verified, out)
	}
	if out := f.does(f.onStore("data", "log", "--prefix", "lost/", "--to", abandonedAt)...); strings.Count(out, " lost/00") != lostPuts {
		f.t.Errorf("want %d lost writes in\n%s", lostPuts, out)
	}
}

// putsBackAbandonedWrites: the loss still names its history, which is not uploaded again.
func (f fixture) putsBackAbandonedWrites() {
	a := f.resumes(fixtureHosts["abandoned"], 2)
	s := a.shows("writes_lost")
	f.wantStoredLosses(s.Losses, 1)
	if len(s.Losses) != 1 || s.Losses[0].Salvage.At != abandonedAt || !s.Losses[0].Salvage.Logged {
		f.t.Fatalf("the losses are %+v, want one with its log in %s", s.Losses, abandonedAt)
	}
	f.does("rewind", a.agentFlag(), "--prefix", "lost/", "--at", abandonedAt, "--yes")
	f.wantMany(f.client("a"), "lost/", lostPuts)
	if records, err := filepath.Glob(f.object("abandoned/histories/*/*")); len(records) != 1 {
		f.t.Errorf("the abandoned histories are %q, want one: %v", records, err)
	}
}
