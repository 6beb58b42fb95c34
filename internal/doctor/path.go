package doctor

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// padding makes a request larger than a jumbo frame.
const padding = 16 << 10

// LookAtPath adds to p whether large packets reach the agent at that URL, and come back. An agent
// whose report has timed out is tried with small packets: a report is itself too large for one.
func LookAtPath(ctx context.Context, web *http.Client, agentURL string, p Peer) Peer {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	switch timeout, ofNet := errors.AsType[net.Error](p.Err); {
	case p.Err == nil:
		p.MTU = PathMTU(agentURL)
		p.Large, p.LargeErr = Large(ctx, web, agentURL+"/metrics")
	case ofNet && timeout.Timeout() && answersSmall(ctx, agentURL):
		p.LargeErr = p.Err
	}
	return p
}

// Large sends a request and fetches a response that each need several full packets.
func Large(ctx context.Context, web *http.Client, at string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Accept-Encoding", "identity")
	req.Header.Set("X-Padding", strings.Repeat("X", padding))
	resp, err := web.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	n, err := io.Copy(io.Discard, io.LimitReader(resp.Body, 16<<20))
	return int(n), err
}

// answersSmall reports that the agent itself, and not only its kernel, responds in small packets.
// It never uses TLS, whose handshake is large. A TLS port responds with a short refusal.
func answersSmall(ctx context.Context, agentURL string) bool {
	u, err := url.Parse(agentURL)
	if err != nil {
		return false
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err = io.WriteString(conn, "GET /healthz HTTP/1.0\r\n\r\n"); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err == nil
}
