package doctor

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// narrow is a listener whose connections stall at the first read of more than 1,000 bytes.
type narrow struct{ net.Listener }

func (l narrow) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return narrowConn{conn}, err
}

type narrowConn struct{ net.Conn }

func (c narrowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 1000 {
		_, _ = io.Copy(io.Discard, c.Conn)
		return 0, io.EOF
	}
	return n, err
}

func TestLookAtPath(t *testing.T) {
	for name, row := range map[string]struct {
		start  func(*httptest.Server)
		narrow bool
		report error
		lost   bool
	}{
		"a good path":                        {(*httptest.Server).Start, false, nil, false},
		"large requests are lost":            {(*httptest.Server).Start, true, nil, true},
		"the report is lost":                 {(*httptest.Server).Start, true, context.DeadlineExceeded, true},
		"the TLS handshake is lost":          {(*httptest.Server).StartTLS, true, context.DeadlineExceeded, true},
		"the agent refuses this node":        {(*httptest.Server).Start, false, errors.New("forbidden"), false},
		"only a frozen agent's port is open": {func(s *httptest.Server) { s.URL = "http://" + s.Listener.Addr().String() }, false, context.DeadlineExceeded, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			defer s.Close()
			if s.Config.ErrorLog = log.New(io.Discard, "", 0); row.narrow {
				s.Listener = narrow{s.Listener}
			}
			row.start(s)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			all := peer(LookAtPath(ctx, http.DefaultClient, s.URL, Peer{Name: "b", Err: row.report}))
			if c := FirstCause(all); (c != nil && c.Name == "path to b") != row.lost {
				t.Errorf("got %v", all)
			}
		})
	}
}
