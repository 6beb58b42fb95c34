package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/volume"
)

// directory is a backend over a directory, which may be on a network file
// system and shared by machines. An object is a file; a key's segments are
// directories. Unlike in a bucket, a key cannot be both an object and the
// beginning of another's key with a slash.
//
// Every write goes to a temporary file beside its place, is synced, and then
// takes the place by link(2), which fails if the place is taken, in every
// process on every machine, or by rename(2). A crash leaves at most a
// temporary file, which nothing lists or reads, and a later upload sweeps. Empty
// directories stay.
type directory struct {
	root  string
	make  bool // make the root when it is missing
	tally *tally

	synced sync.Map // directories whose own entry is known to be durable

	mu    sync.Mutex
	swept map[string]time.Time
	made  []string // directories that this process has made
}

func newDirectory(root string, makeRoot bool, t *tally) *directory {
	return &directory{root: root, make: makeRoot, tally: t, swept: map[string]time.Time{}}
}

// Write is durable also when it loses: the winner may not have synced yet,
// and the loser is about to act on what it reads.
func (d *directory) Write(ctx context.Context, key string, data []byte, onlyIfAbsent bool) error {
	d.tally.add(writeName[onlyIfAbsent])
	write := func(f *os.File) error {
		_, err := d.sparing(ctx, key, f).Write(data)
		return err
	}
	if !onlyIfAbsent {
		return d.replace(ctx, key, write)
	}
	temp, place, err := d.stage(ctx, key, write)
	if err != nil {
		return err
	}
	defer os.Remove(temp)
	err = os.Link(temp, place)
	switch {
	case err == nil:
	case volume.SameFile(temp, place): // NFS lost the reply, and its retry met our own link
		err = nil
	case errors.Is(err, fs.ErrExist):
		err = ErrExists
	case errors.Is(err, syscall.EPERM), errors.Is(err, errors.ErrUnsupported):
		return fmt.Errorf("this file system does not support hard links, which a directory store needs for atomic writes: %w", err)
	default:
		return err
	}
	return errors.Join(err, durable.SyncDir(filepath.Dir(place)))
}

func (d *directory) Upload(ctx context.Context, key string, r io.Reader) error {
	d.tally.add("upload")
	return d.replace(ctx, key, func(f *os.File) error {
		d.sweep(f.Name())
		_, err := io.CopyBuffer(ended{ctx, d.sparing(ctx, key, &paced{f: f})}, r, make([]byte, chunk))
		return err
	})
}

// ended refuses to write once ctx has ended.
type ended struct {
	ctx context.Context
	w   io.Writer
}

func (e ended) Write(p []byte) (int, error) {
	if e.ctx.Err() != nil {
		return 0, context.Cause(e.ctx)
	}
	return e.w.Write(p)
}

func (d *directory) replace(ctx context.Context, key string, write func(*os.File) error) error {
	temp, place, err := d.stage(ctx, key, write)
	if err != nil {
		return err
	}
	if err := os.Rename(temp, place); err != nil {
		os.Remove(temp)
		return err
	}
	return durable.SyncDir(filepath.Dir(place))
}

// stage writes a synced temporary file beside the key's place. On an error it
// leaves none.
func (d *directory) stage(ctx context.Context, key string, write func(*os.File) error) (temp, place string, err error) {
	place = d.place(key)
	if err := d.makeDirs(filepath.Dir(place)); err != nil {
		return "", "", err
	}
	f, err := os.CreateTemp(filepath.Dir(place), tempPrefix+"*")
	if err != nil {
		return "", "", err
	}
	inherit(f.Name(), false)
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil && ctx.Err() != nil { // nobody waits any more: do not surprise them later
		err = context.Cause(ctx)
	}
	if err != nil {
		os.Remove(f.Name())
		return "", "", err
	}
	return f.Name(), place, nil
}

func (d *directory) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	f, _, err := d.openFile(key)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (d *directory) openFile(key string) (_ *os.File, size int64, _ error) {
	d.tally.add("read")
	f, err := os.Open(d.lookUp(key))
	if err != nil {
		return nil, 0, d.explain(err)
	}
	info, err := f.Stat()
	if err != nil || info.IsDir() {
		f.Close()
		if err == nil {
			err = ErrNotFound
		}
		return nil, 0, err
	}
	return f, info.Size(), nil
}

func (d *directory) Size(ctx context.Context, key string) (int64, error) {
	d.tally.add("size")
	info, err := os.Stat(d.lookUp(key))
	switch {
	case err != nil:
		return 0, d.explain(err)
	case info.IsDir():
		return 0, ErrNotFound
	}
	return info.Size(), nil
}

func (d *directory) Delete(ctx context.Context, key string) error {
	d.tally.add("delete")
	info, err := os.Lstat(d.lookUp(key))
	if err == nil && info.IsDir() {
		return nil // the beginning of other keys, and no object
	}
	if err == nil {
		err = os.Remove(d.place(key))
	}
	if err = d.explain(err); errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

func (d *directory) Close() error { return nil }

// explain makes ErrNotFound of a missing file, but not of a missing root: that
// is a mount that is not there.
func (d *directory) explain(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := d.checkRoot(); err != nil {
		return err
	}
	return ErrNotFound
}

func (d *directory) checkRoot() error {
	info, err := os.Stat(d.root)
	switch {
	case err == nil && info.IsDir():
		return nil
	case err == nil:
		return fmt.Errorf("%s is not a directory", d.root)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case !d.make:
		return fmt.Errorf("%s %w: mount or create it, or add ?create_dir=true", d.root, errNoRoot)
	}
	return nil // it is made by the first write: who only looks leaves no trace
}

func (d *directory) makeRoot() error {
	if err := d.checkRoot(); err != nil {
		return err
	}
	if _, err := os.Stat(d.root); err == nil {
		return nil
	}
	return d.makeMissing(filepath.Clean(d.root))
}

// makeMissing makes dir and the missing directories above it.
func (d *directory) makeMissing(dir string) error {
	if _, err := os.Stat(filepath.Dir(dir)); errors.Is(err, fs.ErrNotExist) {
		if err := d.makeMissing(filepath.Dir(dir)); err != nil {
			return err
		}
	}
	if err := d.mkdir(dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

func (d *directory) mkdir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		inherit(dir, true)
		d.noteMade(dir)
	}
	return err
}

// makeDirs makes dir, below the root, and sees to it that every directory on
// the way is durable, even one that another process has just made.
func (d *directory) makeDirs(dir string) error {
	if err := d.makeRoot(); err != nil {
		return err
	}
	rel, err := filepath.Rel(d.root, dir)
	if err != nil {
		return err
	}
	at := d.root
	for _, segment := range strings.Split(rel, string(filepath.Separator)) {
		parent := at
		at = filepath.Join(at, segment)
		err := d.mkdir(at)
		switch _, synced := d.synced.Load(at); {
		case err != nil && !errors.Is(err, fs.ErrExist):
			return err
		case err != nil && synced:
			continue
		}
		if err := durable.SyncDir(parent); err != nil {
			return err
		}
		d.synced.Store(at, true)
	}
	return nil
}
