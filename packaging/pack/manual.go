package main

import (
	"io/fs"
	"os"
	"path"
)

// manual returns the paths of the manual's pages and images, in order.
func manual() (names []string, err error) {
	err = fs.WalkDir(os.DirFS("."), "docs", func(name string, _ fs.DirEntry, err error) error {
		if ext := path.Ext(name); ext == ".md" || ext == ".png" {
			names = append(names, name)
		}
		return err
	})
	return names, err
}
