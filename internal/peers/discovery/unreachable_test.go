package discovery

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/process"
)

// TestWhy: a registry that cannot be asked says why, and at once; one that only
// hangs is waited for.
func TestWhy(t *testing.T) {
	plain, _ := startRegistry(t)
	client(t, clientv3.Config{Endpoints: []string{plain}})
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.EnableHTTP2 = true
	secure.StartTLS()
	t.Cleanup(secure.Close)
	web := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { silent.Close() })
	nobody := process.FreeAddr(t)
	cert, _ := selfSigned(t, "127.0.0.1")
	at := func(s *httptest.Server) string { return s.Listener.Addr().String() }
	for raw, want := range map[string]string{
		nobody + "/t":                                "connection refused",
		nobody + "," + at(secure) + "/t":             "check that this is",
		plain + "/t?tls=true":                        "whether it takes tls=true",
		at(secure) + "/t":                            "whether it takes tls=true",
		at(secure) + "/t?cacert=" + cert:             "certificate signed by unknown authority",
		at(web) + "/t":                               "check that this is etcd's client port",
		silent.Addr().String() + "/t":                "no answer within 4s",
		silent.Addr().String() + "," + nobody + "/t": "no answer within 4s",
		nobody + "," + plain + "/t":                  "there is no such token",
	} {
		t.Run(raw, func(t *testing.T) {
			t.Parallel()
			_, err := open(t, "etcd://"+raw).View(t.Context())
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "context") {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
