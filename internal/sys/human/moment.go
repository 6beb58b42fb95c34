package human

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	_ "time/tzdata" // the container image has no zone files
)

// Moment reads a Date, or a time that depends on now: "10m ago", "now-5m", "yesterday 14:00",
// "friday 17:00", "2pm" or "Jan 01 14:00:00". It is in now's location, unless it ends in a zone such as UTC or Europe/Berlin.
func Moment(text string, now time.Time) (time.Time, error) {
	s := nowMinus.ReplaceAllString(strings.TrimSpace(text), "$1 ago")
	if length := ago.ReplaceAllString(s, ""); length != s {
		length = longWord.ReplaceAllStringFunc(length, strings.ToLower) // not 1M, which could be a month
		d, err := Duration(one.ReplaceAllString(half.ReplaceAllString(length, "0.5 "), "1 "))
		if err == nil && d < 0 {
			err = fmt.Errorf("%q is in the future", text)
		}
		return now.Add(-d), err
	}
	if m := zoneName.FindStringSubmatch(s); m != nil {
		zone, err := time.LoadLocation(m[2])
		if err != nil {
			zone, err = time.LoadLocation(wordStart.ReplaceAllStringFunc(strings.ToLower(m[2]), strings.ToUpper))
		}
		if err != nil {
			return time.Time{}, fmt.Errorf("%q: unknown time zone %s; write a name such as Europe/Berlin, or an offset such as +01:00", text, m[2])
		}
		s, now = m[1], now.In(zone)
	}
	if s = normal(s); s == "NOW" {
		return now, nil
	}
	if t, err := date(text, s, now.Location()); !errors.Is(err, ErrNoTime) {
		return t, err
	}
	if m := weekdayClock.FindStringSubmatch(weekdayLast.ReplaceAllString(s, "$2 $1")); m != nil {
		return lastWeekday(text, m[2], m[3], m[1] != "", now)
	}
	return recent(text, s, now)
}

// IsNowMinus reports that the text has the form "now-5m".
func IsNowMinus(text string) bool {
	m := nowMinus.FindStringSubmatch(text)
	if m == nil {
		return false
	}
	_, err := Duration(m[1])
	return err == nil
}

// lastWeekday returns the latest such day and time that is not in the future. With beforeToday,
// as in "last friday", today does not count.
func lastWeekday(text, name, clockAndZone string, beforeToday bool, now time.Time) (time.Time, error) {
	zone := dayClockZone.FindStringSubmatch(" TODAY" + clockAndZone)
	if zone == nil {
		return time.Time{}, fmt.Errorf("%q: %w", text, ErrNoTime)
	}
	there, err := date(text, now.Format(time.DateOnly)+" 12:00"+zone[3], now.Location())
	if err != nil {
		return there, err
	}
	for back := range 8 {
		on := now.In(there.Location()).AddDate(0, 0, -back)
		if !strings.EqualFold(on.Weekday().String()[:3], name[:3]) || back == 0 && beforeToday {
			continue
		}
		t, err := date(text, on.Format(time.DateOnly)+cmp.Or(zone[2], " 00:00")+zone[3], now.Location())
		if err != nil || !t.After(now) {
			return t, err
		}
	}
	return time.Time{}, fmt.Errorf("%q: %w", text, ErrNoTime)
}

const weekdays = `(?:MON|TUES?|WED(?:NES)?|THU(?:RS?)?|FRI|SAT(?:UR)?|SUN)(?:DAY)?`

var (
	ago       = regexp.MustCompile(`(?i) ago$`)
	nowMinus  = regexp.MustCompile(`(?i)^now ?- ?(\d.*)$`)
	longWord  = regexp.MustCompile(`[A-Za-z]{3,}`)
	one       = regexp.MustCompile(`(?i)^(an?|one) `)
	half      = regexp.MustCompile(`(?i)^half an? `)
	zoneName  = regexp.MustCompile(`^(.+) ([A-Za-z]+/[A-Za-z][\w/+-]*)$`)
	wordStart = regexp.MustCompile(`(^|[/_])[a-z]`)
	dayLast   = regexp.MustCompile(`^(.+) (TODAY|YESTERDAY)$`)

	weekdayClock = regexp.MustCompile(`^(LAST )?(` + weekdays + `)( \d\d?:.*| [A-Z]{3,5}| [+-].*)?$`)
	weekdayLast  = regexp.MustCompile(`^(\d.*?) (?:ON )?((?:LAST )?` + weekdays + `)$`)
	// dayClockZone matches text that has a space in front.
	dayClockZone = regexp.MustCompile(`^(?: (TODAY|YESTERDAY|[A-Z]{3,9} \d\d?|\d\d? [A-Z]{3,9}))?( \d\d?:\d\d(?::[\d.]+)?(?: [AP]M)?)?( [A-Z]{3,5}| ?Z| ?[+-][\d:]+)?$`)
)

// recent reads a time that lacks its year or its whole date.
func recent(text, s string, now time.Time) (time.Time, error) {
	noTime := fmt.Errorf("%q: %w", text, ErrNoTime)
	m := dayClockZone.FindStringSubmatch(" " + dayLast.ReplaceAllString(s, "$2 $1"))
	if m == nil || m[1]+m[2] == "" {
		return time.Time{}, noTime
	}
	name, clock, zone := m[1], cmp.Or(m[2], " 00:00"), m[3]
	there, err := date(text, now.Format(time.DateOnly)+" 12:00"+zone, now.Location()) // it may be another day in that zone
	if err != nil {
		return there, err
	}
	on, ok := lastDay(name, now.In(there.Location()))
	if !ok {
		return time.Time{}, noTime
	}
	t, err := date(text, on.Format(time.DateOnly)+clock+zone, now.Location())
	if err == nil && name == "" && t.After(now) {
		return time.Time{}, fmt.Errorf("%q is ambiguous: it is only %s now; write %q, or give the date or the zone", text, now.In(there.Location()).Format("15:04 MST"), "yesterday "+text)
	}
	return t, err
}

// lastDay returns the latest date up to today that the name fits. An empty name is today.
func lastDay(name string, now time.Time) (_ time.Time, ok bool) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	switch name {
	case "", "TODAY":
		return today, true
	case "YESTERDAY":
		return today.Add(-day), true
	}
	for _, year := range []int{now.Year(), now.Year() - 1} {
		if t, err := Date(fmt.Sprint(name, " ", year), time.UTC); err == nil && !t.After(today) {
			return t, true
		}
	}
	return today, false
}
