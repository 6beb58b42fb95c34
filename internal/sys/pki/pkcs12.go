package pki

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"path/filepath"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/quorate/quorate/internal/sys/durable"
)

// PKCS12 names the files that WritePKCS12 writes to out.
func PKCS12(out string) (file, passwordFile string) {
	return filepath.Join(out, "tls.p12"), filepath.Join(out, "tls.p12.password")
}

// WritePKCS12 packs the certificate and key that Issue wrote to out, for a browser.
// The password is new each time.
func WritePKCS12(out string) error {
	issued := Issued(out)
	pair, err := tls.LoadX509KeyPair(issued.Cert, issued.Key)
	if err != nil {
		return fmt.Errorf("reading the issued certificate: %w", err)
	}
	password := rand.Text()
	packed, err := pkcs12.Modern2023.Encode(pair.PrivateKey, pair.Leaf, nil, password)
	if err != nil {
		return fmt.Errorf("encoding PKCS#12: %w", err)
	}
	file, passwordFile := PKCS12(out)
	if err := durable.WriteFile(passwordFile, []byte(password+"\n"), 0o600); err != nil {
		return err
	}
	return durable.WriteFile(file, packed, 0o600)
}
