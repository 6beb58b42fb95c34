package plan

import (
	"regexp"
	"strings"
	"testing"
)

var plainRecovery = regexp.MustCompile("`quorate recover --lost ([^ `]+)`")

// checkOfferIsReported: status gets the same members that a decision names to people, and none otherwise.
func checkOfferIsReported(t *testing.T, o Observation) {
	t.Helper()
	d, named := Decide(o), ""
	if m := plainRecovery.FindStringSubmatch(d.Line()); m != nil {
		named = m[1]
	}
	if got := strings.Join(Report(o, d).GiveUp, ","); got != named {
		t.Errorf("the report gives up %q: %s", got, d)
	}
}
