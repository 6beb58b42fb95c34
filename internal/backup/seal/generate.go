package seal

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"filippo.io/age"
)

// Files are the files that Generate writes.
var Files = []string{"identity.txt", "recipient.txt", "sign.pem", "verify.pem"}

// Generate writes a new pair of each kind into a directory, none over a file
// that is there: identity.txt and sign.pem (0600), recipient.txt and verify.pem.
func Generate(dir string) error {
	files, err := newKeys()
	if err != nil {
		return fmt.Errorf("generating keys: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("generating keys: %w", err)
	}
	for _, f := range files { // before any: half a set would be in the way of the next try
		if _, err := os.Lstat(filepath.Join(dir, f.name)); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("generating keys: %s: %w", filepath.Join(dir, f.name), cmp.Or(err, error(syscall.EEXIST)))
		}
	}
	for i, f := range files {
		if err := f.write(dir); err != nil {
			for _, before := range files[:i] { // half a set is none
				err = errors.Join(err, os.Remove(filepath.Join(dir, before.name)))
			}
			return fmt.Errorf("generating keys: %w", err)
		}
	}
	return nil
}

// keyFile is one file to write; secret ones are for their owner alone.
type keyFile struct {
	name string
	mode fs.FileMode
	text []byte
}

// Pair is a secret file of a key directory, and the public file that follows from it.
type Pair struct {
	Secret, Public string
	New            func() (secret []byte, err error)
	Derive         func(secret []byte) (public []byte, err error)
}

// Pairs are the keys that encrypt and sign backups.
var Pairs = []Pair{{"identity.txt", "recipient.txt", newIdentity, recipientOf}, {"sign.pem", "verify.pem", newSignKey, verifyKeyOf}}

// newKeys makes both pairs in memory: nothing is written of half a set.
func newKeys() (files []keyFile, err error) {
	for _, p := range Pairs {
		secret, err := p.New()
		if err != nil {
			return nil, err
		}
		public, err := p.Derive(secret)
		if err != nil {
			return nil, err
		}
		files = append(files, keyFile{p.Secret, 0o600, secret}, keyFile{p.Public, 0o644, public})
	}
	return files, nil
}

func newIdentity() ([]byte, error) {
	//lint:ignore SA1019 recipientOf expects an X25519 key
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, err
	}
	return []byte(identity.String() + "\n"), nil
}

func recipientOf(secret []byte) ([]byte, error) {
	identity, err := age.ParseX25519Identity(string(bytes.TrimSpace(secret)))
	if err != nil { // which may quote the secret
		return nil, errors.New("want one X25519 age identity")
	}
	return []byte(identity.Recipient().String() + "\n"), nil
}

func newSignKey() ([]byte, error) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

func verifyKeyOf(secret []byte) ([]byte, error) {
	private, err := parseSignKey("sign.pem", secret)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKIXPublicKey(private.Public())
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}), err
}

// write creates the file; one that is there stays as it is.
func (k keyFile) write(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, k.name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, k.mode)
	if err != nil {
		return err
	}
	_, err = f.Write(k.text)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return err
}
