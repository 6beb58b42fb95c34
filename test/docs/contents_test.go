package docs

import (
	"regexp"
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

// maxWords limits what a user may have to read. Fenced blocks and the reference are free.
const maxWords = 32000

func TestTheGuideIsShort(t *testing.T) {
	total := 0
	for _, e := range docs.Embedded().Contents {
		if e.Part != "Reference" {
			total += writtenWords(read(t, "docs/"+e.Page))
		}
	}
	t.Logf("%d words", total)
	if total > maxWords {
		t.Errorf("the first five parts have %d words, want at most %d: move look-up material to the reference, and rare cases to the design notes", total, maxWords)
	}
}

var (
	linkTarget = regexp.MustCompile(`\]\([^)]*\)`)
	htmlTag    = regexp.MustCompile(`<[^>]+>`)
	letter     = regexp.MustCompile(`[\pL\pN_]`)
)

// writtenWords counts the words outside fenced blocks, without link targets and the rules of tables.
func writtenWords(page string) int {
	prose := htmlTag.ReplaceAllString(linkTarget.ReplaceAllString(fenced.ReplaceAllString(page, ""), "]"), "")
	return len(slices.DeleteFunc(strings.Fields(prose), func(word string) bool { return !letter.MatchString(word) }))
}
