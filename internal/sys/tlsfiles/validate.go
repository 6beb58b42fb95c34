package tlsfiles

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// Validate says everything that is wrong with the files as they are now, each
// problem with its setting: prefix ("" or "peer-") and etcd's name.
func (f Files) Validate(prefix string) []error { return f.validate(prefix, time.Now()) }

func (f Files) validate(prefix string, now time.Time) []error {
	var problems []error
	say := func(key string, err error) {
		if err != nil {
			problems = append(problems, input.FieldError{Key: prefix + key, Err: err})
		}
	}
	if f.Cert != "" && f.Key == "" {
		say("key-file", fmt.Errorf("%w, but %scert-file is set", input.ErrNotGiven, prefix))
	}
	if f.Key != "" && f.Cert == "" {
		say("cert-file", fmt.Errorf("%w, but %skey-file is set", input.ErrNotGiven, prefix))
	}
	if f.ClientCertAuth && f.CA == "" {
		say("client-cert-auth", fmt.Errorf("needs a %strusted-ca-file to verify client certificates", prefix))
	}
	cert, certErr := read(f.Cert)
	key, keyErr := read(f.Key)
	if certErr == nil && f.Cert != "" {
		certErr = checkCert(f.Cert, cert, now)
	}
	if keyErr == nil && certErr == nil && f.Cert != "" && f.Key != "" {
		keyErr = checkPair(f, cert, key)
	}
	say("cert-file", certErr)
	say("key-file", keyErr)
	say("trusted-ca-file", checkCA(f.CA, now))
	return problems
}

func read(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	return smallfile.ReadKeys(path)
}

func checkCert(path string, pem []byte, now time.Time) error {
	certs, err := certificates(pem)
	if err != nil {
		return fmt.Errorf("parsing %s: %w", path, err)
	}
	for _, cert := range certs { // an expired intermediate breaks the chain as surely
		if err := current(cert, now); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// checkPair keeps what a bad key file holds out of the message.
func checkPair(f Files, cert, key []byte) error {
	if _, err := tls.X509KeyPair(cert, key); err != nil {
		return fmt.Errorf("%s and %s are not a matching key and certificate: %w", f.Key, f.Cert, err)
	}
	return nil
}

// AfterCAExpiry is the remedy for an expired CA.
const AfterCAExpiry = "make a new CA, install it on every node and restart all agents (see `quorate manual tls#after-a-ca-has-expired`)"

// checkCA wants one authority that is in force; a bundle may keep old ones.
func checkCA(path string, now time.Time) error {
	if path == "" {
		return nil
	}
	certs, err := readCerts(path)
	if err != nil {
		return err
	}
	var expired []error
	for _, cert := range certs {
		if err := current(cert, now); err != nil {
			expired = append(expired, err)
		}
	}
	if len(expired) == len(certs) {
		if now.After(certs[0].NotAfter) {
			return fmt.Errorf("%s: %w; %s", path, errors.Join(expired...), AfterCAExpiry)
		}
		return fmt.Errorf("%s: %w", path, errors.Join(expired...))
	}
	return nil
}
