package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
)

const (
	noticesName = "THIRD-PARTY-NOTICES"
	sbomName    = "sbom.cdx.json"
)

// manPages returns the staged manual pages, as compressed files in dir.
func (r release) manPages(dir string) (pages []entry, err error) {
	staged, err := os.ReadDir(r.staged("man"))
	if err != nil {
		return nil, err
	}
	if len(staged) == 0 {
		return nil, fmt.Errorf("no manual pages in %s", r.staged("man"))
	}
	for _, page := range staged {
		text, err := os.ReadFile(filepath.Join(r.staged("man"), page.Name()))
		if err != nil {
			return nil, err
		}
		pages = append(pages, entry{name: dir + page.Name() + ".gz", mode: 0o644, data: gzipped(text)})
	}
	return pages, nil
}

// documents returns what every kind of file carries beside the binary: the notices and the SBOM in
// dir, and the manual pages in manDir.
func (r release) documents(p platform, dir, manDir string) ([]entry, error) {
	sbom, err := r.sbom(p)
	if err != nil {
		return nil, err
	}
	pages, err := r.manPages(manDir)
	return append([]entry{
		{name: dir + noticesName, mode: 0o644, data: notices(p.modules)},
		{name: dir + sbomName, mode: 0o644, data: sbom},
	}, pages...), err
}

// gzipped is `gzip -9n`, which Debian's policy requires for manual pages and changelogs.
func gzipped(data []byte) []byte {
	var out bytes.Buffer
	z, _ := gzip.NewWriterLevel(&out, gzip.BestCompression) // a valid level, and a buffer: nothing can fail
	_, _ = z.Write(data)
	_ = z.Close()
	return out.Bytes()
}
