//go:build !linux

package etcd

import (
	"errors"
	"io/fs"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

func pidfdOpen(int) (int, error) { return -1, errors.New("adopting a process needs Linux") }

func reflink(_, _ *os.File) error { return errors.ErrUnsupported }

func mountedNoexec(string) bool { return false }

// sameMount compares devices: there are no bind mounts here.
func sameMount(dir, inner string) bool {
	var a, b unix.Stat_t
	err := unix.Stat(inner, &b)
	return errors.Is(err, fs.ErrNotExist) || err == nil && unix.Stat(dir, &a) == nil && a.Dev == b.Dev
}

func largestSegment(net.Conn) int { return 0 }
