package seal

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/sys/smallfile"
)

// Sign returns the ed25519 signature of the message, 64 bytes; nil when no
// signing key is named. A message names its own kind first ("quorate segment
// v1\n…"), so that no signature counts for something of another kind.
func (s *Sealer) Sign(message []byte) ([]byte, error) {
	if !s.Signs() {
		return nil, s.Downgrade()
	}
	key, err := s.signKey()
	if err != nil {
		return nil, fmt.Errorf("signing: backup-sign-key-file: %w", err)
	}
	return ed25519.Sign(key, message), nil
}

// Verify says that a trusted key has signed the message. An empty signature is
// none: ErrUnsigned where one is demanded. A wrong one is ErrForged, whatever
// is allowed. Where no key is named everything passes. Any other error is about
// the key files and says nothing of the message.
func (s *Sealer) Verify(message, signature []byte) error {
	if err := s.unverifiable(signature); err != nil {
		return err
	}
	if !s.Verifies() {
		return nil
	}
	if len(signature) == 0 {
		if s.keys.AllowUnsigned {
			return nil
		}
		return ErrUnsigned
	}
	trusted, err := s.trusted()
	if err != nil {
		return fmt.Errorf("verifying: reading the trusted keys: %w", err)
	}
	if !slices.ContainsFunc(trusted, func(key ed25519.PublicKey) bool { return ed25519.Verify(key, message, signature) }) {
		return ErrForged
	}
	return nil
}

// Signer is a short name of the signing key, for people: the first 8 bytes of
// its public half's SHA-256, in hex. It is empty when nothing is signed.
// Every snapshot begins with this call, so it also fails for a Downgrade.
func (s *Sealer) Signer() (string, error) {
	if err := s.Downgrade(); err != nil || !s.Signs() {
		return "", err
	}
	key, err := s.signKey()
	if err != nil {
		return "", fmt.Errorf("identifying the signing key: backup-sign-key-file: %w", err)
	}
	return shortName(key.Public().(ed25519.PublicKey)), nil
}

// Refuses says that this sealer signs, and yet does not trust what the key of that
// short name has signed, "" for nobody: its own has been replaced. While a key file
// is unreadable nobody can say, and it is false.
func (s *Sealer) Refuses(signer string) bool {
	switch {
	case !s.Signs():
		return false
	case signer == "":
		return s.Demands()
	}
	trusted, err := s.trusted()
	return err == nil && !slices.ContainsFunc(trusted, func(key ed25519.PublicKey) bool { return shortName(key) == signer })
}

func shortName(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

func (s *Sealer) signKey() (ed25519.PrivateKey, error) {
	text, err := readKeys(s.keys.SignKeyFile)
	if err != nil {
		return nil, err
	}
	return s.parsedSignKey.of(text, func() (ed25519.PrivateKey, error) { return parseSignKey(s.keys.SignKeyFile, text) })
}

func parseSignKey(name string, text []byte) (ed25519.PrivateKey, error) {
	block, _ := pem.Decode(smallfile.Tidy(text))
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("%s: want a PEM PRIVATE KEY, as written by `openssl genpkey -algorithm ed25519`", name)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	private, ok := key.(ed25519.PrivateKey)
	if err != nil || !ok {
		return nil, fmt.Errorf("%s: want an ed25519 key, as written by `openssl genpkey -algorithm ed25519`", name)
	}
	return private, nil
}

// HasSigner reports that the text of a verify.pem has the key of that short name.
func HasSigner(text []byte, signer string) bool {
	keys, _ := parseVerifyKeys("", text)
	return slices.ContainsFunc(keys, func(key ed25519.PublicKey) bool { return shortName(key) == signer })
}

func verifyKeys(name string) ([]ed25519.PublicKey, error) {
	text, err := readKeys(name)
	if err != nil {
		return nil, err
	}
	return parseVerifyKeys(name, text)
}

func parseVerifyKeys(name string, text []byte) ([]ed25519.PublicKey, error) {
	var all []ed25519.PublicKey
	for block, rest := pem.Decode(smallfile.Tidy(text)); block != nil; block, rest = pem.Decode(rest) {
		key, err := x509.ParsePKIXPublicKey(block.Bytes)
		public, ok := key.(ed25519.PublicKey)
		if err != nil || !ok {
			return nil, fmt.Errorf("%s: contains a PEM %s: want only ed25519 PUBLIC KEYs, as written by `openssl pkey -pubout`", name, block.Type)
		}
		all = append(all, public)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: want PEM PUBLIC KEYs, as written by `openssl pkey -pubout`", name)
	}
	if bytes.Count(text, []byte("-----BEGIN ")) > len(all) { // what that key has signed would pass for forged
		return nil, fmt.Errorf("%s: contains an incomplete PEM block; the file may be half written", name)
	}
	return all, nil
}
