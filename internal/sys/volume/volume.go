// Package volume answers questions about the file system that holds a directory.
package volume

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Free returns the bytes that a user other than root may still write below dir.
func Free(dir string) (int64, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return 0, err
	}
	return int64(fs.Bavail) * BlockSize(&fs), nil
}

// Nearest returns dir, or its closest ancestor that is an existing directory.
func Nearest(dir string) string {
	at := filepath.Clean(dir)
	for at != filepath.Dir(at) {
		if info, err := os.Stat(at); err == nil && info.IsDir() {
			break
		}
		at = filepath.Dir(at)
	}
	return at
}

// Writable returns why this process cannot create files in dir, without creating any.
func Writable(dir string) error {
	// access(2) tells root that procfs and sysfs are writable.
	const procfs, sysfs = 0x9fa0, 0x62656572 // statfs(2) types on Linux
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err == nil && (fs.Type == procfs || fs.Type == sysfs) {
		return errors.New("it is in procfs or sysfs")
	}
	return unix.Access(dir, unix.W_OK|unix.X_OK)
}

// IsLocal reports that dir, or the closest ancestor that exists, is known to be on a local file system.
func IsLocal(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(Nearest(dir), &fs) == nil && isLocal(&fs)
}

// Resolve makes a path absolute and follows its links, also one that leads to a volume which is not mounted.
// The path need not exist.
func Resolve(path string) string {
	path, _ = filepath.Abs(path)
	resolved, err := filepath.EvalSymlinks(path)
	if err == nil || path == filepath.Dir(path) {
		return resolved
	}
	parent := Resolve(filepath.Dir(path))
	target, notLink := os.Readlink(path)
	switch {
	case notLink != nil, !errors.Is(err, fs.ErrNotExist): // a loop of links gives another error
		return filepath.Join(parent, filepath.Base(path))
	case filepath.IsAbs(target):
		return filepath.Clean(target)
	}
	return filepath.Join(parent, target)
}

// Creatable says why dir could not be used or made, without making it: the
// nearest directory that exists must be writable for this process.
func Creatable(dir string) error { return creatableBy(dir, Writable) }

func creatableBy(dir string, writable func(string) error) error {
	switch {
	case dir == "":
		return errors.New("empty")
	case !filepath.IsAbs(dir):
		return fmt.Errorf("%s: want an absolute path", dir)
	}
	for at := filepath.Clean(dir); ; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENOTDIR):
			if _, err := os.Lstat(at); err == nil {
				return fmt.Errorf("%s is a broken symbolic link", at)
			}
			continue // the root exists, so this ends
		case err != nil:
			return err
		case !info.IsDir():
			return fmt.Errorf("%s is not a directory", at)
		}
		if err := writable(at); err != nil {
			return fmt.Errorf("%s is not writable: %w", at, err)
		}
		return nil
	}
}
