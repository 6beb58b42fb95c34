package deaf

import (
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// Disconnect ends the client connections of the process that listens on the port, so that every
// request and stream on them fails at once. The caller's own connections stay. It works even if
// the process is stuck in the kernel, where a signal would not close them. A process needs no
// permission to disconnect its own clients.
func Disconnect(pid int, port uint16) error {
	s := &server{pid: pid, port: port, seen: map[string]bool{}}
	var spared []netip.AddrPort
	if pid != os.Getpid() {
		var err error
		if s, err = open(pid, port); err != nil {
			return refused(err)
		}
		defer unix.Close(s.pidfd)
		spared = ownTo(port)
	}
	return s.each(func(c socket) (bool, error) {
		if !slices.Contains(spared, addrOf(unix.Getpeername(c.fd))) {
			_ = unix.Shutdown(c.fd, unix.SHUT_RDWR) // it fails if the client has gone
		}
		return false, nil
	})
}

// duplicate returns a descriptor of our own for one of the server's.
func (s *server) duplicate(number int) (int, error) {
	if s.pid == os.Getpid() && s.pidfd == 0 {
		return unix.FcntlInt(uintptr(number), unix.F_DUPFD_CLOEXEC, 0)
	}
	return pidfdGetfd(s.pidfd, number)
}
