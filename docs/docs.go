// Package docs embeds the manual, so that the status page and `quorate manual` work offline.
package docs

import (
	"embed"
	"io/fs"
	"regexp"
	"strings"
)

// Files are the files of this directory and of those below it.
//
//go:embed *
var Files embed.FS

// Pages returns the names of the Markdown files, such as runbook.md and reference/cli.md.
func Pages() []string {
	top, _ := fs.Glob(Files, "*.md") // fails only on a bad pattern
	below, _ := fs.Glob(Files, "*/*.md")
	return append(top, below...)
}

var punctuation = regexp.MustCompile(`[^\pL\pN _-]`)

// Anchor returns the anchor that GitHub gives to a heading. The manual's links use these.
func Anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), ""), " ", "-")
}
