package etcd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"strings"

	"github.com/quorate/quorate/internal/sys/local"
)

// Pinger times round trips to one peer port, over a connection that it keeps. It is not safe
// for concurrent use.
type Pinger struct {
	from          local.Host
	url           string
	files         TLSFiles
	size, segment int          // segment is the connection's largest; 0: unknown
	web           *http.Client // nil after a failure, so that the certificates are read again
}

// NewPinger returns a Pinger whose requests and responses each have at least size bytes. After
// the first on a connection they only fill one packet, if that is smaller.
//
// etcd has no echo request. But its HTTP router redirects a path that is not clean, and repeats
// the query in the redirect. That takes no lock in etcd, and is the same in every version.
func NewPinger(from local.Host, peerURL string, files TLSFiles, size int) *Pinger {
	return &Pinger{from: from, url: strings.TrimRight(peerURL, "/") + "/./version?quorate-probe", files: files, size: size}
}

// Ping makes one round trip. Any HTTP response counts.
func (p *Pinger) Ping(ctx context.Context) error {
	if p.web == nil {
		web, err := peerClient(p.from, p.files)
		if err != nil {
			return fmt.Errorf("probing a peer port: %w", err)
		}
		web.Transport.(*http.Transport).DisableKeepAlives = false
		p.web = web
	}
	padding := strings.Repeat("-", min(p.size, cmp.Or(p.segment, p.size)))
	if p.size > 0 {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { p.segment = largestSegment(c.Conn) }})
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, p.url+padding, nil)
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

// responsePiece is how many bytes of a response Go's HTTP server writes at a time.
const responsePiece = 4096

// TestsBothWays reports that the response fills a packet too. With jumbo frames only the request does.
func (p *Pinger) TestsBothWays() bool {
	return 0 < p.segment && p.segment <= min(p.size, responsePiece)
}

// Close ends the connection. The next Ping opens another.
func (p *Pinger) Close() {
	if p.web != nil {
		p.web.CloseIdleConnections()
		p.web, p.segment = nil, 0
	}
}
