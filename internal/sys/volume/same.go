package volume

import "golang.org/x/sys/unix"

// Same reports that both paths exist on one device.
func Same(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}
