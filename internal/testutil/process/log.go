package process

import (
	"regexp"
	"strings"
)

var crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE|.*panic serving ).*\n`)

// LogEnd returns the last n bytes of a log, for a failed test to print. The first line of an
// earlier crash comes before them, so that the failure is not taken for a flaky one.
func LogEnd(log []byte, n int) string {
	end, crash := string(log[max(0, len(log)-n):]), string(crashLine.Find(log))
	if strings.Contains(end, crash) {
		return end
	}
	return crash + "[...]\n" + end
}
