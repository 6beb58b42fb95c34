package split

import (
	"crypto/tls"
	"net"

	"golang.org/x/net/http2"
)

// openedConn is an HTTP/2 connection that looks new to a server, although awaitRequest has
// exchanged settings on it. Each side would take a second acknowledgement for an error, so the surplus
// ones are removed. It allows one reader and one writer at a time.
type openedConn struct {
	net.Conn
	state   tls.ConnectionState
	seen    []byte // read before the server took over
	ready   []byte // filtered, and not yet returned
	in, out ackFilter
}

// Read implements net.Conn.
func (c *openedConn) Read(p []byte) (int, error) {
	if c.seen != nil {
		c.ready, c.seen = c.in.filter(c.seen), nil
	}
	for len(c.ready) == 0 {
		c.ready = nil
		n, err := c.Conn.Read(p)
		if c.in.acks == 0 || n == 0 {
			return n, err
		}
		c.ready = c.in.filter(p[:n]) // a TLS connection repeats its error at the next read
	}
	n := copy(p, c.ready)
	c.ready = c.ready[n:]
	return n, nil
}

// Write implements net.Conn.
func (c *openedConn) Write(p []byte) (int, error) {
	if c.out.acks == 0 {
		return c.Conn.Write(p)
	}
	if _, err := c.Conn.Write(c.out.filter(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// frameHeaderSize covers the length (3 bytes), type, flags and stream (4 bytes).
const frameHeaderSize = 9

// ackFilter removes the first SETTINGS acknowledgements from a stream of frames.
type ackFilter struct {
	acks    int    // still to remove
	inFrame int    // bytes until the next frame's header
	header  []byte // incomplete, and held back
}

// filter returns what may pass of the next bytes, in a new slice.
func (f *ackFilter) filter(in []byte) (out []byte) {
	for f.acks > 0 && len(in) > 0 {
		if n := min(f.inFrame, len(in)); n > 0 {
			out, in, f.inFrame = append(out, in[:n]...), in[n:], f.inFrame-n
			continue
		}
		n := min(frameHeaderSize-len(f.header), len(in))
		if f.header, in = append(f.header, in[:n]...), in[n:]; len(f.header) < frameHeaderSize {
			break
		}
		h := f.header
		f.header, f.inFrame = nil, int(h[0])<<16|int(h[1])<<8|int(h[2])
		if f.inFrame == 0 && http2.FrameType(h[3]) == http2.FrameSettings && http2.Flags(h[4]).Has(http2.FlagSettingsAck) {
			f.acks--
		} else {
			out = append(out, h...)
		}
	}
	return append(out, in...)
}
