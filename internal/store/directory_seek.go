package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// List skips what vanishes under way, and every file that no key names.
func (d *directory) List(ctx context.Context, want Span, page func([]Object)) error {
	d.tally.add("list")
	if err := d.checkRoot(); err != nil {
		return err
	}
	return d.walk(ctx, want.Prefix[:strings.LastIndexByte(want.Prefix, '/')+1], &want, page)
}

// walk reports the wanted objects under folder in order, and counts want.Limit down. It reads the
// folder again only if empty folders or vanished files have used up the names that it kept.
func (d *directory) walk(ctx context.Context, folder string, want *Span, page func([]Object)) error {
	for done := ""; ; {
		keep := max(want.Limit, pageSize)
		first := smallest{n: keep}
		err := d.scan(ctx, folder, page, func(key string) {
			leadsToAfter := strings.HasSuffix(key, "/") && strings.HasPrefix(want.After, key)
			if key > done && (key > want.After || leadsToAfter) && strings.HasPrefix(key, want.Prefix) {
				first.add(key)
			}
		})
		if err != nil {
			return err
		}
		first.trim()
		for _, done = range first.keys {
			if err := d.visit(ctx, done, want, page); err != nil || want.Limit == 0 {
				return err
			}
		}
		if len(first.keys) < keep {
			return nil
		}
	}
}

func (d *directory) visit(ctx context.Context, key string, want *Span, page func([]Object)) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if strings.HasSuffix(key, "/") {
		return d.walk(ctx, key, want, page)
	}
	info, err := os.Lstat(d.place(key))
	if err != nil {
		return unlessVanished(err)
	}
	want.Limit--
	page([]Object{{Key: key, Size: info.Size(), ModTime: info.ModTime()}})
	return nil
}

// last reports the greatest key directly in folder, without its size and time.
func (d *directory) last(ctx context.Context, folder string, page func([]Object)) error {
	d.tally.add("list")
	if err := d.checkRoot(); err != nil {
		return err
	}
	last := ""
	err := d.scan(ctx, folder, page, func(key string) {
		if !strings.HasSuffix(key, "/") {
			last = max(last, key)
		}
	})
	if err == nil && last != "" {
		page([]Object{{Key: last}})
	}
	return err
}

// scan calls found for each object and folder directly in folder, in no order and without a stat.
// A folder's key ends with a slash, so it sorts as the keys in it do. Empty pages report progress.
func (d *directory) scan(ctx context.Context, folder string, page func([]Object), found func(key string)) error {
	path := d.lookUp(folder)
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return unlessVanished(err)
	case info.Mode().Type() == fs.ModeSymlink: // what it leads to is not "none"
		return fmt.Errorf("%s is a symbolic link: want a directory", path)
	case !info.IsDir():
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return unlessVanished(err)
	}
	defer f.Close()
	for ctx.Err() == nil {
		entries, err := f.ReadDir(pageSize)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return unlessVanished(err)
		}
		for _, e := range entries {
			if name, ok := segment(e.Name()); ok && e.IsDir() {
				found(folder + name + "/")
			} else if ok && e.Type().IsRegular() {
				found(folder + name)
			}
		}
		page(nil)
	}
	return context.Cause(ctx)
}

func unlessVanished(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// smallest finds the n smallest keys, and holds at most twice as many.
type smallest struct {
	n     int
	keys  []string
	bound string // if set, no greater key is among them
}

func (s *smallest) add(key string) {
	if s.bound != "" && key > s.bound {
		return
	}
	if s.keys = append(s.keys, key); len(s.keys)/2 >= s.n {
		s.trim()
	}
}

// trim leaves the n smallest keys, in order.
func (s *smallest) trim() {
	if slices.Sort(s.keys); len(s.keys) >= s.n {
		s.keys, s.bound = s.keys[:s.n], s.keys[s.n-1]
	}
}
