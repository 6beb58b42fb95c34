//go:build integration

package e2e

import (
	"bytes"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// wanLinks carries IPv4 packets between tun devices, because not every kernel has netem.
// The third byte of an address is its region. Region 0 is the test process, whose packets are
// never delayed or dropped.
type wanLinks struct {
	t      testing.TB
	oneWay time.Duration
	work   sync.WaitGroup
	ended  chan struct{}

	mu    sync.Mutex
	ports map[netip.Addr]*wanPort
	cut   map[[2]int]bool // by regions, the lower first
	off   map[int]bool
}

// wanPort is one tun device, and the packets on their way to it from other regions.
type wanPort struct {
	device  *os.File
	delayed chan wanPacket
}

type wanPacket struct {
	due  time.Time
	data []byte
}

func newWANLinks(t testing.TB, oneWay time.Duration) *wanLinks {
	l := &wanLinks{t: t, oneWay: oneWay, ended: make(chan struct{}), ports: map[netip.Addr]*wanPort{}, cut: map[[2]int]bool{}, off: map[int]bool{}}
	t.Cleanup(func() {
		close(l.ended)
		for _, p := range l.ports {
			p.device.Close()
		}
		l.work.Wait()
	})
	return l
}

// attach creates a tun device that receives the packets for these addresses.
func (l *wanLinks) attach(name string, addrs ...string) {
	l.t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(l.t, err)
	req, err := unix.NewIfreq(name)
	must(l.t, err)
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	must(l.t, unix.IoctlIfreq(fd, unix.TUNSETIFF, req))
	p := &wanPort{os.NewFile(uintptr(fd), name), make(chan wanPacket, 1<<14)}
	l.change(func() {
		for _, addr := range addrs {
			l.ports[netip.MustParseAddr(addr)] = p
		}
	})
	l.work.Go(func() { l.forward(p) })
	l.work.Go(func() { l.deliver(p) })
}

func (l *wanLinks) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// route returns the packet's destination, or nil if it is dropped, and whether it changes regions.
func (l *wanLinks) route(packet []byte) (to *wanPort, far bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 {
		return nil, false
	}
	a, b := int(min(packet[14], packet[18])), int(max(packet[14], packet[18]))
	l.mu.Lock()
	defer l.mu.Unlock()
	if a != 0 && (l.off[a] || l.off[b] || l.cut[[2]int{a, b}]) {
		return nil, false
	}
	return l.ports[netip.AddrFrom4([4]byte(packet[16:20]))], a != 0 && a != b
}

// forward sends on what leaves a device, until it is closed.
func (l *wanLinks) forward(from *wanPort) {
	buf := make([]byte, 1<<16)
	for {
		n, err := from.device.Read(buf)
		if err != nil {
			return
		}
		switch to, far := l.route(buf[:n]); {
		case to == nil:
		case !far:
			_, _ = to.device.Write(buf[:n]) // a device that is down loses it
		default:
			select {
			case to.delayed <- wanPacket{time.Now().Add(l.oneWay), bytes.Clone(buf[:n])}:
			default: // so does a full queue
			}
		}
	}
}

// deliver writes delayed packets when they are due, unless their link has been cut meanwhile.
func (l *wanLinks) deliver(p *wanPort) {
	for {
		select {
		case <-l.ended:
			return
		case packet := <-p.delayed:
			time.Sleep(time.Until(packet.due))
			if to, _ := l.route(packet.data); to != nil {
				_, _ = to.device.Write(packet.data)
			}
		}
	}
}
