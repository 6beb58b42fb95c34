// Package docs embeds the manual, so that the status page and `quorate manual` work offline.
package docs

import (
	"embed"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Files are the files of this directory and of those below it.
//
//go:embed *
var Files embed.FS

// moved matches the file that stays behind when a page moves, because earlier releases print its path.
var moved = regexp.MustCompile(`^Moved to \[(.+)\]`)

// Pages returns the names of the pages, such as runbook.md and reference/cli.md.
func Pages() []string {
	top, _ := fs.Glob(Files, "*.md") // fails only on a bad pattern
	below, _ := fs.Glob(Files, "*/*.md")
	return append(slices.DeleteFunc(top, func(name string) bool { return Find(name) != name }), below...)
}

// Find returns the full name of a page, or "" if there is none. The name may be an earlier one,
// and may lack the folder or ".md".
func Find(name string) string {
	name = strings.TrimSuffix(name, ".md") + ".md"
	if text, err := Files.ReadFile(name); err == nil {
		if m := moved.FindSubmatch(text); m != nil {
			return string(m[1])
		}
		return name
	}
	below, _ := fs.Glob(Files, "*/*.md")
	if i := slices.IndexFunc(below, func(page string) bool { return path.Base(page) == name }); i >= 0 {
		return below[i]
	}
	return ""
}

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// Anchor returns the anchor that GitHub gives to a heading. The manual's links use these.
func Anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), ""), " ", "-")
}
