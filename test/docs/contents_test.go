package docs

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
)

var parts = []string{"Start", "Back up your etcd", "Run a cluster", "Get data back", "In an outage", "Reference"}

// TestContents: docs/README.md has the six parts, and lists each page once.
func TestContents(t *testing.T) {
	m := docs.Embedded()
	listed := map[string]int{}
	var got []string
	for _, e := range m.Contents {
		listed[e.Page]++
		got = append(got, e.Part)
		if m.Sections(e.Page) == nil {
			t.Errorf("docs/README.md lists %s: no such page", e.Page)
		}
	}
	if got = slices.Compact(got); !slices.Equal(got, parts) {
		t.Errorf("docs/README.md has the parts %q, want %q", got, parts)
	}
	for _, page := range docs.Pages() {
		if listed[page] != 1 {
			t.Errorf("docs/README.md has %d lines `- [Title](%s): summary`, want one", listed[page], page)
		}
	}
}

// TestWordLimits counts as `wc -w` does, with commands, output and the reference.
func TestWordLimits(t *testing.T) {
	manual := read(t, "docs/"+docs.ContentsFile)
	for _, page := range docs.Pages() {
		manual += read(t, "docs/"+page)
	}
	for _, c := range []struct {
		name, text string
		limit      int
	}{
		{"the manual", manual, 68500},
		{"the changelog", read(t, "CHANGELOG.md"), 3000},
		{"the tutorial", read(t, "docs/start/beside-etcd.md"), 700},
	} {
		if n := len(strings.Fields(c.text)); n > c.limit {
			t.Errorf("%s has %d words, want at most %d: say each fact once, and move how a rule works to the DESIGN.md beside its code", c.name, n, c.limit)
		}
	}
}
