// Package split divides the connections of one TLS port between a gRPC server and an HTTP server.
//
// gRPC's own transport is faster than Go's HTTP server, and can drain. It serves nothing but gRPC,
// so it gets only the connections of gRPC clients. The HTTP server gets all others, and must serve
// gRPC too. See DESIGN.md.
package split

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"time"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	handshakeLimit = 10 * time.Second
	// acceptPause follows a failed accept, for example when no file descriptor is free.
	acceptPause = 50 * time.Millisecond
)

// Port accepts TLS connections, and passes each to one of two listeners.
type Port struct {
	// GRPC is for a gRPC server with Credentials, and HTTP for a server that Prepare has set up.
	GRPC, HTTP *queue

	tcp     net.Listener
	ctx     context.Context
	cancel  context.CancelFunc
	clients *clients
}

// New returns a Port that accepts nothing before Serve.
func New(l net.Listener) *Port {
	p := &Port{tcp: l, GRPC: newQueue(l.Addr()), HTTP: newQueue(l.Addr()), clients: newClients()}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Close stops listening, and sends away the clients that have made no request yet.
// The two servers close their own listeners and connections.
func (p *Port) Close() error {
	p.cancel()
	return p.tcp.Close()
}

// offersHTTP1 is the context key of a *bool that the handshake sets.
type offersHTTP1 struct{}

// Serve accepts connections until Close. It reports each failed handshake to rejected.
func (p *Port) Serve(config *tls.Config, rejected func(*tls.Conn, error)) {
	config = config.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		*hello.Context().Value(offersHTTP1{}).(*bool) = slices.Contains(hello.SupportedProtos, "http/1.1")
		return nil, nil
	}
	for {
		conn, err := p.tcp.Accept()
		switch {
		case err == nil:
			go p.route(tls.Server(&listedConn{conn, p.clients}, config), rejected)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			clock.Sleep(p.ctx, acceptPause)
		}
	}
}

func (p *Port) route(conn *tls.Conn, rejected func(*tls.Conn, error)) {
	var general bool
	ctx, cancel := context.WithTimeout(context.WithValue(p.ctx, offersHTTP1{}, &general), handshakeLimit)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		rejected(conn, err)
		conn.Close()
		return
	}
	if certs := conn.ConnectionState().PeerCertificates; len(certs) > 0 {
		p.clients.add(conn.NetConn(), certs[0])
	}
	if general || conn.ConnectionState().NegotiatedProtocol != http2.NextProtoTLS {
		if !p.HTTP.pass(conn) {
			conn.Close()
		}
		return
	}
	opened, isGRPC, err := awaitRequest(p.ctx, conn)
	to := p.HTTP
	if isGRPC {
		to = p.GRPC
	}
	if err != nil || !to.pass(opened) {
		sendAway(conn)
	}
}
