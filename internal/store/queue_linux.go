package store

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// queueDelay is how much delay an upload may add to a slow link. It is well below
	// redial.HangsAfter, so other requests neither time out nor reconnect.
	queueDelay = 250 * time.Millisecond
	// minQueue is what a connection may always have unacknowledged, in bytes.
	minQueue = 8 << 10
	// maxUnsent bounds what waits in the kernel for a receiver that reads slowly, in bytes.
	maxUnsent = 128 << 10
	// smallWrite is the size of a write that never waits: headers, pings and TLS alerts.
	smallWrite = 1 << 10
	queuePoll  = 5 * time.Millisecond
)

// shortQueue bounds a connection's unacknowledged bytes by what it delivers in queueDelay and a
// round trip. TCP alone fills the kernel's buffer and the slowest router's with megabytes. An upload
// then looks stalled while they drain, and the reads for claims wait behind it.
func (l *link) shortQueue(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	_ = raw.Control(func(fd uintptr) { // without these the queue is only longer
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
		l.free(int(fd), 0) // notes the handshake's round trip
	})
	return queued{c, raw, l}
}

type queued struct {
	net.Conn
	raw  syscall.RawConn
	link *link
}

func (q queued) Write(p []byte) (written int, err error) {
	for len(p)-written > smallWrite {
		var free int
		// raw.Write fails once the connection is closed or its deadline has passed.
		if err := q.raw.Write(func(fd uintptr) bool { free = q.link.free(int(fd), len(p)-written); return true }); err != nil {
			return written, err
		}
		if free < smallWrite {
			time.Sleep(queuePoll)
			continue
		}
		n, err := q.Conn.Write(p[written : written+free])
		if written += n; err != nil || written == len(p) {
			return written, err
		}
	}
	n, err := q.Conn.Write(p[written:])
	return written + n, err
}

// free returns how many of the wanted bytes may be written now. That is all of them if the
// kernel gives no statistics, or if the connection is broken, so that the write reports it.
func (l *link) free(fd, wanted int) int {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || info.State != unix.BPF_TCP_ESTABLISHED || info.Bytes_acked == 0 {
		return wanted
	}
	unacknowledged, err := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	if err != nil {
		return wanted
	}
	span := queueDelay + l.roundTrip(time.Duration(min(info.Min_rtt, info.Rtt))*time.Microsecond)
	allowed := max(minQueue, float64(info.Delivery_rate)*span.Seconds())
	return int(min(allowed-float64(unacknowledged), float64(wanted)))
}
