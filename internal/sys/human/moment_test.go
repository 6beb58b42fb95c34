package human

import (
	"strings"
	"testing"
	"time"
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 1, 2, 16, 30, 0, 0, berlin)
	for text, want := range map[string]string{ // in UTC
		"now":                             "2027-01-02 15:30",
		"an hour ago":                     "2027-01-02 14:30",
		"An Hour Ago":                     "2027-01-02 14:30",
		"half an hour ago":                "2027-01-02 15:00",
		"today":                           "2027-01-01 23:00",
		"yesterday 14:00":                 "2027-01-01 13:00",
		"Yesterday at 2:15pm":             "2027-01-01 13:15",
		"2pm yesterday":                   "2027-01-01 13:00",
		"14:00":                           "2027-01-02 13:00",
		"2pm":                             "2027-01-02 13:00",
		"12 am":                           "2027-01-01 23:00",
		"9:05 CET":                        "2027-01-02 08:05",
		"14:00 UTC":                       "2027-01-02 14:00",
		"00:15+09:00":                     "2027-01-02 15:15",
		"yesterday 14:00 Asia/Tokyo":      "2027-01-02 05:00",
		"2026-07-01 9am america/new_york": "2026-07-01 13:00",
		"Jan 01 14:00:00":                 "2027-01-01 13:00",
		"Dec 31 14:00:00.123456":          "2026-12-31 13:00",
		"Fri 2027-01-01 14:00:00 UTC":     "2027-01-01 14:00",
		"2026-10-25 02:30 CEST":           "2026-10-25 00:30",
		"2026-10-25 03:00":                "2026-10-25 02:00",
		"2026-10-25 02:30":                "write 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00",
		"Mar 29 02:30:00":                 "the clocks skipped",
		"17:00":                           "it is only 16:30 CET now",
		"14:00 CST":                       "the zone CST is not this machine's",
		"14:00 Europe/Berlim":             "unknown time zone",
		"now-5m":                          "2027-01-02 15:25",
		"now - 1h30m":                     "2027-01-02 14:00",
		"friday 17:00":                    "2027-01-01 16:00",
		"Fri 5pm UTC":                     "2027-01-01 17:00",
		"5pm on Thursday":                 "2026-12-31 16:00",
		"saturday 14:00":                  "2027-01-02 13:00",
		"saturday 17:00":                  "2026-12-26 16:00",
		"last saturday 14:00":             "2026-12-26 13:00",
		"last friday":                     "2026-12-31 23:00",
		"sunday 00:15 Asia/Tokyo":         "2027-01-02 15:15",
		"friday 25:00":                    "expected a time",
		"fridge 14:00":                    "expected a time",
		"25:00":                           "expected a time",
		"Feb 30":                          "expected a time",
		"UTC":                             "expected a time",
	} {
		at, err := Moment(text, now)
		got := at.UTC().Format(time.DateTime)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
