package split

import (
	"crypto/x509"
	"net"
	"sync"
)

// Client is an open connection on which a certificate was presented.
type Client struct {
	From net.Addr
	Cert *x509.Certificate
}

// Clients lists the port's open connections that have a client certificate.
func (p *Port) Clients() (all []Client) {
	p.clients.Range(func(_, c any) bool {
		all = append(all, c.(Client))
		return true
	})
	return all
}

// listedConn leaves its port's list of clients when it is closed.
type listedConn struct {
	net.Conn
	list *sync.Map
}

// Close implements net.Conn.
func (c *listedConn) Close() error {
	c.list.Delete(c)
	return c.Conn.Close()
}
