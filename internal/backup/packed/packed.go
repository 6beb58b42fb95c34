// Package packed reads the files inside gzip, zstd, zip and tar, which it tells apart by content.
// It never writes to a path that an archive names.
package packed

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/dustin/go-humanize"
	"github.com/klauspost/compress/zstd"
)

const (
	// HeadSize is how much of a file Walk has in File.Head: two database pages of any size.
	HeadSize = 128 << 10
	// maxDepth allows for a compressed tar of compressed files inside a zip.
	maxDepth   = 4
	maxEntries = 10_000
	maxWindow  = 128 << 20 // as the zstd command
)

// ErrTooLarge means that the input unpacks to more than the limit.
var ErrTooLarge = errors.New("too large")

// File is content that is not packed any further. It is valid until the visit returns.
type File struct {
	io.Reader
	Head  []byte // its beginning, which Reader has too
	Entry string // its name in an archive; empty outside one
	Depth int    // how many formats are around it
}

// Walker unpacks one input.
type Walker struct {
	Limit int64                             // bytes, at each depth
	Spool func(io.Reader) (*os.File, error) // stores a zip that is a stream, because its index is at the end
	Visit func(File) error

	read    [maxDepth + 1]int64
	entries int
}

// Walk visits each file in r. It reads archives to their end, so that their checksums count.
func (w *Walker) Walk(ctx context.Context, r io.Reader) error { return w.walk(ctx, r, "", 0) }

func (w *Walker) walk(ctx context.Context, r io.Reader, entry string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("it is packed more than %d times; unpack it first", maxDepth)
	}
	in := bufio.NewReaderSize(&counted{ctx, r, w, depth}, HeadSize)
	head, err := in.Peek(HeadSize)
	if err != nil && err != io.EOF {
		return err
	}
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		plain, err := gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("reading gzip: %w", err)
		}
		return w.walk(ctx, plain, entry, depth+1)
	case isZstd(head):
		plain, err := zstd.NewReader(in, zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return fmt.Errorf("reading zstd: %w", err)
		}
		defer plain.Close()
		return w.walk(ctx, plain, entry, depth+1)
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		f, ok := r.(*os.File)
		if !ok || !isRegular(f) {
			if f, err = w.Spool(in); err != nil {
				return err
			}
			defer f.Close()
		}
		return w.walkZip(ctx, f, depth+1)
	case len(head) >= 512 && string(head[257:262]) == "ustar":
		return w.walkTar(ctx, in, depth+1)
	case bytes.HasPrefix(head, []byte("\xfd7zXZ\x00")) && entry == "", bytes.HasPrefix(head, []byte("BZh")) && entry == "":
		return errors.New("xz and bzip2 are not supported; unpack it into a pipe, and give - as the file")
	}
	return w.Visit(File{Reader: in, Head: bytes.Clone(head), Entry: entry, Depth: depth})
}

// isZstd also knows the skippable frame with which pzstd begins.
func isZstd(head []byte) bool {
	return bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}) || bytes.HasPrefix(head, []byte{0x50, 0x2a, 0x4d, 0x18})
}

func isRegular(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

func (w *Walker) walkZip(ctx context.Context, f *os.File, depth int) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(f, info.Size())
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return fmt.Errorf("reading zip: %w", err)
	}
	for _, e := range archive.File {
		if err := w.admit(e.Name, e.UncompressedSize64); err != nil {
			return err
		}
		if !e.Mode().IsRegular() {
			continue
		}
		r, err := e.Open()
		if err == nil {
			err = errors.Join(w.walk(ctx, r, e.Name, depth), r.Close())
		}
		if err != nil {
			return fmt.Errorf("%q: %w", e.Name, err)
		}
	}
	return nil
}

func (w *Walker) walkTar(ctx context.Context, in io.Reader, depth int) error {
	for archive := tar.NewReader(in); ; {
		e, err := archive.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, in)
			return err
		} else if err != nil && !errors.Is(err, tar.ErrInsecurePath) {
			return fmt.Errorf("reading tar: %w", err)
		}
		if err := w.admit(e.Name, uint64(e.Size)); err != nil {
			return err
		}
		if !e.FileInfo().Mode().IsRegular() {
			continue
		}
		if err := w.walk(ctx, archive, e.Name, depth); err != nil {
			return fmt.Errorf("%q: %w", e.Name, err)
		}
	}
}

// admit refuses an entry by its header, before anything is unpacked.
func (w *Walker) admit(name string, size uint64) error {
	if w.entries++; w.entries > maxEntries {
		return fmt.Errorf("the archive has more than %d entries; extract the snapshot first", maxEntries)
	}
	if size > uint64(w.Limit) {
		return fmt.Errorf("%q: %w", name, TooLarge(w.Limit))
	}
	return nil
}

// TooLarge is ErrTooLarge with the limit.
func TooLarge(limit int64) error {
	return fmt.Errorf("%w: it unpacks to more than %s", ErrTooLarge, humanize.IBytes(uint64(limit)))
}

// counted fails when its context ends, or when too much has been read at its depth.
type counted struct {
	ctx   context.Context
	r     io.Reader
	w     *Walker
	depth int
}

func (c *counted) Read(p []byte) (int, error) {
	if err := context.Cause(c.ctx); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	if c.w.read[c.depth] += int64(n); c.w.read[c.depth] > c.w.Limit {
		return 0, TooLarge(c.w.Limit)
	}
	return n, err
}
