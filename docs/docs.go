// Package docs embeds the manual, so that the status page and `quorate manual` work offline.
package docs

import (
	"embed"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Files are the manual's pages and images.
//
//go:embed *.md */*.md */*.png
var Files embed.FS

// ContentsFile lists the pages in their order. It is not a page itself.
const ContentsFile = "README.md"

// Manual is the manual, parsed. It never changes, so it is safe for concurrent use.
type Manual struct {
	Contents []Entry

	pages map[string][]Section // by name; the first section is the whole page
	names []string             // of the pages, sorted
}

// Embedded returns the manual that is in Files.
var Embedded = sync.OnceValue(func() *Manual { return Read(Files) })

// Read parses a manual that is laid out like Files. A file that cannot be read counts as empty.
func Read(files fs.FS) *Manual {
	read := func(name string) string {
		text, _ := fs.ReadFile(files, name)
		return string(text)
	}
	m := &Manual{Contents: parseContents(read(ContentsFile)), pages: map[string][]Section{}}
	top, _ := fs.Glob(files, "*.md") // fails only on a bad pattern
	below, _ := fs.Glob(files, "*/*.md")
	for _, name := range append(top, below...) {
		if name != ContentsFile {
			m.pages[name] = parseSections(name, read(name))
		}
	}
	m.names = slices.Sorted(maps.Keys(m.pages))
	return m
}

// Pages returns the names of the embedded pages, such as runbook.md and reference/cli.md, sorted.
func Pages() []string { return slices.Sorted(maps.Keys(Embedded().pages)) }

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// Anchor returns the anchor that GitHub gives to a heading. The manual's links use these.
func Anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), ""), " ", "-")
}
