package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"syscall"

	"github.com/dustin/go-humanize"
	"golang.org/x/term"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/packed"
	"github.com/quorate/quorate/internal/sys/input"
)

// limit is --max-size in bytes.
func (c *backupImport) limit() (int64, error) {
	n, err := humanize.ParseBytes(c.MaxSize)
	if err != nil || n == 0 || n > math.MaxInt64 {
		return 0, fmt.Errorf("max-size: %q: want a size, such as 32GiB", c.MaxSize)
	}
	return int64(n), nil
}

// toStore says that the command line asks for a snapshot's import.
func (c *backupImport) toStore() bool {
	return c.SkipHashCheck || c.Store != "" && c.Store != os.Getenv("QUORATE_STORE") && !c.inherited["store"]
}

// open returns the input as a file that can be read twice: a database, or v2 keys.
func (c *backupImport) open(ctx context.Context, progress io.Writer) (*os.File, error) {
	if c.File == "-" {
		if term.IsTerminal(int(os.Stdin.Fd())) {
			return nil, input.Bad(errors.New("file: - would read a backup from the terminal; redirect it, or name a file"))
		}
		c.File = "standard input"
		return c.unpack(ctx, os.Stdin, progress)
	}
	if info, err := os.Stat(c.File); err == nil && !info.Mode().IsRegular() { // a pipe would be waited for
		return nil, input.Bad(fmt.Errorf("file: %s: want a regular file, or - for standard input", c.File))
	}
	file, err := os.Open(c.File)
	if err != nil {
		return nil, input.Bad(fmt.Errorf("file: %w", err))
	}
	if backup.IsDatabase(file) {
		if errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
			file.Close()
			return nil, input.Bad(fmt.Errorf("file: %s is in use by a running etcd; stop it, or use `quorate etcdctl snapshot save FILE`", c.File))
		}
		if !c.SkipHashCheck {
			return file, nil
		}
	}
	defer file.Close()
	return c.unpack(ctx, file, progress)
}

func (c *backupImport) unpack(ctx context.Context, from *os.File, progress io.Writer) (*os.File, error) {
	u := backup.Unpacker{Dir: cmp.Or(c.Scratch, os.TempDir())}
	u.Limit, _ = c.limit() // problems has checked it
	if !c.toStore() {
		u.Other = func(f packed.File) (*os.File, error) {
			switch {
			case from != os.Stdin && (f.Depth == 0 || f.Depth == 1 && isGzip(from)): // v2backup reads these in place
				return os.Open(from.Name())
			case !bytes.HasPrefix(bytes.TrimSpace(f.Head), []byte("{")):
				return nil, backup.ErrNoDatabase
			}
			return u.Spool(f)
		}
	}
	file, err := whileLong(progress, func() string { return "reading " + c.File }, func() (*os.File, error) { return u.Unpack(ctx, interruptible(ctx, from)) })
	switch {
	case err == nil:
		return file, nil
	case ctx.Err() != nil:
		return nil, errors.New("stopped before anything was written")
	case errors.Is(err, backup.ErrNoRoom):
		return nil, fmt.Errorf("unpacking %s: %w; name another directory with --scratch", c.File, err)
	case errors.Is(err, backup.ErrNoDatabase):
		return nil, input.Bad(fmt.Errorf("file: %s is not an etcd snapshot; want a file that etcdctl has saved, plain or in gzip, zstd, zip or tar", c.File))
	}
	return nil, c.unreadable(err)
}

// unreadable is the error for input that cannot be imported.
func (c *backupImport) unreadable(err error) error {
	if errors.Is(err, packed.ErrTooLarge) {
		err = fmt.Errorf("%w; if that is expected, raise --max-size", err)
	}
	return input.Bad(fmt.Errorf("file: reading %s: %w", c.File, err))
}

func isGzip(f io.ReaderAt) bool {
	var magic [2]byte
	_, err := f.ReadAt(magic[:], 0)
	return err == nil && magic == [2]byte{0x1f, 0x8b}
}

// interruptible ends a read from an idle pipe when ctx ends.
func interruptible(ctx context.Context, f *os.File) io.Reader {
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return f
	}
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(w, f)
		w.CloseWithError(err)
	}()
	return r
}
