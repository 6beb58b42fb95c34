// Package redialtest is test support: a loopback relay that can forget its connections, as a NAT does.
package redialtest

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// Relay forwards TCP connections to a server.
type Relay struct {
	Addr string
	CA   []byte // of the server that Serve started, as PEM

	Accepted, Open atomic.Int64 // connections: so far, and not yet closed by the client
	Dropped        atomic.Int64 // bytes from clients
	Cut            atomic.Bool  // new connections are accepted, but never answered
	forgotten      atomic.Int64 // the connections up to this number
}

// Serve starts a TLS server behind a relay. It fails the test on a request in another
// major version of HTTP.
func Serve(t *testing.T, version int, h http.HandlerFunc) *Relay {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != version {
			t.Errorf("a request in %s, want HTTP/%d", r.Proto, version)
		}
		h(w, r)
	}))
	server.EnableHTTP2, server.Config.ErrorLog = version == 2, log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	r := Start(t, server.Listener.Addr().String())
	r.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return r
}

// Start relays to the server at an address until the test ends.
func Start(t *testing.T, server string) *Relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	r, ctx := &Relay{Addr: l.Addr().String()}, t.Context()
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(ctx, func() { _ = client.Close() })
			go r.relay(client, server)
		}
	}()
	return r
}

// Forget drops everything that is sent on the connections so far, and closes none.
func (r *Relay) Forget() { r.forgotten.Store(r.Accepted.Load()) }

func (r *Relay) relay(client net.Conn, address string) {
	defer client.Close()
	number, cut := r.Accepted.Add(1), r.Cut.Load()
	r.Open.Add(1)
	defer r.Open.Add(-1)
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	forward := func(to, from net.Conn) {
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			switch {
			case err != nil:
				return
			case !cut && number > r.forgotten.Load():
				_, _ = to.Write(buf[:n])
			case from == client:
				r.Dropped.Add(int64(n))
			}
		}
	}
	go forward(client, server)
	forward(server, client)
}

// Check tests a client of the relay: its requests share connections, and after one has hung for
// hangsAfter, the next succeeds while the first is still waiting.
func (r *Relay) Check(ctx context.Context, hangsAfter time.Duration, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	const healthy = 8
	for range healthy {
		if err := request(ctx); err != nil {
			return fmt.Errorf("while healthy: %w", err)
		}
	}
	if n := r.Accepted.Load(); n > healthy/2 { // HTTP/1.1 may dial just before a connection becomes idle
		return fmt.Errorf("%d connections for %d requests", n, healthy)
	}
	r.Forget()
	hung := make(chan error, 1)
	go func() { hung <- request(ctx) }()
	if !Eventually(func() bool { return r.Dropped.Load() > 0 }) {
		return errors.New("no request on a forgotten connection")
	}
	time.Sleep(hangsAfter + hangsAfter/4)
	if err := request(ctx); err != nil {
		return fmt.Errorf("after a request hung: %w", err)
	}
	select {
	case err := <-hung:
		return fmt.Errorf("the hung request has ended: %v", err)
	default:
	}
	cancel()
	if !Eventually(func() bool { return r.Open.Load() <= r.Accepted.Load()-r.forgotten.Load() }) {
		return errors.New("a forgotten connection is still open")
	}
	return nil
}

// Eventually reports whether a condition comes to hold within some seconds.
func Eventually(holds func() bool) bool {
	for deadline := time.Now().Add(5 * time.Second); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
