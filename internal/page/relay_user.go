package page

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// ownUsers are root, this process's user, and the one who became it by sudo or su.
// The browser, or the end of an SSH tunnel, belongs to one of them.
func ownUsers() []uint64 {
	users := []uint64{0, uint64(os.Geteuid())}
	login, _ := os.ReadFile("/proc/self/loginuid") // not every system has it
	for _, text := range []string{os.Getenv("SUDO_UID"), string(login)} {
		if id, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32); err == nil {
			users = append(users, id)
		}
	}
	return users
}

// checkUser says why the other end of a loopback connection is not a socket of one of the users.
// Only Linux tells.
func checkUser(c net.Conn, users []uint64) error {
	if runtime.GOOS != "linux" {
		return nil
	}
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return err
	}
	//lint:ignore SA1019 its replacement is a netlink client, for one look at each connection
	sockets, err := proc.NetTCP()
	if err != nil {
		return err
	}
	//lint:ignore SA1019 likewise
	mapped, _ := proc.NetTCP6() // the kernel may lack IPv6
	is := func(end net.Addr, ip net.IP, port uint64) bool {
		return end.String() == (&net.TCPAddr{IP: ip, Port: int(port)}).String()
	}
	for _, s := range append(sockets, mapped...) {
		switch isTheirs := is(c.RemoteAddr(), s.LocalAddr, s.LocalPort) && is(c.LocalAddr(), s.RemAddr, s.RemPort); {
		case !isTheirs, s.Inode == 0: // a closed socket is shown as root's
		case slices.Contains(users, s.UID):
			return nil
		default:
			return fmt.Errorf("this connection belongs to user %d", s.UID)
		}
	}
	return errors.New("this connection's user is unknown")
}
