package tlsfiles

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"slices"
	"testing"
	"time"
)

func TestCAIdentity(t *testing.T) {
	a, b := newCA(t, "ca"), newCA(t, "ca")
	renewal := template("ca", time.Now().Add(48*time.Hour))
	der, err := x509.CreateCertificate(rand.Reader, renewal, renewal, &a.key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	identity := CAIdentity(a.path)
	of := func(pems ...[]byte) string {
		put(t, a.path, slices.Concat(pems...))
		return identity()
	}
	first, renewed := of(a.pem), block("CERTIFICATE", der)
	for name, file := range map[string][]byte{
		"renewed":             renewed,
		"beside its renewal":  slices.Concat(a.pem, renewed),
		"saved on Windows":    slices.Concat([]byte("\ufeff"), bytes.ReplaceAll(a.pem, []byte("\n"), []byte("\r\n"))),
		"with a comment":      slices.Concat([]byte("# production\n"), a.pem),
		"only partly written": a.pem[:100],
	} {
		if got := of(file); got != first {
			t.Errorf("%s: %q, want %q", name, got, first)
		}
	}
	if first == "" || of(b.pem) == first {
		t.Errorf("two CAs of one name have the identity %q", first)
	}
	if of(a.pem, b.pem) != of(b.pem, a.pem) {
		t.Error("the order of a bundle counts")
	}
	if got := CAIdentity("")(); got != "" {
		t.Errorf("no file has the identity %q", got)
	}
}
