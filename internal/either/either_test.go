package either

import (
	"io"
	"net"
	"testing"
)

func TestListen(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var clients Clients
	kinds := make(chan bool, 1)
	l := clients.Listen(tcp, func(c net.Conn, isTLS bool) net.Conn {
		kinds <- isTLS
		return c
	})
	defer l.Close()
	dial := func(text string) {
		c, err := net.Dial("tcp", tcp.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		_, _ = io.WriteString(c, text)
	}
	accept := func(text string, wantTLS bool) net.Conn {
		dial(text)
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(text))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != text || <-kinds != wantTLS {
			t.Fatalf("read %q, want %q and TLS %v: %v", got, text, wantTLS, err)
		}
		return c
	}
	dial("") // a silent client delays nobody, and is no plain client
	accept("\x16\x03\x01", true).Close()
	if got := clients.List(); len(got) != 0 {
		t.Errorf("plain clients: %+v", got)
	}
	plain := accept("GET /a/path/longer/than/the/buffer HTTP/1.1", false)
	if got := clients.List(); len(got) != 1 || got[0].Host != "127.0.0.1" || got[0].Open != 1 {
		t.Errorf("while it is connected: %+v", got)
	}
	plain.Close()
	plain.Close()
	if got := clients.List(); len(got) != 1 || got[0].Open != 0 || got[0].Last.IsZero() {
		t.Errorf("after it has gone: %+v", got)
	}
	l.Close()
	if _, err := l.Accept(); err == nil {
		t.Error("a closed listener accepts")
	}
}
