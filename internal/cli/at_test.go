package cli

import (
	"strings"
	"testing"
	"time"
)

func TestTimesAndMixupsAreExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	const berlin, understood = "2026-07-01 2pm Europe/Berlin", `Berlin" is 2026-07-01 12:00:00 UTC`
	for line, want := range map[string]string{
		"restore|--at|" + berlin:                             understood,
		"restore|--at=history=1/0@" + berlin:                 understood,
		"data|log|-o|json|--since|" + berlin:                 understood,
		"journal|--since|" + berlin:                          understood,
		"rewind|--agent=127.0.0.1:1|--at|" + berlin:          understood,
		"restore|--to|10m ago":                               `write --at "10m ago" --to DIR`,
		"restore|--to|./10m ago":                             "store: not given",
		"restore|--to|2026-07-01":                            "restoring the newest state into",
		"rewind|--agent=127.0.0.1:1|--at=5|--key=shop/price": "use --prefix",
	} {
		if out, errOut, _ := quorate(strings.Split(line, "|")...); out != "" || !strings.Contains(errOut, want) {
			t.Errorf("%s: want %q on standard error, got %q and %q", line, want, out, errOut)
		}
	}
}

func TestPointsThatDifferBetweenMachines(t *testing.T) {
	now := time.Date(2027, 1, 2, 16, 30, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]struct {
		point        point
		moves, zoned bool
	}{
		"now":                  {"2027-01-02T15:30:00Z", true, false},
		"now-5m":               {"2027-01-02T15:25:00Z", true, false},
		"history=1/0@8s ago":   {"history=1/0@2027-01-02T15:29:52Z", true, false},
		"friday 17:00":         {"2027-01-01T16:00:00Z", false, true},
		"2027-01-01 17:00":     {"2027-01-01T16:00:00Z", false, true},
		"friday 17:00 UTC":     {"2027-01-01T17:00:00Z", false, false},
		"2027-01-01T17:00:00Z": {"2027-01-01T17:00:00Z", false, false},
		"4711":                 {"4711", false, false},
		"latest":               {"latest", false, false},
		"now-or-never":         {"now-or-never", false, false}, // a snapshot's name
	} {
		got, err := pointOf(text, now)
		if moves, zoned := movesWithClock(text, now), dependsOnZone(text, now); err != nil || got != want.point || moves != want.moves || zoned != want.zoned {
			t.Errorf("%q: %q, %v, moves %t, zoned %t; want %+v", text, got, err, moves, zoned, want)
		}
	}
}
