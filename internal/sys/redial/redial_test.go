package redial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/testutil/redialtest"
)

const short = 50 * time.Millisecond

type rig struct {
	*redialtest.Relay
	*Transport
	arrived, release chan struct{} // of the requests for /held
}

func eachVersion(t *testing.T, test func(*testing.T, rig)) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP", version), func(t *testing.T) {
			r := rig{arrived: make(chan struct{}, 16), release: make(chan struct{})}
			r.Relay = redialtest.Serve(t, version, func(w http.ResponseWriter, req *http.Request) {
				if req.URL.Path == "/held/body" {
					w.(http.Flusher).Flush()
				}
				if strings.HasPrefix(req.URL.Path, "/held") {
					r.arrived <- struct{}{}
					select {
					case <-r.release:
					case <-req.Context().Done():
					}
				}
				fmt.Fprint(w, "ok")
			})
			roots := x509.NewCertPool()
			roots.AppendCertsFromPEM(r.CA)
			r.Transport = Like(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true, MaxIdleConnsPerHost: 10})
			r.pool.hangsAfter = short
			test(t, r)
			r.Close()
			if !redialtest.Eventually(func() bool { return r.Open.Load() == 0 }) {
				t.Errorf("%d connections are left open", r.Open.Load())
			}
		})
	}
}

func (r rig) get(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, "GET", "https://"+r.Addr+path, nil)
	resp, err := r.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); string(body) != "ok" {
		return fmt.Errorf("body %q: %v", body, err)
	}
	return nil
}

// hold makes simultaneous requests, a pause apart, and lets the server answer them at the end.
func (r rig) hold(t *testing.T, pause time.Duration, paths ...string) {
	var all sync.WaitGroup
	for _, path := range paths {
		all.Go(func() {
			if err := r.get(t.Context(), path); err != nil {
				t.Error(err)
				r.arrived <- struct{}{}
			}
		})
		<-r.arrived
		time.Sleep(pause)
	}
	close(r.release)
	all.Wait()
}

// Over HTTP/1.1, three idle connections are forgotten.
func TestForgottenConnections(t *testing.T) {
	eachVersion(t, func(t *testing.T, r rig) {
		r.pool.hangsAfter = time.Hour
		r.hold(t, 0, "/held", "/held", "/held")
		r.pool.hangsAfter = short
		if err := r.Check(t.Context(), short, func(ctx context.Context) error { return r.get(ctx, "/") }); err != nil {
			t.Error(err)
		}
	})
}

func TestSlowRequestsSucceed(t *testing.T) {
	eachVersion(t, func(t *testing.T, r rig) { r.hold(t, 2*short, "/held", "/held/body", "/held") })
}

// During an outage every handshake hangs, and callers give up sooner than HangsAfter.
func TestOutage(t *testing.T) {
	eachVersion(t, func(t *testing.T, r rig) {
		r.pool.hangsAfter = time.Hour
		if err := r.get(t.Context(), "/"); err != nil {
			t.Fatal(err)
		}
		r.Cut.Store(true)
		r.Forget()
		for range 5 {
			ctx, cancel := context.WithTimeout(t.Context(), short/2)
			if err := r.get(ctx, "/"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("during the outage: %v", err)
			}
			cancel()
		}
		if !redialtest.Eventually(func() bool { return r.Open.Load() == 0 }) {
			t.Errorf("%d connections are left open", r.Open.Load())
		}
		r.Cut.Store(false)
		if err := r.get(t.Context(), "/"); err != nil {
			t.Error(err)
		}
	})
}

// With one connection a host, the second request would queue behind the first one's dial.
func TestHungDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := make(chan context.Context, 2)
		client := &http.Client{Timeout: 10 * time.Second, Transport: Like(&http.Transport{MaxConnsPerHost: 1,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				dials <- ctx
				<-ctx.Done()
				return nil, ctx.Err()
			}})}
		for range 2 {
			go client.Get("http://store.invalid")
			time.Sleep(2 * time.Second)
		}
		if len(dials) != 2 {
			t.Fatalf("%d dials, want 2", len(dials))
		}
		time.Sleep(10 * time.Second)
		if first, second := <-dials, <-dials; first.Err() == nil || second.Err() == nil {
			t.Error("a dial outlives its request")
		}
	})
}

// drip yields a byte after each pause.
type drip struct {
	left  int
	pause time.Duration
}

func (d *drip) Read(p []byte) (int, error) {
	time.Sleep(d.pause)
	if d.left--; d.left < 0 {
		return 0, io.EOF
	}
	return copy(p, "x"), nil
}

// echo reads a request's body, and answers with a drip.
type echo drip

func (e echo) RoundTrip(req *http.Request) (*http.Response, error) {
	_, err := io.Copy(io.Discard, iotest.OneByteReader(req.Body))
	return &http.Response{Body: io.NopCloser(&drip{e.left, e.pause})}, err
}

func TestOnlyStalledTransfersRetire(t *testing.T) {
	for name, row := range map[string]struct {
		up, down, unread time.Duration // pauses
		retires          bool
	}{
		"long transfers":   {up: HangsAfter / 2, down: HangsAfter / 2},
		"slow reader":      {unread: 5 * HangsAfter},
		"stalled upload":   {up: 2 * HangsAfter, retires: true},
		"stalled download": {down: 2 * HangsAfter, retires: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			opened := 0
			transport := New(func(context.Context) (http.RoundTripper, error) { opened++; return echo{5, row.down}, nil })
			go func() {
				req, _ := http.NewRequest("PUT", "http://store.invalid", &drip{5, row.up})
				resp, _ := transport.RoundTrip(req)
				time.Sleep(row.unread)
				_, _ = io.Copy(io.Discard, resp.Body)
			}()
			for range 100 {
				time.Sleep(300 * time.Millisecond)
				_, poll, _ := transport.pool.Take()
				poll.Answered()
				poll.Done()
			}
			if retires := opened > 1; retires != row.retires {
				t.Errorf("%s: %d clients", name, opened)
			}
		})
	}
}
