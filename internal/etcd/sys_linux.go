package etcd

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

func pidfdOpen(pid int) (int, error) { return unix.PidfdOpen(pid, 0) }

func reflink(dst, src *os.File) error { return unix.IoctlFileClone(int(dst.Fd()), int(src.Fd())) }

func mountedNoexec(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && st.Flags&unix.ST_NOEXEC != 0
}

// sameMount says that a rename leads from one directory into the other. One that
// is yet to be made, in the first, is on its mount.
func sameMount(dir, inner string) bool {
	var a, b unix.Statx_t
	const id = unix.STATX_MNT_ID // Linux 5.8; an older kernel leaves it out
	errInner := unix.Statx(unix.AT_FDCWD, inner, 0, id, &b)
	if errors.Is(errInner, fs.ErrNotExist) {
		return true
	}
	if err := errors.Join(errInner, unix.Statx(unix.AT_FDCWD, dir, 0, id, &a)); err != nil {
		return false
	}
	return a.Dev_major == b.Dev_major && a.Dev_minor == b.Dev_minor && a.Mnt_id == b.Mnt_id
}

// largestSegment returns the most bytes that one packet of a connection carries in either direction, or 0.
func largestSegment(conn net.Conn) (size int) {
	if secure, is := conn.(*tls.Conn); is {
		conn = secure.NetConn()
	}
	tcp, is := conn.(*net.TCPConn)
	if !is {
		return 0
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // it fails if the connection is closed
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				size = int(max(info.Snd_mss, info.Advmss))
			}
		})
	}
	return size
}
