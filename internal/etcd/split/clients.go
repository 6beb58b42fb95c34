package split

import (
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// goneFor outlasts Prometheus's default scrape interval, so that it sees a client that connects briefly.
	goneFor = 75 * time.Second
	maxGone = 1024
)

// Client is a connection on which a certificate was presented.
type Client struct {
	Host   string
	Cert   *x509.Certificate
	Closed time.Time // zero while it is open
}

// Clients lists the port's connections that have a client certificate: the open ones, and for
// each host and certificate the last one that was closed lately.
func (p *Port) Clients() []Client { return p.clients.list(time.Now()) }

// clients changes only when a connection opens or closes, so it costs a request nothing.
type clients struct {
	mu   sync.Mutex
	open map[net.Conn]Client
	gone map[goneKey]Client
}

type goneKey struct{ host, signature string }

func newClients() *clients {
	return &clients{open: map[net.Conn]Client{}, gone: map[goneKey]Client{}}
}

func (cs *clients) add(conn net.Conn, cert *x509.Certificate) {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.open[conn] = Client{Host: host, Cert: cert}
}

func (cs *clients) remove(conn net.Conn, now time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c, listed := cs.open[conn]
	delete(cs.open, conn)
	if listed && len(cs.gone) < maxGone {
		c.Closed = now
		cs.gone[goneKey{c.Host, string(c.Cert.Signature)}] = c
	}
}

func (cs *clients) list(now time.Time) []Client {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.gone, func(_ goneKey, c Client) bool { return now.Sub(c.Closed) > goneFor })
	return slices.AppendSeq(slices.Collect(maps.Values(cs.open)), maps.Values(cs.gone))
}

// listedConn tells its port's clients when it is closed.
type listedConn struct {
	net.Conn
	clients *clients
}

// Close implements net.Conn.
func (c *listedConn) Close() error {
	c.clients.remove(c, time.Now())
	return c.Conn.Close()
}
