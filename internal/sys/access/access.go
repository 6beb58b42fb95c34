// Package access finds files that the current user cannot use, and says how to repair them.
package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// Need is what must be permitted on a file. Nothing skips a file, or a directory with its contents.
type Need uint32

// The needs. A directory that is not skipped must be readable, writable and searchable.
const (
	Nothing   Need = 0
	Read      Need = unix.R_OK
	ReadWrite Need = unix.R_OK | unix.W_OK
)

// Denied is a file that the current user cannot use.
type Denied struct {
	Path  string
	Owner int
	Mode  fs.FileMode
}

func (d *Denied) Error() string {
	return fmt.Sprintf("user %s cannot use %s (owner %s, mode %04o)", UserName(os.Geteuid()), d.Path, UserName(d.Owner), d.Mode.Perm())
}

// Unwrap makes it fs.ErrPermission.
func (d *Denied) Unwrap() error { return fs.ErrPermission }

// Remedy is the command that gives the current user everything below dir.
func (d *Denied) Remedy(dir string) string {
	if d.Owner == os.Geteuid() {
		return "chmod -R u+rwX " + dir
	}
	return fmt.Sprintf("chown -R %s %s", UserName(os.Geteuid()), dir)
}

// Check returns the first file at or below dir on which need is not permitted, or nil. need is
// given paths relative to dir. Missing files and other errors are left to whoever uses them.
func Check(dir string, need func(path string) Need) (denied *Denied) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, _ error) error {
		mode, path := need(name), filepath.Join(dir, name)
		switch isDir := entry == nil || entry.IsDir(); {
		case mode == Nothing && isDir:
			return fs.SkipDir
		case mode == Nothing, !isDir && !entry.Type().IsRegular():
			return nil
		case isDir:
			mode = ReadWrite | unix.X_OK
		}
		if !errors.Is(unix.Access(path, uint32(mode)), unix.EACCES) {
			return nil
		}
		denied = deniedAt(path)
		return fs.SkipAll
	})
	return denied
}

// UserName is the user's name, or the number if it has none.
func UserName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
