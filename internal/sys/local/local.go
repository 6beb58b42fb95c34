// Package local reaches this node's own ports without a DNS lookup.
package local

import (
	"context"
	"net"
	"slices"
	"strconv"
)

// Host is this node. The zero value dials every address as it is.
type Host struct {
	Name   string `json:"Name"`   // by which others reach it; an IP address is dialled as it is
	Listen string `json:"Listen"` // the IP address that its ports are bound to
	Ports  []int  `json:"Ports"`  // another node may have the same name, with other ports
}

// Owns reports whether addr, as host:port, is one of this node's ports under its DNS name.
func (h Host) Owns(addr string) bool {
	name, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	return name == h.Name && net.ParseIP(name) == nil && net.ParseIP(h.Listen) != nil && slices.Contains(h.Ports, number)
}

// Dial connects to addr, and to one of this node's own ports where that is bound. If nothing listens
// there, it tries the name: an etcd that quorate did not start may be bound to another address.
// TLS on top of the connection still verifies the name.
func (h Host) Dial(ctx context.Context, d *net.Dialer, network, addr string) (net.Conn, error) {
	if !h.Owns(addr) {
		return d.DialContext(ctx, network, addr)
	}
	ip := net.ParseIP(h.Listen)
	if ip.IsUnspecified() { // Go listens on both IP versions for either wildcard
		ip = net.IPv4(127, 0, 0, 1)
	}
	_, port, _ := net.SplitHostPort(addr)
	conn, err := d.DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
	if err == nil {
		return conn, nil
	}
	if conn, byName := d.DialContext(ctx, network, addr); byName == nil {
		return conn, nil
	}
	return nil, err
}

// Dialer returns Dial for an http.Transport.
func (h Host) Dialer(d *net.Dialer) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		return h.Dial(ctx, d, network, addr)
	}
}
