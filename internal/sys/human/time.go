package human

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrNoTime means that the text does not look like a time at all.
var ErrNoTime = errors.New("expected a time such as 2026-01-31T12:00:00Z")

var (
	weekday   = regexp.MustCompile(`^(MON|TUE|WED|THU|FRI|SAT|SUN)[A-Z]* `)
	dayOrder  = regexp.MustCompile(`^\d\d?[/-]\d\d?[/-]\d\d(\d\d)?\b`)
	zoneTwice = regexp.MustCompile(`([+-]\d{4}) [A-Z]{3,5}$`) // as Go prints it
)

// Date reads the usual spellings of a date with an optional time of day. Text without a zone is
// local time. A zone's abbreviation is accepted only if it is UTC, GMT or the local one.
func Date(text string, local *time.Location) (time.Time, error) {
	return date(text, normal(text), local)
}

var twelveHour = regexp.MustCompile(`(^| )(\d\d?)((?::\d\d)*) ?([AP]M)\b`)

// normal has capitals and single spaces, and spells "at 2pm" as "2:00 PM".
func normal(text string) string {
	s := strings.Join(strings.Fields(strings.ToUpper(strings.ReplaceAll(text, ", ", " "))), " ")
	return twelveHour.ReplaceAllStringFunc(strings.Replace(s, " AT ", " ", 1), func(clock string) string {
		m := twelveHour.FindStringSubmatch(clock)
		return m[1] + m[2] + cmp.Or(m[3], ":00") + " " + m[4]
	})
}

// date reads s, which is normal. Its errors quote text.
func date(text, s string, local *time.Location) (time.Time, error) {
	s = zoneTwice.ReplaceAllString(weekday.ReplaceAllString(s, ""), "$1")
	if digits, ok := strings.CutPrefix(s, "@"); ok {
		if seconds, err := strconv.ParseUint(digits, 10, 36); err == nil {
			return time.Unix(int64(seconds), 0).UTC(), nil
		}
	}
	if dayOrder.MatchString(s) {
		return time.Time{}, fmt.Errorf("%q is ambiguous: the day or the month could come first; write YYYY-MM-DD", text)
	}
	if t, err := time.Parse(time.RFC3339, s); err == nil {
		return t, nil
	}
	for _, layout := range layouts() {
		t, err := time.ParseInLocation(layout, s, local)
		if err != nil {
			continue
		}
		switch zone, _ := t.Zone(); {
		case strings.Contains(layout, "Z07"):
		case strings.Contains(layout, "MST"):
			if t.Location() != local && zone != "UTC" && zone != "GMT" {
				return time.Time{}, fmt.Errorf("%q is ambiguous: the zone %s is not this machine's; write an offset such as +01:00, or a name such as Europe/Berlin", text, zone)
			}
		default:
			wall, _ := time.Parse(layout, s)
			return onlyInstant(text, wall, local)
		}
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%q: %w", text, ErrNoTime)
}

// onlyInstant returns the instant at which the clocks of a zone show wall, which is given in UTC.
func onlyInstant(text string, wall time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Duration{-day, day} {
		_, offset := wall.Add(near).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, then := t.Zone(); then == offset {
			found = append(found, t)
		}
	}
	switch {
	case len(found) == 0:
		return time.Time{}, fmt.Errorf("%q does not exist: the clocks skipped that time; write it in UTC, or with an offset", text)
	case len(found) == 2 && !found[0].Equal(found[1]):
		return time.Time{}, fmt.Errorf("%q is ambiguous: the clocks showed that time twice; write %s or %s", text, found[0].Format(time.RFC3339Nano), found[1].Format(time.RFC3339Nano))
	}
	return found[0], nil
}

func layouts() []string {
	all := []string{"Jan 2 15:04:05 MST 2006", "Jan 2 3:04:05 PM MST 2006", "Jan 2 15:04:05 2006 Z0700", "20060102T150405Z0700"}
	for _, date := range []string{"2006-1-2", "2006/1/2", "2.1.2006", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006"} {
		for _, clock := range []string{"", "T15:04:05", "T15:04", " 15:04:05", " 15:04", " 3:04:05 PM", " 3:04 PM"} {
			for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07", " MST"} {
				if clock != "" || zone == "" || zone[0] == ' ' { // else 2026-01-02-03 would have a zone
					all = append(all, date+clock+zone)
				}
			}
		}
	}
	return all
}
