package redial

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"
)

// Transport is an http.RoundTripper over a Pool of them.
type Transport struct{ pool *Pool[http.RoundTripper] }

// New returns a transport over those that open makes. See NewPool for the contract of open,
// and Dialer for a way to keep it.
func New(open func(context.Context) (http.RoundTripper, error)) *Transport {
	return &Transport{NewPool(open)}
}

// Like returns a transport over clones of model.
func Like(model *http.Transport) *Transport {
	return New(func(life context.Context) (http.RoundTripper, error) {
		t := model.Clone()
		t.DialContext = Dialer(life, t.DialContext)
		return t, nil
	})
}

// RoundTrip implements http.RoundTripper. A completed step of connecting, and each part of a body,
// count as progress, so that a distant server or a long transfer does not cost a new connection.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	next, r, err := t.pool.Take()
	if err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // as a RoundTripper must
		}
		return nil, err
	}
	req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		ConnectDone: func(_, _ string, err error) {
			if err == nil {
				r.Progress()
			}
		},
		GotConn: func(httptrace.GotConnInfo) { r.Progress() },
	}))
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = upload{req.Body, r}
	}
	resp, err := next.RoundTrip(req)
	switch {
	case err != nil:
		r.Done()
	case resp.Body == nil || resp.Body == http.NoBody:
		r.Answered()
		r.Done()
	default:
		resp.Body = r.Body(req.Context(), resp.Body)
	}
	return resp, err
}

// Close closes the connections once their requests are done.
func (t *Transport) Close() { t.pool.Close() }

type upload struct {
	io.ReadCloser
	request *Request
}

func (u upload) Read(p []byte) (int, error) {
	defer u.request.Progress()
	return u.ReadCloser.Read(p)
}

// Dial is the type of http.Transport's DialContext.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer wraps dial, or net/http's default if it is nil, so that the end of life stops its dials and
// closes its connections. CloseIdleConnections would not do: it misses an HTTP/2 connection whose
// last stream is still being cancelled.
func Dialer(life context.Context, dial Dial) Dial {
	if dial == nil {
		dial = (&net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(life, cancel)()
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{c, context.AfterFunc(life, func() { _ = c.Close() })}, nil
	}
}

type conn struct {
	net.Conn
	stop func() bool
}

func (c *conn) Close() error {
	c.stop()
	return c.Conn.Close()
}
