package docs

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
)

// TestOutagePagesNameRealCodes: the pages for an outage name no code that does not exist, and each code that may need an operator has one heading.
// Package status generates the reference, and checks the advice.
func TestOutagePagesNameRealCodes(t *testing.T) {
	const reference = "docs/reference/codes.md"
	var codes []string
	for _, code := range status.Codes() {
		codes = append(codes, string(code))
	}
	for _, code := range plan.Codes() {
		codes = append(codes, string(code))
	}
	for _, page := range []string{reference, "docs/runbook.md", "docs/reference/rare-incidents.md", "docs/operate/disk-faults.md"} {
		for _, code := range find("`([a-z]+(?:_[a-z]+)+)`", read(t, page)) {
			if !slices.Contains(codes, code) && code != "quorate_decisions_total" {
				t.Errorf("%s names %s: there is no such code", page, code)
			}
		}
	}
	headings := map[string]int{}
	for _, anchor := range anchors(read(t, reference)) {
		headings[anchor]++
	}
	for _, code := range codes {
		if isRoutine := status.Routine(code) != ""; isRoutine && headings[code] != 0 || !isRoutine && headings[code] != 1 {
			t.Errorf("%s has %d headings for %s", reference, headings[code], code)
		}
	}
}
