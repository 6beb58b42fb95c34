package seal

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestHalfWrittenKeys: a key that cannot be read signs nothing, and says nothing about what is stored.
func TestHalfWrittenKeys(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func(dir, name string) []byte {
		text, err := os.ReadFile(filepath.Join(dir, name))
		check(err)
		return text
	}
	ours, other := t.TempDir(), t.TempDir()
	check(errors.Join(Generate(ours), Generate(other)))
	signature, err := New(Keys{SignKeyFile: filepath.Join(ours, "sign.pem")}).Sign([]byte("m"))
	check(err)
	half := filepath.Join(t.TempDir(), "half")
	check(os.WriteFile(half, append(read(other, "verify.pem"), read(ours, "verify.pem")[:40]...), 0o600))
	for _, keys := range []Keys{{VerifyKeyFiles: []string{half}}, {SignKeyFile: half}} {
		if err := New(keys).Verify([]byte("m"), signature); err == nil || errors.Is(err, ErrForged) {
			t.Errorf("verifying with %+v: %v", keys, err)
		}
	}
	if _, err := New(Keys{SignKeyFile: half}).Sign([]byte("m")); err == nil {
		t.Error("signing has succeeded")
	}
	if _, err := New(Keys{IdentityFile: half}).Decrypt(t.Context(), bytes.NewReader([]byte(intro))); !errors.Is(err, ErrIdentityUnread) || !errors.Is(err, ErrNoIdentity) {
		t.Errorf("decrypting: %v", err)
	}
}
