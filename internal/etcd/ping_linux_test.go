package etcd

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/internal/sys/local"
)

// Loopback's packets carry just under 64 KiB.
func TestLaterProbesFillOnePacket(t *testing.T) {
	const size = 100_000
	sizes := make(chan int, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { sizes <- len(r.URL.RawQuery) }))
	defer server.Close()
	p := NewPinger(local.Host{}, server.URL, TLSFiles{}, size)
	for range 2 {
		for _, least := range []int{size, 65_000} {
			if err := p.Ping(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := <-sizes; got < least || got > least+1000 {
				t.Errorf("the probe has %d bytes, want about %d", got, least)
			}
		}
		if p.TestsBothWays() {
			t.Error("no response fills so large a packet")
		}
		p.Close()
	}
}
