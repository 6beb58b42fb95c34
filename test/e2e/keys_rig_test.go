package e2e

import (
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
)

// noStore is the rig's store for a new cluster that has none.
const noStore = "none"

// newProtectedRig is newRig with --keys: mutual TLS, and encrypted, signed backups.
// A cluster needs that off loopback and with a bucket.
func newProtectedRig(t testing.TB, flags ...string) *rig {
	t.Helper()
	r := newRig(t, flags...)
	r.protect()
	return r
}

// formedProtected is formed with --keys.
func formedProtected(t testing.TB, flags ...string) (r *rig, a, b, c *host) {
	t.Helper()
	r = newProtectedRig(t, flags...)
	a, b, c = r.trio()
	r.forms()
	return r, a, b, c
}

func (r *rig) protect() { r.useKeys(r.makeKeys()) }

func (r *rig) makeKeys() (dir string) {
	r.t.Helper()
	dir = filepath.Join(r.dir, "keys")
	r.does("keygen", dir)
	return dir
}

// useKeys gives the keys to commands and to agents that start later, and an operator's certificate to the rig's clients.
func (r *rig) useKeys(keys string) {
	r.t.Helper()
	issued := filepath.Join(r.dir, "operator")
	r.does("tls", "issue", "--keys", keys, "--role", "operator", "--out", issued, "operator")
	r.keysDir = keys
	r.flags = append([]string{"--keys", keys}, r.flags...) // the flags may end with etcd's
	files := pki.Issued(issued)
	r.web = files.HTTPClient(time.Minute)
	files.ServerName = "localhost" // every node's certificate has this name
	r.secure = files.Client()
}

// get asks one of the host's ports.
func (h *host) get(port int, path string) (*http.Response, error) {
	return h.r.httpClient().Get(h.url(port) + path)
}

func (r *rig) httpClient() *http.Client {
	if r.web == nil {
		return http.DefaultClient
	}
	return r.web
}
