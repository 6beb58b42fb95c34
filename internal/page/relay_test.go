package page

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"runtime"
	"strings"
	"testing"
)

// startRelay returns the relay's address, and the requests that reach its agent.
func startRelay(t *testing.T, change func(*Relay)) (string, <-chan *http.Request) {
	reached := make(chan *http.Request, 1)
	agent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { reached <- r }))
	t.Cleanup(agent.Close)
	relay := &Relay{Agent: func() string { return agent.URL }, Transport: agent.Client().Transport}
	ctx, stop := context.WithCancel(context.Background())
	address, err := relay.Listen(ctx)
	must(t, err)
	change(relay)
	ended := make(chan error)
	go func() { ended <- relay.Serve(ctx) }()
	t.Cleanup(func() { stop(); must(t, <-ended) })
	return address, reached
}

func TestRelayPassesOnlyThePage(t *testing.T) {
	address, reached := startRelay(t, func(*Relay) {})
	u, err := url.Parse(address)
	must(t, err)
	if other, _ := startRelay(t, func(*Relay) {}); u.Hostname() != "127.0.0.1" || len(u.Path) < 26 || strings.HasSuffix(other, u.Path) {
		t.Fatalf("the addresses of two relays: %s and %s", address, other)
	}
	for _, c := range []struct{ method, host, path, want string }{ // S is the secret; want is the agent's path, if any
		{"GET", "", "/S/", "/"},
		{"GET", "", "/S", "/"},
		{"GET", "", "/S/page/state", "/page/state"},
		{"GET", "", "/S/page/docs/runbook.md", "/page/docs/runbook.md"},
		{"GET", "", "/S/v1/top?x=1", "/v1/top"},
		{"GET", "localhost:8080", "/S/", "/"}, // through a tunnel
		{"GET", "[::1]:8080", "/S/", "/"},
		{"GET", "rebound.example:" + u.Port(), "/S/", ""},
		{"GET", "127.0.0.1.example", "/S/", ""},
		{"GET", "", "/", ""},
		{"GET", "", "/page/state", ""},
		{"GET", "", "/Sx/page/state", ""},
		{"GET", "", "/S/v1/diagnostics", ""},
		{"GET", "", "/S/v1/top/local", ""},
		{"GET", "", "/S/metrics", ""},
		{"GET", "", "/S/page/../v1/diagnostics", ""},
		{"GET", "", "/S/page/%2e%2e%2fv1/diagnostics", ""},
		{"GET", "", "/S//v1/diagnostics", ""},
		{"POST", "", "/S/v1/pause", ""},
		{"POST", "", "/S/page/state", ""},
		{"OPTIONS", "", "/S/", ""},
	} {
		request, err := http.NewRequest(c.method, "http://"+u.Host+strings.Replace(c.path, "S", strings.Trim(u.Path, "/"), 1), nil)
		must(t, err)
		request.Host, request.Header = c.host, http.Header{"Cookie": {"of=another-port"}, "Referer": {address}, "Sec-Quorate-Program": {"1"}}
		answer, err := http.DefaultClient.Do(request)
		must(t, err)
		body, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		if h := answer.Header; h.Get("Referrer-Policy") != "no-referrer" || h.Get("Set-Cookie") != "" || strings.Contains(string(body), u.Path) {
			t.Errorf("%v: the secret may leak: %v %s", c, h, body)
		}
		select {
		case r := <-reached:
			if r.Header.Del("Accept-Encoding"); r.RequestURI != c.want || len(r.Header) > 0 {
				t.Errorf("%v: the agent got %s with %v", c, r.RequestURI, r.Header)
			}
		default:
			if c.want != "" || answer.StatusCode != http.StatusForbidden {
				t.Errorf("%v: %s: %s", c, answer.Status, body)
			}
		}
	}
}

// TestRelayRefusesOtherUsers has a relay of another user. Package e2e has a client of another user.
func TestRelayRefusesOtherUsers(t *testing.T) {
	address, reached := startRelay(t, func(r *Relay) { r.users = []uint64{uint64(os.Geteuid() + 1)} })
	answer, err := http.Get(address)
	must(t, err)
	defer answer.Body.Close()
	if refused := answer.StatusCode == http.StatusForbidden && len(reached) == 0; refused != (runtime.GOOS == "linux") {
		t.Errorf("%s, and the agent got %d requests", answer.Status, len(reached))
	}
}
