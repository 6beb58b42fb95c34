package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/sys/local"
)

// Local is the member's machine, with etcd's ports.
func (c Config) Local() local.Host {
	return local.Host{Name: c.AdvertiseHost, Listen: c.ListenHost, Ports: []int{c.ClientPort, c.PeerPort}, Translated: c.Translated}
}

// From is the option of Dial for a client that runs on h.
func From(h local.Host) grpc.DialOption {
	return grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return h.Dial(ctx, new(net.Dialer), "tcp", addr)
	})
}

// Accepts reports why a new client on h cannot connect to the endpoint, or nil. It opens a connection
// and waits for the server's first HTTP/2 frame. It makes no request: a login is a Raft entry.
func Accepts(ctx context.Context, h local.Host, endpoint string, files TLSFiles) error {
	u, err := url.Parse(endpoint)
	if err != nil {
		return err
	}
	raw, err := h.Dial(ctx, new(net.Dialer), "tcp", u.Host)
	if err != nil {
		return err
	}
	defer raw.Close()
	conn := raw
	if files.Enabled() {
		if conn, _, err = files.Credentials().ClientHandshake(ctx, u.Host, raw); err != nil {
			return fmt.Errorf("TLS handshake: %w", err)
		}
		defer conn.Close()
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	// A write fails if etcd has rejected our certificate and closed. Only the read returns its alert.
	frames := http2.NewFramer(conn, conn)
	_, _ = io.WriteString(conn, http2.ClientPreface)
	_ = frames.WriteSettings()
	if _, err := frames.ReadFrame(); err != nil {
		return errors.Join(ctx.Err(), err)
	}
	return nil
}

// Handshake reports why a caller on h cannot complete a TLS handshake at addr, or nil.
func Handshake(ctx context.Context, h local.Host, addr string, files TLSFiles) error {
	cfg, err := files.clientConfig()
	if err != nil {
		return err
	}
	conn, err := dialTLS(ctx, h, addr, cfg)
	if err == nil {
		conn.Close()
	}
	return err
}

func dialTLS(ctx context.Context, h local.Host, addr string, cfg *tls.Config) (net.Conn, error) {
	raw, err := h.Dial(ctx, new(net.Dialer), "tcp", addr)
	if err != nil {
		return nil, err
	}
	cfg = cfg.Clone()
	cfg.ServerName, _, _ = net.SplitHostPort(addr)
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}
