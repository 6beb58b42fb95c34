// Package human reads durations, booleans, keys and times as people type them.
// Flags, variables and files all use it, so that they accept the same spellings.
package human

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

var (
	durationPart = regexp.MustCompile(`^([0-9]+\.?[0-9]*|\.[0-9]+) *([a-z]+) *`)
	units        = map[string]time.Duration{
		"ms": time.Millisecond,
		"s":  time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
		"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"d": day, "day": day, "days": day,
		"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	}
)

const day = 24 * time.Hour

// Duration reads Go's durations, and also 7d, 2w, "1h 30m" and "10 minutes". A day is
// 24 hours. Units are lower case, because 1M could be a month or a minute.
func Duration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	wrong := fmt.Errorf("expected a duration with a unit, such as 30s, 5m, 1h or 7d, got %q", text)
	var sum float64
	for ok := true; ok; ok = rest != "" {
		m := durationPart.FindStringSubmatch(rest)
		if m == nil || units[m[2]] == 0 {
			return 0, wrong
		}
		n, _ := strconv.ParseFloat(m[1], 64) // +Inf if it overflows
		sum, rest = sum+n*float64(units[m[2]]), rest[len(m[0]):]
	}
	if sum >= math.MaxInt64 {
		return 0, wrong
	}
	return time.Duration(math.Round(sum)), nil
}

// Bool reads true, yes, on and 1, and their opposites, in any case.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on", "1":
		return true, nil
	case "false", "no", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("expected true or false, got %q", text)
}

// Key returns the canonical spelling of a key: lower case, with dashes.
func Key(text string) string { return strings.ReplaceAll(strings.ToLower(text), "_", "-") }

// CheckText refuses text that could forge a log line or control a terminal.
func CheckText(text string) error {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return fmt.Errorf("%q contains a control character", text)
	}
	return nil
}
