package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
)

// relativeLink matches a Markdown link to a file of the repository.
var relativeLink = regexp.MustCompile(`\]\(([^):#]+)[)#]`)

// manual returns the paths of the changelog, the manual's pages and the files that those link to, in order.
func manual() (names []string, err error) {
	names = []string{"CHANGELOG.md"}
	err = fs.WalkDir(os.DirFS("."), "docs", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(page) != ".md" {
			return err
		}
		text, err := os.ReadFile(page)
		names = append(names, page)
		for _, link := range relativeLink.FindAllStringSubmatch(string(text), -1) {
			names = append(names, path.Join(path.Dir(page), link[1]))
		}
		return err
	})
	slices.Sort(names)
	return slices.Compact(names), err
}
