package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"

	"github.com/quorate/quorate/internal/cluster"
)

// replayLimit is the largest HTTP request that is kept for a retry. A larger one, or one of
// unknown length, is passed on as a stream.
const replayLimit = 16 << 20

// httpKinds are the paths of etcd's JSON API, below /v3/. Like kinds, it leaves out the streams.
var httpKinds = map[string]kind{
	"kv/range": reads, "cluster/member/list": reads, "maintenance/status": reads, "maintenance/hashkv": reads,
	"lease/timetolive": reads, "kv/lease/timetolive": reads, "lease/leases": reads, "kv/lease/leases": reads, "lease/keepalive": reads,
	"auth/status": reads, "auth/user/get": reads, "auth/user/list": reads, "auth/role/get": reads, "auth/role/list": reads,
	"kv/put": writes, "kv/deleterange": writes, "kv/txn": writes, "kv/compaction": writes,
	"lease/grant": writes, "lease/revoke": writes, "kv/lease/revoke": writes, "auth/authenticate": writes,
}

func fits(r *http.Request) bool { return r.ContentLength >= 0 && r.ContentLength <= replayLimit }

func httpKind(r *http.Request) kind {
	switch {
	case !fits(r) || r.Header.Get("Upgrade") != "":
		return streams
	case r.Method == http.MethodGet:
		return reads
	}
	_, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return httpKinds[path]
}

// httpServer passes on etcd's HTTP/JSON API, /version and /health.
func (f *fleet) httpServer() *http.Server {
	quiet := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // every watch ends with an error
	forward := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: f, FlushInterval: -1, ErrorLog: quiet,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			refuse(w, http.StatusServiceUnavailable, codes.Unavailable, err)
		}}
	return &http.Server{ReadHeaderTimeout: time.Minute, ErrorLog: quiet, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := fromBrowser(r); err != nil {
			refuse(w, http.StatusForbidden, codes.PermissionDenied, err)
			return
		}
		if !fits(r) { // otherwise the server closes the body at the first response, which ends the stream
			_ = http.NewResponseController(w).EnableFullDuplex()
		}
		forward.ServeHTTP(w, r)
	})}
}

// fromBrowser keeps web pages from using the proxy's certificate, directly or by DNS rebinding.
func fromBrowser(r *http.Request) error {
	switch host := (&url.URL{Host: r.Host}).Hostname(); {
	case r.Header.Get("Origin") != "":
		return errors.New("the proxy refuses requests from web pages; send no Origin header")
	case host != "" && host != "localhost" && !net.ParseIP(host).IsLoopback():
		return fmt.Errorf("the proxy refuses the host name %q; connect to localhost or a loopback address", host)
	}
	return nil
}

// refuse writes an error in the form of etcd's JSON API.
func refuse(w http.ResponseWriter, status int, code codes.Code, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"code": code, "error": err.Error(), "message": err.Error()})
}

// RoundTrip sends an HTTP request to a member, and to another if that is safe: it was
// not sent, or it only reads.
func (f *fleet) RoundTrip(r *http.Request) (*http.Response, error) {
	k := httpKind(r)
	body, err := replayable(r)
	if err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	waiting, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	for tried := map[string]bool{}; ; {
		b, err := f.choose(waiting, k, tried)
		if err != nil {
			return nil, err
		}
		resp, err := f.send(b, r, k, body())
		stopping := err == nil && resp.StatusCode == http.StatusServiceUnavailable && r.Method == http.MethodPost
		if retry := errors.Is(err, errUnsent) || k == reads && (err != nil || stopping); !retry || waiting.Err() != nil {
			return resp, err
		}
		if stopping {
			resp.Body.Close()
		}
		tried[b.at] = true
		f.lookNow()
		time.Sleep(refusedPause)
	}
}

// replayable returns the body for each attempt. One that does not fit can be used until it is first read.
func replayable(r *http.Request) (func() io.ReadCloser, error) {
	switch {
	case r.Body == nil:
		return func() io.ReadCloser { return nil }, nil
	case !fits(r):
		return func() io.ReadCloser { return io.NopCloser(r.Body) }, nil
	}
	kept, err := io.ReadAll(r.Body)
	return func() io.ReadCloser { return io.NopCloser(bytes.NewReader(kept)) }, err
}

// send makes one attempt. As with gRPC, only a write is waited for at a member that no
// longer serves, and a stream ends with the proxy.
func (f *fleet) send(b backend, r *http.Request, k kind, body io.ReadCloser) (*http.Response, error) {
	defer b.calls.Done()
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), chosen{}, b))
	var stops []func() bool
	switch k {
	case reads:
		stops = append(stops, context.AfterFunc(b.unfit, cancel))
	case streams: // a stopping member first sends its watches their progress
		stops = append(stops, context.AfterFunc(b.unfit, func() { time.AfterFunc(progressLimit, cancel) }), context.AfterFunc(f.leaving, cancel))
	}
	context.AfterFunc(r.Context(), func() { // the response has been passed on
		for _, stop := range stops {
			stop()
		}
		cancel()
	})
	out := r.Clone(ctx)
	out.URL.Scheme, out.URL.Host, _ = strings.Cut(b.at, "://")
	out.Host, out.Body = "", body
	out.Header.Set(cluster.ProxyHeader, "1")
	return f.web.RoundTrip(out)
}

// chosen is the context key of the backend that a request is for.
type chosen struct{}

var errUnsent = errors.New("the request was not sent")

// newTransport makes HTTP connections to members. A new one counts only while the gRPC
// connection stands on which the member was checked: otherwise another cluster may have the address.
func newTransport(secure func(host string) *tls.Config) *http.Transport {
	dial := func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		dialer := &net.Dialer{Timeout: 3 * time.Second}
		if host, _, _ := net.SplitHostPort(addr); secure != nil {
			conn, err = (&tls.Dialer{NetDialer: dialer, Config: secure(host)}).DialContext(ctx, network, addr)
		} else {
			conn, err = dialer.DialContext(ctx, network, addr)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUnsent, err)
		}
		if b, ok := ctx.Value(chosen{}).(backend); ok && (b.conn.GetState() != connectivity.Ready || b.dials.Load() != b.last.dials) {
			conn.Close()
			return nil, fmt.Errorf("%w: the member at %s has not been checked since it was reconnected", errUnsent, b.at)
		}
		return conn, nil
	}
	return &http.Transport{DialContext: dial, DialTLSContext: dial, DisableCompression: true, MaxIdleConnsPerHost: 32, IdleConnTimeout: 30 * time.Second}
}
