package plan

import (
	"encoding/json"
	"testing"
)

// outlivesJSON: an observation that has been in a journal is answered as it was before, with
// the same steps to the last letter.
func outlivesJSON(t *testing.T, o Observation, ask func(Observation) string) {
	t.Helper()
	checkSteps(t, o)
	checkStopIsListed(t, o)
	checkOfferIsReported(t, o)
	text, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	var again Observation
	if err := json.Unmarshal(text, &again); err != nil {
		t.Fatal(err)
	}
	for _, ask := range []func(Observation) string{ask, askDecide, askSteps} {
		if got, want := ask(again), ask(o); got != want {
			t.Errorf("out of JSON\n got %s\nwant %s", got, want)
		}
	}
}

// TestObservationOutlivesJSON: a thin sample of the enumeration; each row of the
// specification is asked in checkAs.
func TestObservationOutlivesJSON(t *testing.T) {
	for i, o := range sampled() {
		if i%50 == 0 {
			outlivesJSON(t, o, askClaim)
		}
	}
	outlivesJSON(t, Observation{}, askClaim)
}
