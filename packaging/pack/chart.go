package main

import (
	"io"
	"io/fs"
	"os"
	"regexp"
)

var chartVersions = regexp.MustCompile("(?m)^#.*\nversion: .*\nappVersion: .*$")

// writeChart packages charts/quorate as `helm package` would, with the image's tag as its appVersion.
func (r release) writeChart(w io.Writer) error {
	var entries []entry
	charts := os.DirFS("charts")
	err := fs.WalkDir(charts, "quorate", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(charts, name)
		if name == "quorate/Chart.yaml" {
			data = chartVersions.ReplaceAllLiteral(data, []byte("version: "+r.chartVersion()+"\nappVersion: \""+r.imageTag()+`"`))
		}
		entries = append(entries, entry{name: name, mode: 0o644, data: data})
		return err
	})
	if err != nil {
		return err
	}
	return r.writeTarGz(w, entries)
}
