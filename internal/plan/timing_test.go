package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// TestTiming checks the inequalities of timing.go.
func TestTiming(t *testing.T) {
	const reportAge = ExchangeLimit + ReportFresh
	none, standard := Settings{}, Settings{FoundingWait: 30 * time.Second}
	for claim, holds := range map[string]bool{
		"a member finds a claim and reads in time":               ClaimPoll+ReadLimit <= ReactWithin,
		"the shortest claim outlasts a member's answer":          ReactWithin < ClaimSilence,
		"no setting makes a claim shorter than that":             none.ClaimWait() >= ClaimSilence,
		"by default a veto may take 6 s for each request":        ReactWithin+RequestsToVeto*6*time.Second < standard.ClaimWait(),
		"another shipper takes over before the log stops":        ReportFresh+cluster.ShipEvery < logStopped,
		"the store stops an old epoch in time":                   ClaimPoll+StopGrace < ReactWithin,
		"so does another agent":                                  ExchangeLimit+RefuteWithin+StopGrace < ReactWithin,
		"the slow poll is only for earlier releases":             ClaimPoll < CharterPoll,
		"a restart is known to all before it is acted on":        reportAge+ActFresh <= turnAfter && reportAge+turnAge < turnAfter,
		"a store that answers gets longer than one that is down": ledgerPatience < listingPatience,
		"a starting member hears the other agents":               ExchangeLimit < ledgerPatience,
		"an old report makes no node a stranger":                 reportAge < unlistedFor,
	} {
		if !holds {
			t.Errorf("no longer true: %s", claim)
		}
	}
}
