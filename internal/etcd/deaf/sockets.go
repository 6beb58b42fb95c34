package deaf

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
	"golang.org/x/sys/unix"
)

// mark is the SO_RCVLOWAT of a deaf socket, in bytes: more than one connection
// brings in a moment, for then the reader would wake. The kernel lets the
// socket's buffer grow to hold it, and takes that memory only for what arrives;
// where it is short of it, it wakes the reader.
const mark = 1 << 20

var (
	// ErrRefused says that this machine does not let us reach an etcd's sockets.
	ErrRefused = errors.New("no permission to pause etcd's client connections")
	errNotHere = errors.New("the process is not listening on the client port")
)

// server is a process that listens for clients on a port. Its sockets are looked
// at by descriptors of our own, which keep them open: a look's must not outlast it.
type server struct {
	pid   int
	pidfd int
	port  uint16
	seen  map[string]bool // "descriptor socket:[inode]": known, and dealt with
	deaf  []socket        // those that we have made deaf
	ports []uint16        // others on which it listens
}

// socket is one of a server's: a descriptor of our own, and the server's, as its
// number and what it is.
type socket struct {
	fd           int
	number, link string
}

// has says that the server has not closed it.
func (s *server) has(c socket) bool {
	link, err := os.Readlink(s.dir() + "/" + c.number)
	return err == nil && link == c.link
}

func (s *server) dir() string { return fmt.Sprintf("/proc/%d/fd", s.pid) }

func open(pid int, port uint16) (*server, error) {
	fd, err := pidfdOpen(pid)
	if err != nil {
		return nil, fmt.Errorf("opening process %d: %w", pid, err)
	}
	return &server{pid: pid, pidfd: fd, port: port, seen: map[string]bool{}}, nil
}

// deafen makes the clients' sockets deaf that are not yet, but for those whose
// other end is spared.
func (s *server) deafen(spared []netip.AddrPort) error {
	return s.each(func(c socket) (keep bool, err error) {
		if slices.Contains(spared, addrOf(unix.Getpeername(c.fd))) {
			return false, nil
		}
		s.deaf = append(s.deaf, c) // before: whatever comes then, it is undone
		return true, setMark(c.fd, mark)
	})
}

// hear undoes deafen, and closes our descriptors.
func (s *server) hear() error {
	errs := slice.Map(s.deaf, func(c socket) error { return setMark(c.fd, 1) })
	closeAll(s.deaf)
	s.deaf, s.seen = nil, map[string]bool{}
	return errors.Join(errs...)
}

// hearAll undoes what anybody has done to any client's socket, and says to how many.
func (s *server) hearAll() (deaf int, err error) {
	err = s.each(func(c socket) (bool, error) {
		if now, err := unix.GetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT); err != nil || now <= 1 {
			return false, err
		}
		deaf++
		return false, setMark(c.fd, 1)
	})
	if errors.Is(err, errNotHere) { // it is about to end, or has just started
		err = nil
	}
	return deaf, err
}

func setMark(fd, bytes int) error {
	return os.NewSyscallError("setting SO_RCVLOWAT", unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVLOWAT, bytes))
}

// each calls do with each accepted client socket that has come since the last call;
// our descriptor of it is closed unless do keeps it. The error is errNotHere
// when the process does not listen on the port: it is another, or not ready.
func (s *server) each(do func(socket) (keep bool, err error)) error {
	dir := s.dir()
	names, err := namesIn(dir)
	if err != nil {
		return refused(err)
	}
	for _, name := range names {
		link, err := os.Readlink(dir + "/" + name)
		key := name + " " + link
		if err != nil || !strings.HasPrefix(link, "socket:") || s.seen[key] {
			continue // closed meanwhile, or none of ours
		}
		number, err := strconv.Atoi(name)
		if err != nil {
			return err
		}
		fd, err := s.duplicate(number)
		switch {
		case errors.Is(err, unix.EBADF):
			continue
		case err != nil:
			return refused(os.NewSyscallError("pidfd_getfd", err))
		}
		keep := false
		switch port, listens := addrOf(unix.Getsockname(fd)).Port(), isListening(fd); {
		case port == s.port && listens:
			s.seen[""] = true
		case port == s.port:
			keep, err = do(socket{fd, name, link})
		case port != 0 && listens:
			s.ports = append(s.ports, port)
		}
		if !keep {
			unix.Close(fd)
		}
		if err != nil {
			return err
		}
		s.seen[key] = true
	}
	if !s.seen[""] {
		return fmt.Errorf("process %d, port %d: %w", s.pid, s.port, errNotHere)
	}
	return nil
}

func namesIn(dir string) ([]string, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.Readdirnames(-1)
}

func isListening(fd int) bool {
	on, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
	return err == nil && on == 1
}

// addrOf is an address of a TCP socket; the zero one of any other.
func addrOf(a unix.Sockaddr, err error) netip.AddrPort {
	if err != nil {
		return netip.AddrPort{}
	}
	switch a := a.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// refused marks what is a matter of rights, and names the usual cause.
func refused(err error) error {
	if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.EACCES) && !errors.Is(err, unix.ENOSYS) {
		return err
	}
	return fmt.Errorf("%w: %w; if kernel.yama.ptrace_scope is above 0, set it to 0, or run quorate as root", ErrRefused, err)
}

// ownTo are the addresses of this process's own connections to that port, as who
// listens there sees them.
func ownTo(port uint16) []netip.AddrPort {
	names, err := namesIn("/proc/self/fd")
	if err != nil {
		return nil
	}
	var own []netip.AddrPort
	for _, name := range names {
		fd, err := strconv.Atoi(name)
		if err != nil || addrOf(unix.Getpeername(fd)).Port() != port {
			continue
		}
		if a := addrOf(unix.Getsockname(fd)); a.IsValid() {
			own = append(own, a)
		}
	}
	return own
}
