//go:build !linux

package store

import "net"

// shortQueue needs Linux's TCP statistics.
func (*link) shortQueue(c net.Conn) net.Conn { return c }
