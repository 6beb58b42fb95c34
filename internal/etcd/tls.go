package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/quorate/quorate/internal/sys/smallfile"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// clientConfig reads the files as they are now.
func (t TLSFiles) clientConfig() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CA != "" {
		pem, err := smallfile.ReadKeys(t.CA)
		if err != nil {
			return nil, fmt.Errorf("reading the certificate authority: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("reading the certificate authority: no certificate in %s", t.CA)
		}
	}
	if t.Cert != "" || t.Key != "" {
		pair, err := tlsfiles.LoadPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("reading the client certificate: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// freshTLS is a client's TLS whose files are read for every handshake, so that
// renewed certificates and a new authority count from the next connection on.
type freshTLS struct {
	credentials.TransportCredentials
	files TLSFiles
}

// Credentials are for gRPC connections: each handshake reads the files, and wants the
// name or the address that was dialled in the server's certificate. Without files
// they trust the system's roots.
func (t TLSFiles) Credentials() credentials.TransportCredentials {
	return freshTLS{credentials.NewTLS(nil), t}
}

func (f freshTLS) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	cfg, err := f.files.clientConfig()
	if err != nil {
		return nil, nil, err
	}
	conn, info, err := credentials.NewTLS(cfg).ClientHandshake(ctx, authority, raw)
	if !f.files.OrPlain || !tlsfiles.NoTLS(err) {
		return conn, info, err
	}
	if conn, err = new(net.Dialer).DialContext(ctx, "tcp", raw.RemoteAddr().String()); err != nil {
		return nil, nil, err
	}
	return insecure.NewCredentials().ClientHandshake(ctx, authority, conn)
}

func (f freshTLS) Clone() credentials.TransportCredentials { return f }
