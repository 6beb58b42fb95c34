package control

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/sys/pki"
)

const ownURL = "http://a.example:2378"

// guarded is an agent with --backup-only and without mutual TLS.
type guarded struct {
	warden
	secret *Secret
}

func (g *guarded) Secrets() (string, *Secret) { return "token", g.secret }

func secretOf(t *testing.T, value string) *Secret {
	s := NewSecret(ownURL, true)
	go s.Run(t.Context(), func(context.Context) string { return value })
	return s
}

// TestCallersWithoutCertificates tries every route as each such caller.
func TestCallersWithoutCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := secretOf(t, "ours"), secretOf(t, "theirs")
		signed := func(r *http.Request) { ours.sign(r, ownURL, []byte("body")) }
		const isAgent = pki.Role("another agent")
		for who, c := range map[string]struct {
			prepare func(*http.Request)
			role    pki.Role
		}{
			"a stranger":                  {func(*http.Request) {}, pki.Viewer},
			"the owner":                   {func(r *http.Request) { r.Header.Set(keyTokenHeader, "token") }, pki.Operator},
			"another node's owner":        {func(r *http.Request) { r.Header.Set(keyTokenHeader, "other") }, pki.Viewer},
			"another agent":               {signed, isAgent},
			"an agent of another store":   {func(r *http.Request) { theirs.sign(r, ownURL, []byte("body")) }, pki.Viewer},
			"a proof for another address": {func(r *http.Request) { ours.sign(r, "http://b.example:2378", []byte("body")) }, pki.Viewer},
			"a proof of another body":     {func(r *http.Request) { ours.sign(r, ownURL, []byte("other")) }, pki.Viewer},
			"an old proof":                {func(r *http.Request) { signed(r); time.Sleep(proofLife + time.Second) }, pki.Viewer},
		} {
			all := routes(&warden{})
			for route := range all {
				need := all[route].role
				reached, mux, r := false, http.NewServeMux(), as("", route, "body")
				mux.HandleFunc(route, func(http.ResponseWriter, *http.Request) { reached = true })
				r.TLS = nil
				c.prepare(r)
				authorize(mux, all, &guarded{secret: ours}).ServeHTTP(httptest.NewRecorder(), r)
				want := c.role.Includes(need)
				if c.role == isAgent {
					want = need == pki.Viewer || slices.Contains([]string{"POST /v1/report", "POST /v1/backup", "GET /v1/top/local"}, route)
				}
				if reached != want {
					t.Errorf("%s as %s: reached %v", route, who, reached)
				}
			}
		}
	})
}

// TestNoSecretProvesNothing: an agent whose store is down has no key, and an empty one must not pass for it.
func TestNoSecretProvesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		none, empty := secretOf(t, ""), NewSecret(ownURL, true)
		empty.value.Store("")
		r := httptest.NewRequest(http.MethodPost, "/v1/report", nil)
		empty.sign(r, ownURL, nil)
		at, _, _ := strings.Cut(r.Header.Get(proofHeader), ".")
		for _, proof := range []string{r.Header.Get(proofHeader), at + "."} {
			if r.Header.Set(proofHeader, proof); none.admits(httptest.NewRecorder(), r) {
				t.Errorf("%q is admitted", proof)
			}
		}
		if none.check(r, &http.Response{StatusCode: http.StatusOK}) == nil {
			t.Error("a response without a proof counts")
		}
	})
}
