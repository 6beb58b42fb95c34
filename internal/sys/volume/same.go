package volume

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Same reports that both paths exist on one device.
func Same(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}

// SameFile reports that both paths exist and lead to one file or directory.
func SameFile(a, b string) bool {
	x, _ := os.Stat(a)
	y, _ := os.Stat(b)
	return os.SameFile(x, y) // false if either is nil
}

// Unchanged reports that a file has been neither written nor replaced. It is false if either is nil.
func Unchanged(was, now fs.FileInfo) bool {
	return os.SameFile(was, now) && was.Size() == now.Size() && was.ModTime().Equal(now.ModTime())
}
