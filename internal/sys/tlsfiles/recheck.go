package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
)

// Recheck returns why a handshake would now reject the client of an open connection, or nil.
// server comes from Files.Server.
func Recheck(server *tls.Config, open tls.ConnectionState) error {
	now, err := server.GetConfigForClient(nil)
	if err != nil {
		return err
	}
	if chain := open.PeerCertificates; now.ClientAuth == tls.RequireAndVerifyClientCert {
		if len(chain) == 0 {
			return errors.New("the client presented no certificate")
		}
		_, err = chain[0].Verify(x509.VerifyOptions{Roots: now.ClientCAs, Intermediates: pool(chain[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	}
	if err == nil && now.VerifyConnection != nil {
		err = now.VerifyConnection(open)
	}
	return err
}

// Either is the first server, which also admits the clients of the second. Both come from Files.Server.
func Either(first, second *tls.Config) *tls.Config {
	both := first.Clone()
	both.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		now, err := first.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		now.ClientAuth, now.ClientCAs = tls.RequireAnyClientCert, nil
		now.VerifyConnection = func(open tls.ConnectionState) error {
			if err := Recheck(first, open); err != nil && Recheck(second, open) != nil {
				return err
			}
			return nil
		}
		return now, nil
	}
	return both
}
