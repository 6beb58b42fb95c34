// Package either serves one port with and without TLS, and remembers who connects without.
// Only --tls-convert uses it.
package either

import (
	"bufio"
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	// tlsHandshake is the first byte of a TLS connection. No HTTP request begins with it.
	tlsHandshake = 0x16
	// firstByteLimit is how long a client may stay silent.
	firstByteLimit = time.Minute
	// acceptPause follows a failed accept, for example when no file descriptor is free.
	acceptPause = 50 * time.Millisecond
	// remembered is for how long a client is listed after its last connection.
	remembered = time.Hour
	// maxListed bounds the list, which every agent's report carries.
	maxListed = 20
)

// Route gets each connection once its first byte has come, on a goroutine of its own. Accept
// returns its result, unless that is nil.
type Route func(c net.Conn, isTLS bool) net.Conn

// Clients are the hosts that connect without TLS. The zero value has none.
type Clients struct {
	mu    sync.Mutex
	hosts map[string]*cluster.PlainClient
}

// Listen returns a listener for the connections of l that route passes on.
func (cs *Clients) Listen(l net.Listener, route Route) net.Listener {
	return &listener{Listener: l, clients: cs, route: route, routed: make(chan net.Conn), closed: make(chan struct{})}
}

// List returns the connected hosts, and then the most recent others.
func (cs *Clients) List() []cluster.PlainClient {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	all, now := []cluster.PlainClient{}, time.Now()
	for host, c := range cs.hosts {
		if c.Open > 0 {
			c.Last = now
		}
		if now.Sub(c.Last) > remembered {
			delete(cs.hosts, host)
		} else {
			all = append(all, *c)
		}
	}
	slices.SortFunc(all, func(a, b cluster.PlainClient) int {
		return cmp.Or(b.Last.Compare(a.Last), strings.Compare(a.Host, b.Host))
	})
	return all[:min(len(all), maxListed)]
}

func (cs *Clients) count(from net.Addr, connections int) {
	host, _, _ := net.SplitHostPort(from.String())
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.hosts == nil {
		cs.hosts = map[string]*cluster.PlainClient{}
	}
	if cs.hosts[host] == nil {
		cs.hosts[host] = &cluster.PlainClient{Host: host}
	}
	cs.hosts[host].Open += connections
	cs.hosts[host].Last = time.Now()
}

type listener struct {
	net.Listener
	clients *Clients
	route   Route
	routed  chan net.Conn
	closed  chan struct{}
	begin   sync.Once
	end     sync.Once
}

// Accept starts the work at its first call: until then the port's owner is not ready to serve.
func (l *listener) Accept() (net.Conn, error) {
	l.begin.Do(func() { go l.acceptAll() })
	select {
	case c := <-l.routed:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.end.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

func (l *listener) acceptAll() {
	for {
		switch c, err := l.Listener.Accept(); {
		case err == nil:
			go l.pass(c)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			time.Sleep(acceptPause)
		}
	}
}

func (l *listener) pass(raw net.Conn) {
	c := &conn{Conn: raw, unread: bufio.NewReaderSize(raw, 16)}
	_ = raw.SetReadDeadline(time.Now().Add(firstByteLimit))
	first, err := c.unread.Peek(1)
	if err != nil || raw.SetReadDeadline(time.Time{}) != nil {
		raw.Close()
		return
	}
	isTLS := first[0] == tlsHandshake
	if !isTLS {
		l.clients.count(raw.RemoteAddr(), 1)
		c.ended = sync.OnceFunc(func() { l.clients.count(raw.RemoteAddr(), -1) })
	}
	if routed := l.route(c, isTLS); routed != nil {
		select {
		case l.routed <- routed:
		case <-l.closed:
			routed.Close()
		}
	}
}

// conn is a connection whose first byte has been looked at.
type conn struct {
	net.Conn
	unread *bufio.Reader
	ended  func() // nil with TLS
}

func (c *conn) Read(p []byte) (int, error) { return c.unread.Read(p) }

func (c *conn) Close() error {
	if c.ended != nil {
		c.ended()
	}
	return c.Conn.Close()
}
