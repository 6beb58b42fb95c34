package builtin

import (
	"encoding/json"
	"io"
	"net"
	"net/http"

	"github.com/quorate/quorate/internal/etcd/meter"
)

// sortClient passes on a TLS connection, and relays a plain one to etcd's inner socket.
func sortClient(c net.Conn, isTLS bool, socket string) net.Conn {
	if isTLS {
		return c
	}
	defer c.Close()
	inner, err := net.DialUnix("unix", meter.RelayAddr(c.RemoteAddr()), &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return nil
	}
	defer inner.Close()
	go func() {
		_, _ = io.Copy(inner, c)
		_ = inner.CloseWrite()
	}()
	_, _ = io.Copy(c, inner)
	return nil
}

// listPlainClients tells the agent who still connects without TLS.
func (t *tlsPorts) listPlainClients(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(t.plain.List())
}
