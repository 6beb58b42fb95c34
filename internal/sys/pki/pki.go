// Package pki is quorate's own certificate authority (CA). A CA directory holds two CAs:
// one for etcd's client port and the agent's port, and one for etcd's peer port. Only
// members get certificates from the second, so no client can act as a peer.
package pki

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/smallfile"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// The two CAs. Each is NAME.crt, the trusted certificates, and NAME.key, the key of the one that signs.
const (
	mainCA = "ca"
	peerCA = "peer-ca"
)

// CAFiles are the files of a CA directory.
var CAFiles = []string{mainCA + ".crt", mainCA + ".key", peerCA + ".crt", peerCA + ".key"}

const (
	caLife = 10 * 365 * 24 * time.Hour
	skew   = time.Hour // certificates are backdated by this, for clocks that are behind
)

// Init creates both CAs in dir. If dir holds any of their files, the error is fs.ErrExist.
func Init(dir string) error {
	for _, name := range CAFiles {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s: %w; a CA is never overwritten", filepath.Join(dir, name), fs.ErrExist)
		}
	}
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, name := range []string{mainCA, peerCA} {
		key, err := NewKey()
		if err != nil {
			return err
		}
		cert, err := SelfSign(name, key)
		if err != nil {
			return err
		}
		if err := durable.CreateFile(filepath.Join(dir, name+".key"), key, 0o600); err != nil {
			return err
		}
		if err := durable.CreateFile(filepath.Join(dir, name+".crt"), cert, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// SelfSign makes the certificate of a new CA, "ca" or "peer-ca", for a key from NewKey.
func SelfSign(name string, key []byte) ([]byte, error) {
	// The suffix tells a CA from its successor, in a bundle and in error messages.
	return authority{}.certify(&x509.Certificate{Subject: pkix.Name{CommonName: "quorate " + name + " " + rand.Text()[:8]},
		IsCA: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}, key, time.Now(), caLife)
}

// Check says why dir cannot issue a node's certificates.
func Check(dir string) error {
	_, err := load(dir, mainCA)
	if err == nil {
		_, err = load(dir, peerCA)
	}
	if advice := access.SecretAdvice(err, dir); advice != "" {
		return fmt.Errorf("%w%s", err, advice)
	}
	return err
}

// TrustedAsPeer reports whether the peer port trusts a certificate, given with its intermediates.
func TrustedAsPeer(dir string, chain ...*x509.Certificate) bool {
	bundle, err := smallfile.ReadKeys(filepath.Join(dir, peerCA+".crt"))
	return err == nil && trusts(bundle, chain...)
}

func trusts(bundle []byte, chain ...*x509.Certificate) bool {
	o := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	o.Roots.AppendCertsFromPEM(bundle)
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(o)
	return err == nil
}

// authority is one CA. The zero value signs a certificate with that certificate's own key.
type authority struct {
	bundle []byte // PEM: every trusted CA, including cert
	cert   *x509.Certificate
	key    any
}

// load finds the certificate that belongs to the key. During a replacement the bundle has two.
func load(dir, name string) (authority, error) {
	path := filepath.Join(dir, name)
	bundle, err := smallfile.ReadKeys(path + ".crt")
	key, keyErr := smallfile.ReadKeys(path + ".key")
	err = cmp.Or(err, keyErr)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; want a directory made by `quorate keygen` or `quorate tls init`", err)
	}
	if err != nil {
		return authority{}, err
	}
	a := authority{}
	problem := fmt.Errorf("%s.key is not the key of any certificate in %s.crt", path, path)
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" { // the bundle is handed out
			continue
		}
		one := pem.EncodeToMemory(block)
		a.bundle = append(a.bundle, one...)
		switch pair, err := tls.X509KeyPair(one, key); {
		case err != nil:
		case pair.Leaf.Version > 1 && !pair.Leaf.IsCA:
			problem = fmt.Errorf("%s.crt: %q is not a CA", path, pair.Leaf.Subject.CommonName)
		case time.Now().After(pair.Leaf.NotAfter):
			problem = fmt.Errorf("%s.crt: %q expired on %s; %s", path, pair.Leaf.Subject.CommonName, pair.Leaf.NotAfter.UTC().Format(time.RFC3339), tlsfiles.AfterCAExpiry)
		default:
			a.cert, a.key = pair.Leaf, pair.PrivateKey
		}
	}
	if a.cert == nil {
		return authority{}, problem
	}
	return a, nil
}

// NewKey makes a private key, in PEM.
func NewKey() ([]byte, error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), err
}

// sign makes a key and its certificate, both in PEM.
func (a authority) sign(c *x509.Certificate, now time.Time, life time.Duration) (cert, key []byte, err error) {
	if key, err = NewKey(); err == nil {
		cert, err = a.certify(c, key, now, life)
	}
	return cert, key, err
}

// certify makes the certificate of a key from NewKey.
func (a authority) certify(c *x509.Certificate, key []byte, now time.Time, life time.Duration) ([]byte, error) {
	var parsed any
	if block, _ := pem.Decode(key); block != nil {
		parsed, _ = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	private, ok := parsed.(*ecdsa.PrivateKey)
	if !ok {
		return nil, errors.New("want an ECDSA key in PKCS #8 PEM")
	}
	if a.cert == nil {
		a.cert, a.key = c, private
	}
	c.NotBefore, c.NotAfter, c.BasicConstraintsValid = now.Add(-skew), now.Add(life), true
	c.KeyUsage |= x509.KeyUsageDigitalSignature
	cert, err := x509.CreateCertificate(rand.Reader, c, a.cert, &private.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("signing the certificate of %s: %w", c.Subject.CommonName, err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), nil
}

// Issued names the files that Issue writes to out.
func Issued(out string) tlsfiles.Files {
	return tlsfiles.Files{Cert: filepath.Join(out, "tls.crt"), Key: filepath.Join(out, "tls.key"), CA: filepath.Join(out, "ca.crt")}
}

// CheckIssued says why out does not hold what Issue writes.
func CheckIssued(out string) error {
	if _, err := os.Stat(Issued(out).Cert); errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%s: %w; run this as a user that can read it, or use a directory written by `quorate tls issue --out`", out, fs.ErrPermission)
	} else if err != nil {
		return fmt.Errorf("%w; want the agents' --tls-dir, or a directory written by `quorate tls issue --out`", err)
	}
	return nil
}

// IsCADir reports whether dir was made by Init, and not by Issue.
func IsCADir(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, mainCA+".key"))
	return dir != "" && err == nil && CheckIssued(dir) != nil
}

// Issue writes a client certificate with a role to out, replacing an earlier one.
func Issue(dir, out, name string, role Role, life time.Duration) error {
	return issue(dir, out, role.subject(name), life)
}

// IssueForPassword is Issue for a client that logs in to etcd with a password. The name is the organization,
// because with authentication enabled, etcd's HTTP/JSON API refuses a certificate that has a common name.
func IssueForPassword(dir, out, name string, life time.Duration) error {
	subject := Client.subject("")
	subject.Organization = []string{name}
	return issue(dir, out, subject, life)
}

// IssueTemporary is Issue for a command's own certificate, which outlasts the command and is never renewed.
func IssueTemporary(dir, out, name string, role Role) error {
	subject := role.subject(name)
	subject.OrganizationalUnit = append(subject.OrganizationalUnit, temporaryUnit)
	return issue(dir, out, subject, 7*24*time.Hour)
}

func issue(dir, out string, subject pkix.Name, life time.Duration) error {
	a, err := load(dir, mainCA)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(out, mainCA+".key")); err == nil {
		return fmt.Errorf("%s holds a CA's key, which must not be handed out; write the certificate to another directory", out)
	}
	cert, key, err := a.sign(&x509.Certificate{Subject: subject, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, time.Now(), life)
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(out, 0o700); err != nil {
		return err
	}
	f := Issued(out)
	return errors.Join(durable.WriteFile(f.CA, a.bundle, 0o644), durable.WriteFile(f.Key, key, 0o600), durable.WriteFile(f.Cert, cert, 0o644))
}

// CAExpiry returns when the CA that Issue signs with expires.
func CAExpiry(dir string) (time.Time, error) {
	a, err := load(dir, mainCA)
	if err != nil {
		return time.Time{}, err
	}
	return a.cert.NotAfter, nil
}

// signed reports whether this very CA signed c, rather than another one in the bundle.
func (a authority) signed(c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, a.cert.RawSubject) && c.CheckSignatureFrom(a.cert) == nil
}
