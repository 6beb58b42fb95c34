package etcd

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Pinger times round trips to one peer port, over a connection that it keeps. It is not safe
// for concurrent use.
type Pinger struct {
	url   string
	files TLSFiles
	web   *http.Client // nil after a failure, so that the certificates are read again
}

// NewPinger returns a Pinger whose requests and responses each have at least size bytes.
//
// etcd has no echo request. But its HTTP router redirects a path that is not clean, and repeats
// the query in the redirect. That takes no lock in etcd, and is the same in every version.
func NewPinger(peerURL string, files TLSFiles, size int) *Pinger {
	return &Pinger{url: strings.TrimRight(peerURL, "/") + "/./version?quorate-probe" + strings.Repeat("-", size), files: files}
}

// Ping makes one round trip. Any HTTP response counts.
func (p *Pinger) Ping(ctx context.Context) error {
	if p.web == nil {
		web, err := peerClient(p.files)
		if err != nil {
			return fmt.Errorf("probing a peer port: %w", err)
		}
		web.Transport.(*http.Transport).DisableKeepAlives = false
		p.web = web
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, p.url, nil)
	if err != nil {
		return err
	}
	r, err := p.web.Transport.RoundTrip(req)
	if err != nil {
		p.Close()
		return fmt.Errorf("probing %s: %w", req.URL.Host, err)
	}
	return r.Body.Close()
}

// Close ends the connection. The next Ping opens another.
func (p *Pinger) Close() {
	if p.web != nil {
		p.web.CloseIdleConnections()
		p.web = nil
	}
}
