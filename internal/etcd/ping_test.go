package etcd

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/sys/local"
)

// TestPinger uses the router of etcd's peer port. The e2e tests of a small MTU use etcd itself.
func TestPinger(t *testing.T) {
	var echoed, connections atomic.Int64
	mux := http.NewServeMux()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mux.ServeHTTP(w, r)
		echoed.Store(int64(len(w.Header().Get("Location"))))
	}))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	p := NewPinger(local.Host{}, server.URL, TLSFiles{}, 9000)
	defer p.Close()
	for range 3 {
		if err := p.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	server.Close()
	if echoed.Load() < 9000 || connections.Load() != 1 {
		t.Errorf("%d bytes came back, over %d connections", echoed.Load(), connections.Load())
	}
	if p.Ping(t.Context()) == nil {
		t.Error("a closed port responds")
	}
}
