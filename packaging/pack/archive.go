package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"strings"
)

// entry is a file in a tar archive, or a directory if its name ends in a slash.
type entry struct {
	name   string
	mode   int64
	owner  int    // user and group ID
	source string // the file to copy; if empty, data is the content
	data   []byte
}

func (r release) writeArchive(p platform, w io.Writer) error {
	entries := []entry{
		{name: "quorate", mode: 0o755, source: r.binary(p)},
		{name: "LICENSE", mode: 0o644, source: "LICENSE"},
		{name: "config.yaml", mode: 0o644, source: "packaging/config.yaml"},
		{name: "completions/", mode: 0o755},
		{name: "completions/quorate.bash", mode: 0o644, source: r.staged("quorate.bash")},
		{name: "completions/_quorate", mode: 0o644, source: r.staged("quorate.zsh")},
		{name: "completions/quorate.fish", mode: 0o644, source: r.staged("quorate.fish")},
	}
	for _, name := range r.manual {
		entries = append(entries, entry{name: name, mode: 0o644, source: name})
	}
	if p.os == "linux" {
		entries = append(entries, entry{name: "quorate.service", mode: 0o644, source: r.staged("quorate.service")})
	}
	documents, err := r.documents(p, "", "man/man1/")
	if err != nil {
		return err
	}
	return r.writeTarGz(w, append(entries, documents...))
}

func (r release) writeTarGz(w io.Writer, entries []entry) error {
	z, err := gzip.NewWriterLevel(w, r.gzip)
	if err != nil {
		return err
	}
	return errors.Join(r.writeTar(z, entries), z.Close())
}

func (r release) writeTar(w io.Writer, entries []entry) error {
	t := tar.NewWriter(w)
	for _, e := range entries {
		if e.source != "" {
			var err error
			if e.data, err = os.ReadFile(e.source); err != nil {
				return err
			}
		}
		h := &tar.Header{Typeflag: tar.TypeReg, Name: e.name, Mode: e.mode, Uid: e.owner, Gid: e.owner, Size: int64(len(e.data)), ModTime: r.time}
		if strings.HasSuffix(e.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := t.Write(e.data); err != nil {
			return err
		}
	}
	return t.Close()
}
