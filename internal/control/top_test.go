package control

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/top"
)

func (*warden) LocalTop(context.Context) top.Local {
	load := top.One("put", top.Counts{Requests: 1, BytesIn: 9})
	return top.Local{Clients: []top.ClientLoad{{Client: top.Client{Address: "10.0.0.7"}, Load: load}},
		Groups: []top.Group{{Parent: "secret-prefix/", Load: load}}, Slowest: []top.Request{{Key: "secret-key"}}}
}

func (w *warden) Top(ctx context.Context) top.View {
	return top.Merge("c", time.Now(), []top.Local{w.LocalTop(ctx)})
}

func TestTopShowsKeysOnlyToOperators(t *testing.T) {
	plain := func(url, header string) *http.Request {
		r := httptest.NewRequest("GET", url, nil)
		if header != "" {
			r.Header.Set(header, "1")
		}
		return r
	}
	for name, c := range map[string]struct {
		request *http.Request
		keys    int
	}{
		"viewer":                          {as("viewer", "GET /v1/top", ""), 0},
		"operator":                        {as("operator", "GET /v1/top", ""), 2},
		"another agent":                   {as("member", "GET /v1/top/local", ""), 2},
		"no TLS, by address":              {plain("http://10.0.0.1:2378/v1/top", ""), 2},
		"no TLS, by the node's name":      {plain("http://a.example:2378/v1/top", ""), 2},
		"no TLS, the command by an alias": {plain("http://alias.example:2378/v1/top", programHeader), 2},
		"a page of another site":          {plain("http://other.example:2378/v1/top", ""), 0},
		"that page, on the agents' route": {plain("http://other.example:2378/v1/top/local", ""), 0},
	} {
		w := httptest.NewRecorder()
		Handler(&warden{}).ServeHTTP(w, c.request)
		if body := w.Body.String(); !strings.Contains(body, "10.0.0.7") || strings.Count(body, "secret-") != c.keys {
			t.Errorf("%s: want the client and %d keys: %s", name, c.keys, body)
		}
	}
}
