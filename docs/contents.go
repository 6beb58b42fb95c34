package docs

import (
	"regexp"
	"strings"
)

// Entry is a page's line in the contents.
type Entry struct {
	Part    string // such as "Run a cluster"
	Group   string // within the part; may be empty
	Page    string // such as "configure/tls.md"
	Title   string
	Summary string
}

var entryLine = regexp.MustCompile(`^- \[(.+?)\]\((.+?)\): (.+)`)

// parseContents reads ContentsFile. packaging/site/hooks.py reads the same lines for the site's sidebar.
func parseContents(text string) (entries []Entry) {
	var part, group string
	for _, line := range strings.Split(text, "\n") {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			part, group = heading, ""
		} else if heading, ok := strings.CutPrefix(line, "### "); ok {
			group = heading
		} else if m := entryLine.FindStringSubmatch(line); m != nil {
			entries = append(entries, Entry{Part: part, Group: group, Page: m[2], Title: m[1], Summary: m[3]})
		}
	}
	return entries
}
