//go:build integration

package plan

import (
	"fmt"
	"slices"
	"testing"
)

// mutantCheck is a part of the tests. It returns true or panics if that part fails.
type mutantCheck func() bool

// mutantChecks returns the specification, and then a sample of the enumeration.
func mutantChecks() (all []mutantCheck) {
	for _, t := range specification() {
		all = append(all, wrong(t.rows, t.ask))
	}
	all = append(all, wrong(backlogRows(), askBacklog), wrong(inheritedRows(), askInherited), wrong(stillValidRows(), askStillValid),
		wrong(afterStartRows(), askAfterStart), wrong(lateFounderRows(), askLateFounder), wrong(outdatedRows(), askOutdated),
		wrong(printRows(), askPrint), wrong(printStartRows(), askPrintStart), wrong(provesRows(), askProves), wrong(retainLogRows(), askRetainLog),
		wrong(historyLogRows(), askHistoryLog), wrong(unprunedRows(), askUnpruned), wrong(looksRows(), askLooks), wrong(gapRows(), askGap),
		wrong(expireRows(), askExpire), wrong(dispensableRows(), askDispensable), wrong(delayedWindowRows(), askDelayedWindow), wrong(upkeepRows(), askUpkeep), wrong(giveWayRows(), askGiveWay),
		wrong(sizeToKeepRows(), askSizeToKeep), wrong(diskWatchRows(), askDiskWatch), wrong(windowStepsRows(), askWindowSteps),
		func() bool { return len(wrongFenceReads()) > 0 }, func() bool { return len(wrongEdges()) > 0 })
	for _, check := range []func(failer){checkRefusals, checkPackable, checkWindowOfAFewHoursHasSteps, checkWindowBoundsAReplay,
		checkUnreadManifestKeepsItsLog, checkWindowStaysSmall, checkThinningLeavesAPlaceToCut, checkSnapshotSpacing, checkWindowAndWrongClocks, checkWindowProperties} {
		all = append(all, func() bool { check(panicker{}); return false })
	}
	for sample := range slices.Chunk(sampled(), 100) {
		all = append(all, func() bool {
			return slices.ContainsFunc(sample, func(o Observation) bool { return violated(o, Decide(o)) != "" })
		})
	}
	return all
}

// wrong returns the check of a table.
func wrong[S any](rows map[string]rowOf[S], ask func(S) string) mutantCheck {
	return func() bool {
		for _, r := range rows {
			if ask(r.see) != r.want {
				return true
			}
		}
		return false
	}
}

// panicker ends a check at its first failure.
type panicker struct{}

func (panicker) Errorf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (panicker) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func notices(check mutantCheck) (noticed bool) {
	defer func() { noticed = noticed || recover() != nil }()
	return check()
}

// guardOutcome is a guard's number, and a value that it had.
type guardOutcome struct {
	k     int
	value bool
}

// outcomesSeen collects the outcomes while it is not nil.
var outcomesSeen map[guardOutcome]bool

// checksByOutcome runs each check without a mutant, and lists those in which each outcome occurs.
// Forcing a guard can change only a check in which it had the other value.
func checksByOutcome(t *testing.T, all []mutantCheck) map[guardOutcome][]mutantCheck {
	reaching := map[guardOutcome][]mutantCheck{}
	for _, check := range all {
		if outcomesSeen = map[guardOutcome]bool{}; check() {
			t.Fatal("the tests fail without any mutant")
		}
		for outcome := range outcomesSeen {
			reaching[outcome] = append(reaching[outcome], check)
		}
	}
	outcomesSeen = nil
	return reaching
}
