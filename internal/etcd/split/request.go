package split

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// mostBeforeRequest bounds what is kept of a connection. Beyond it the HTTP server takes over.
	mostBeforeRequest = 64 << 10
	// The protocol's initial limits, which hold until a server has sent its own.
	frameSize       = 16 << 10
	headerTableSize = 4 << 10
	// goAwayWait is how long a client may take to close after GOAWAY.
	goAwayWait = time.Second
)

// awaitRequest reads an HTTP/2 connection up to its first request, and returns it as if unread.
//
// A gRPC client sends no request before the server's SETTINGS, and may stay idle for days. So this
// function sends empty settings, acknowledges the client's, and answers pings.
func awaitRequest(ctx context.Context, conn *tls.Conn) (_ *openedConn, isGRPC bool, err error) {
	var seen bytes.Buffer
	from := io.TeeReader(conn, &seen)
	framer := http2.NewFramer(conn, from)
	framer.ReadMetaHeaders = hpack.NewDecoder(headerTableSize, nil)
	framer.MaxHeaderListSize = mostBeforeRequest
	framer.SetMaxReadFrameSize(frameSize)

	_ = conn.SetDeadline(time.Now().Add(handshakeLimit))
	if err := framer.WriteSettings(); err != nil {
		return nil, false, err
	}
	if _, err := io.CopyN(io.Discard, from, int64(len(http2.ClientPreface))); err != nil {
		return nil, false, err
	}
	if seen.String() != http2.ClientPreface {
		return nil, false, errors.New("no HTTP/2 preface")
	}
	_ = conn.SetDeadline(time.Time{})
	interrupt := context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) })
	isGRPC, acked, err := readToRequest(framer, &seen)
	if !interrupt() {
		return nil, false, ctx.Err()
	}
	return &openedConn{
		Conn:  conn,
		state: conn.ConnectionState(),
		seen:  seen.Bytes(),
		in:    ackFilter{acks: 1, inFrame: len(http2.ClientPreface)},
		out:   ackFilter{acks: acked},
	}, isGRPC, err
}

// readToRequest also returns how many SETTINGS frames it has acknowledged. It leaves whatever is
// unusual to the HTTP server, which knows the right reply.
func readToRequest(framer *http2.Framer, seen *bytes.Buffer) (isGRPC bool, acked int, err error) {
	for err == nil && seen.Len() < mostBeforeRequest {
		before := seen.Len()
		frame, unread := framer.ReadFrame()
		switch f := frame.(type) {
		case *http2.MetaHeadersFrame:
			return unread == nil && fromGRPCClient(f), acked, nil
		case *http2.SettingsFrame:
			if !f.IsAck() {
				acked, err = acked+1, framer.WriteSettingsAck()
			}
		case *http2.PingFrame:
			if seen.Truncate(before); !f.IsAck() {
				err = framer.WritePing(true, f.Data)
			}
		}
		if unread != nil {
			return false, acked, nil
		}
	}
	return false, acked, err
}

// fromGRPCClient reports that the request is gRPC, and has passed no HTTP proxy. A proxy may send
// other requests on the same connection.
func fromGRPCClient(f *http2.MetaHeadersFrame) bool {
	fields := f.RegularFields()
	return slices.ContainsFunc(fields, func(h hpack.HeaderField) bool {
		return h.Name == "content-type" && strings.HasPrefix(h.Value, "application/grpc")
	}) && !slices.ContainsFunc(fields, func(h hpack.HeaderField) bool {
		return h.Name == "via" || h.Name == "forwarded" || strings.HasPrefix(h.Name, "x-forwarded-")
	})
}

// sendAway tells the client that no request was processed, so it can repeat any elsewhere.
func sendAway(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(goAwayWait))
	if http2.NewFramer(conn, nil).WriteGoAway(0, http2.ErrCodeNo, nil) == nil {
		_, _ = io.Copy(io.Discard, conn) // closing over unread data would reset the connection
	}
}
