// Package local reaches this node's own ports without a DNS lookup, and without passing a router that translates its address.
package local

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"
)

// Host is this node. The zero value dials every address as it is.
type Host struct {
	Name   string `json:"Name"`   // by which others reach it
	Listen string `json:"Listen"` // the IP address that its ports are bound to
	Ports  []int  `json:"Ports"`  // another node may have the same name, with other ports
	// Translated says that Name is an IP address that no interface has. Any other one is dialled as it is.
	Translated bool `json:"Translated,omitempty"`
}

// hairpinLimit bounds a connection to this node's translated address. Many routers drop those, and
// a caller that waits for one does not see its own port open meanwhile.
const hairpinLimit = 200 * time.Millisecond

// Owns reports whether addr, as host:port, is one of this node's ports under its DNS name or translated address.
func (h Host) Owns(addr string) bool {
	name, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	isIndirect := h.Translated || net.ParseIP(name) == nil
	return name == h.Name && isIndirect && h.Address() != nil && slices.Contains(h.Ports, number)
}

// Address is where Dial reaches this node's ports, and where such a connection comes from. It is nil if that is unknown.
func (h Host) Address() net.IP {
	ip := net.ParseIP(h.Listen)
	if ip.IsUnspecified() { // Go listens on both IP versions for either wildcard
		return net.IPv4(127, 0, 0, 1)
	}
	return ip
}

// Dial connects to addr, and to one of this node's own ports where that is bound. If nothing listens
// there, it tries the name: an etcd that quorate did not start may be bound to another address.
// TLS on top of the connection still verifies the name.
func (h Host) Dial(ctx context.Context, d *net.Dialer, network, addr string) (net.Conn, error) {
	if !h.Owns(addr) {
		return d.DialContext(ctx, network, addr)
	}
	_, port, _ := net.SplitHostPort(addr)
	conn, err := d.DialContext(ctx, network, net.JoinHostPort(h.Address().String(), port))
	if err == nil {
		return conn, nil
	}
	if h.Translated {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hairpinLimit)
		defer cancel()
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
