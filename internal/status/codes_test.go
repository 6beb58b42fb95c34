package status

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/testutil/released"
)

// TestReleasedCodes: the status codes are distinct, and none disappears.
func TestReleasedCodes(t *testing.T) {
	var codes []string
	for _, code := range Codes() {
		if slices.Contains(codes, string(code)) {
			t.Errorf("%s has two entries", code)
		}
		codes = append(codes, string(code))
	}
	released.Check(t, "status-codes", codes)
}

// TestOnlyChecksEveryFinding: a deployment must not go on past a fault that a renewal or a job hides.
func TestOnlyChecksEveryFinding(t *testing.T) {
	for _, row := range []struct {
		codes                 []Code
		onlyRenewal, onlyJobs bool
	}{
		{nil, false, true},
		{[]Code{CodeJobFailing}, false, true},
		{[]Code{CodeCertificateRenewal, CodeJobFailing}, true, false},
		{[]Code{CodeCertificateRenewal, "flags_refused"}, false, false},
		{[]Code{CodeJobFailing, CodeTLSRejected}, false, false},
	} {
		s := Status{State: Healthy}
		for _, code := range row.codes {
			s.Degrade(code)
		}
		if s.NeedsOnlyRenewal() != row.onlyRenewal || s.HealthyButForJobs() != row.onlyJobs {
			t.Errorf("%v: only renewal %t, only jobs %t", row.codes, s.NeedsOnlyRenewal(), s.HealthyButForJobs())
		}
	}
}
