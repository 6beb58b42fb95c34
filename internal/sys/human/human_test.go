package human

import (
	"strings"
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "-5s": -5 * time.Second, "7d": 168 * time.Hour, "1.5d": 36 * time.Hour, "2w": 336 * time.Hour,
		"1d12h": 36 * time.Hour, "1h 30m": 90 * time.Minute, " 10 minutes ": 10 * time.Minute,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "300", "d", "1M", "1 month", "1d5", "1,5h", "99999999w", "1d -1h"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestMoment(t *testing.T) {
	noon := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	berlin := noon.Add(10 * time.Minute).In(time.FixedZone("CET", 3600))
	for _, text := range []string{
		"10m ago", "2026-01-31 13:00", "10 minutes ago", "2026-01-31T12:00:00Z", "2026-01-31t12:00:00z", "2026-01-31 12:00:00Z", "2026-01-31 12:00 UTC",
		"2026-01-31 13:00:00 +0100", "2026-01-31 13:00:00+01", "2026-01-31 13:00:00.000 +0100 CET", "2026/01/31 07:00 -05:00", "31.01.2026 13:00 CET",
		"Sat Jan 31 13:00:00 CET 2026", "Sat, 31 Jan 2026 12:00:00 GMT", "January 31, 2026 12:00 pm UTC", "20260131T120000Z", "@1769860800",
	} {
		if got, err := Moment(text, berlin); err != nil || !got.Equal(noon) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	if got, err := Moment("2026-01-31 12:00", noon); err != nil || !got.Equal(noon) {
		t.Errorf("no zone, on a machine in UTC: %v, %v", got, err)
	}
	for text, want := range map[string]string{
		"01/02/2026 12:00Z":      "the day or the month could come first",
		"2026-01-31 12:00 IST":   "the zone IST is not this machine's",
		"2026-01-31 12:00 GMT+1": "ambiguous",
		"2026-02-30T12:00:00Z":   "expected a time",
		"2026-01-31-12":          "expected a time",
		"last week":              "expected a time",
		"10 ago":                 "with a unit",
		"-5m ago":                "in the future",
	} {
		if got, err := Moment(text, berlin); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
}
