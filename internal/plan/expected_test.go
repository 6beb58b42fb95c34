package plan

import (
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func askExpected(o Observation) string {
	switch seed := ExpectedRestore(o).Seed; seed.Kind {
	case cluster.SeedBackup:
		return "backup " + seed.Backup
	case cluster.SeedSurvivor:
		return "own log"
	default:
		return string(seed.Kind)
	}
}

// In each row the wait has only just begun, so Decide starts no epoch.
func TestExpectedRestore(t *testing.T) {
	gone := and(state("b", cluster.Terminated), state("c", cluster.Terminated))
	early := and(justStarted, openFor(0))
	veto := isVetoed(vetoBy("b", true))
	const none = ""
	rows := map[string]row{
		"every disk is lost":         {fresh(early), "backup k1"},
		"the search has not ended":   {fresh(early, unknownBackup), none},
		"a spare":                    {fresh(early, as("g"), peers("d", "e", "f", "g"), empty("d")), none},
		"vetoed":                     {fresh(early, veto), none},
		"paused":                     {fresh(early, paused), none},
		"a survivor":                 {leftover(early, gone), "own log"},
		"before the search":          {leftover(early, gone, unknownBackup), "own log"},
		"the store holds more":       {leftover(early, gone, reaching("longer", 99, 9999)), "backup longer"},
		"a vetoed survivor":          {leftover(early, gone, veto), none},
		"the others may return":      {leftover(early), none},
		"the survivor has a quorum":  {leftover(early, gone, following), none},
		"an empty node beside it":    {fresh(early, peers("a", "d", "e", "f"), holds("a", 1, 5, 100)), none},
		"the survivor's disk is bad": {leftover(early, gone, badPage("a")), none},
	}
	checkAs(t, rows, askExpected)
	for name, r := range rows {
		if got := ExpectsBackup(r.see); got != (name == "the search has not ended") {
			t.Errorf("%s: ExpectsBackup is %v", name, got)
		}
	}
	if got := askExpected(leftover(gone)); got != none || !hasStep[WriteCharter](Decide(leftover(gone))) {
		t.Errorf("after the wait it expects %q", got)
	}
	for name, r := range rows {
		if d := Decide(r.see); hasStep[WriteCharter](d) {
			t.Errorf("%s: the forecast is not ahead of the decision: %s", name, d)
		}
	}
}

func TestVetoedEndsWithTheEpoch(t *testing.T) {
	veto := isVetoed(vetoBy("b", true))
	if Vetoed(leftover()) || !Vetoed(leftover(veto)) || Vetoed(leftover(veto, charter(2, "a"))) {
		t.Error("only a veto of the current epoch counts")
	}
}
