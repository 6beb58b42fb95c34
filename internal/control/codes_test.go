package control

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/testutil/released"
)

// TestReleasedCodes: the status codes are distinct, and none disappears.
func TestReleasedCodes(t *testing.T) {
	source, err := os.ReadFile("codes.go")
	if err != nil {
		t.Fatal(err)
	}
	var codes []string
	for _, m := range regexp.MustCompile(`Code = "(\w+)"`).FindAllSubmatch(source, -1) {
		if slices.Contains(codes, string(m[1])) {
			t.Errorf("%s is listed twice", m[1])
		}
		codes = append(codes, string(m[1]))
	}
	released.Check(t, "status-codes", codes)
}

func TestNeedsOnlyRenewal(t *testing.T) {
	for name, row := range map[string]struct {
		status Status
		want   bool
	}{
		"by its code":             {Status{Code: CodeCertificateRenewal, Reason: "reworded"}, true},
		"from a released agent":   {Status{Reason: "certificates have to be renewed"}, true},
		"another code":            {Status{Code: CodeEtcdAlarm, Reason: "certificates have to be renewed"}, false},
		"another released reason": {Status{Reason: "2 of 3 voters are healthy"}, false},
	} {
		if got := row.status.NeedsOnlyRenewal(); got != row.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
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
		{[]Code{CodeCertificateRenewal, CodeFlagsRefused}, false, false},
		{[]Code{CodeJobFailing, CodeTLSRejected}, false, false},
	} {
		s := Status{State: Healthy}
		for _, code := range row.codes {
			s.Degrade(code, "why")
		}
		if s.NeedsOnlyRenewal() != row.onlyRenewal || s.HealthyButForJobs() != row.onlyJobs {
			t.Errorf("%v: only renewal %t, only jobs %t", row.codes, s.NeedsOnlyRenewal(), s.HealthyButForJobs())
		}
	}
}
