package deaf

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// A gRPC server that stops in order tells each client to go elsewhere (GOAWAY) and
// asks for a sign of life right behind it (PING). A client that has sent this has read
// both, and begins nothing on that connection any more. Until then it may: a busy one
// for a long time. Under TLS nobody can see that, nor need we: there etcd's server is
// another one, which names the last request that it takes in its GOAWAY, and a client
// sends those after it elsewhere by itself.
var understood = []byte{0, 0, 8, 6, 1, 0, 0, 0, 0, 1, 6, 1, 8, 0, 3, 3, 9}

// part keeps the clients deaf until each has understood that the etcd stops, or the
// hold ends, and returns those that have. What they had sent before is served then.
func (s *server) part(o order, over <-chan time.Time, orders <-chan order) (told []socket, err error) {
	pause := time.Tick(lookPause)
	for {
		select {
		case next, ok := <-orders:
			if o.isEndedBy(next, ok) {
				return told, nil
			}
		case <-over:
			return told, nil
		case <-pause:
		}
		if err = s.deafen(o.Spared); err != nil {
			return told, err
		}
		var deaf []socket
		for _, c := range s.deaf {
			if !s.knows(c) {
				deaf = append(deaf, c)
				continue
			}
			told = append(told, c)
			err = errors.Join(err, setMark(c.fd, 1))
		}
		if s.deaf = deaf; len(deaf) == 0 || err != nil {
			return told, err
		}
	}
}

// knows says that a client begins nothing any more on its connection: it has
// understood, or one of the two has closed it. What waits to be read stays there.
func (s *server) knows(c socket) bool {
	if !established(c.fd) || !s.has(c) {
		return true
	}
	waiting, err := unreadBytes(c.fd)
	if err != nil || waiting < len(understood) {
		return false
	}
	buf := make([]byte, waiting)
	n, _, err := unix.Recvfrom(c.fd, buf, unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return err == nil && bytes.Contains(buf[:n], understood)
}

// seeOff is the whole of it: the etcd is told to stop after the first answer; the
// second one comes when its clients know; and their connections are closed on another
// order, for what they have begun takes its time.
func (s *server) seeOff(o order, over <-chan time.Time, orders <-chan order, say func(answer)) {
	var told []socket
	var err error
	if !o.Secure {
		if err := s.deafen(o.Spared); err != nil {
			say(answerOf(0, errors.Join(err, s.hear())))
			return
		}
	}
	say(answerOf(len(s.deaf), nil))
	if !o.Secure {
		told, err = s.part(o, over, orders)
	}
	left := len(s.deaf)
	err = errors.Join(err, s.hear())
	say(answerOf(left, err))
	defer func() { closeAll(told) }()
	for {
		select {
		case next, ok := <-orders:
			switch {
			case !o.isEndedBy(next, ok):
				continue
			case next.End && o.Secure:
				told = s.others(o.Spared)
			}
			if next.End {
				shutAll(told)
				say(answerOf(len(told), nil))
			}
		case <-time.After(unasked):
		}
		return
	}
}

// others are all clients but for the spared ones.
func (s *server) others(spared []netip.AddrPort) (all []socket) {
	_ = s.each(func(c socket) (bool, error) { // an etcd that stops takes no new ones, which is an error elsewhere
		if slices.Contains(spared, addrOf(unix.Getpeername(c.fd))) {
			return false, nil
		}
		all = append(all, c)
		return true, nil
	})
	return all
}

func shutAll(all []socket) {
	for _, c := range all {
		_ = unix.Shutdown(c.fd, unix.SHUT_RDWR) // one that has ended says so
	}
}

func closeAll(all []socket) {
	for _, c := range all {
		_ = unix.Close(c.fd)
	}
}
