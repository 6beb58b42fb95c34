package split

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"pgregory.net/rapid"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is a port whose servers say which of them has answered, and how many certificates they saw.
type rig struct {
	*Port
	addr   string
	client *tls.Config
}

func healthServer(name string, options ...grpc.ServerOption) *grpc.Server {
	s := grpc.NewServer(append(options, grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		from, _ := peer.FromContext(ctx)
		_ = grpc.SetHeader(ctx, metadata.Pairs("by", fmt.Sprint(name, " ", len(from.AuthInfo.(credentials.TLSInfo).State.PeerCertificates))))
		return next(ctx, req)
	}))...)
	grpc_health_v1.RegisterHealthServer(s, health.NewServer())
	return s
}

func newRig(t *testing.T) rig {
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	certs := lender.TLS.Certificates
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p := New(l)
	own, below := healthServer("grpc", grpc.Creds(Credentials())), healthServer("http")
	web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Type") == "application/grpc" {
			below.ServeHTTP(w, r)
			return
		}
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, r.Proto, " ", len(r.TLS.PeerCertificates), " ", n)
	})}
	Prepare(web)
	go own.Serve(p.GRPC)
	go web.Serve(p.HTTP)
	go p.Serve(&tls.Config{Certificates: certs, ClientAuth: tls.RequireAnyClientCert, NextProtos: []string{"h2"}}, func(*tls.Conn, error) {})
	t.Cleanup(func() { p.Close(); web.Close(); own.Stop() })
	return rig{p, l.Addr().String(), &tls.Config{Certificates: certs, InsecureSkipVerify: true}}
}

func (r rig) offering(protocols ...string) *tls.Config {
	c := r.client.Clone()
	c.NextProtos = protocols
	return c
}

func TestGRPCClients(t *testing.T) {
	r := newRig(t)
	for name, c := range map[string]struct {
		offers, headers []string
		want            string
	}{
		"a gRPC client":         {want: "grpc 1"},
		"with a long token":     {headers: []string{"token", strings.Repeat("~", 40<<10)}, want: "grpc 1"},
		"with too long a token": {headers: []string{"token", strings.Repeat("~", 200<<10)}, want: "http 1"},
		"a general client":      {offers: []string{"h2", "http/1.1"}, want: "http 1"},
		"a proxy":               {headers: []string{"x-forwarded-proto", "https"}, want: "http 1"},
	} {
		conn, err := grpc.NewClient(r.addr, grpc.WithTransportCredentials(credentials.NewTLS(r.offering(c.offers...))))
		must(t, err)
		for range 3 {
			var got metadata.MD
			_, err := grpc_health_v1.NewHealthClient(conn).Check(metadata.AppendToOutgoingContext(t.Context(), c.headers...), nil, grpc.Header(&got))
			if err != nil || fmt.Sprint(got["by"]) != "["+c.want+"]" {
				t.Errorf("%s: answered by %s, want %s: %v", name, got["by"], c.want, err)
			}
		}
		conn.Close()
	}
}

func TestHTTPClients(t *testing.T) {
	r := newRig(t)
	var onlyHTTP2 http.Protocols
	onlyHTTP2.SetHTTP2(true)
	const size = 3 << 20 // more than the first flow control window
	for name, c := range map[string]struct {
		transport *http.Transport
		want      string
	}{
		"without ALPN": {&http.Transport{TLSClientConfig: r.offering()}, "HTTP/1.1"},
		"HTTP/1.1":     {&http.Transport{TLSClientConfig: r.offering("http/1.1")}, "HTTP/1.1"},
		"either":       {&http.Transport{TLSClientConfig: r.offering(), ForceAttemptHTTP2: true}, "HTTP/2.0"},
		"only HTTP/2":  {&http.Transport{TLSClientConfig: r.offering(), Protocols: &onlyHTTP2}, "HTTP/2.0"},
	} {
		for range 3 {
			reply, err := (&http.Client{Transport: c.transport}).Post("https://"+r.addr, "application/json", bytes.NewReader(make([]byte, size)))
			must(t, err)
			got, err := io.ReadAll(reply.Body)
			if reply.Body.Close(); err != nil || string(got) != fmt.Sprint(c.want, " 1 ", size) {
				t.Errorf("%s: %s, %v", name, got, err)
			}
		}
		c.transport.CloseIdleConnections()
	}
}

// idle opens a connection and pings it. The reply shows that the port has read all before.
func (r rig) idle(t *testing.T) *http2.Framer {
	conn, err := tls.Dial("tcp", r.addr, r.offering("h2"))
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, http2.ClientPreface)
	must(t, err)
	f := http2.NewFramer(conn, conn)
	must(t, f.WriteSettings())
	must(t, f.WritePing(false, [8]byte{1}))
	if acks := acksUntil(t, f, http2.FramePing); acks != 1 {
		t.Fatalf("%d acknowledgements of the settings before any request", acks)
	}
	return f
}

// acksUntil counts the acknowledgements of settings before a frame of that type.
func acksUntil(t *testing.T, f *http2.Framer, last http2.FrameType) (acks int) {
	for {
		frame, err := f.ReadFrame()
		must(t, err)
		switch settings, ok := frame.(*http2.SettingsFrame); {
		case ok && settings.IsAck():
			acks++
		case ok:
			must(t, f.WriteSettingsAck())
		case frame.Header().Type == last:
			return acks
		case frame.Header().Type == http2.FrameGoAway:
			t.Fatal(frame)
		}
	}
}

// TestSettingsAreAcknowledgedOnce: strict clients close a connection on a second acknowledgement.
func TestSettingsAreAcknowledgedOnce(t *testing.T) {
	r := newRig(t)
	for _, kind := range []string{"application/grpc", "application/json"} {
		f := r.idle(t)
		var block bytes.Buffer
		for _, h := range [][2]string{{":method", "POST"}, {":scheme", "https"}, {":authority", "a"}, {":path", "/a/b"}, {"content-type", kind}} {
			must(t, hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: h[0], Value: h[1]}))
		}
		must(t, f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: true}))
		acks := acksUntil(t, f, http2.FrameHeaders)
		must(t, f.WritePing(false, [8]byte{2}))
		if acks += acksUntil(t, f, http2.FramePing); acks != 0 {
			t.Errorf("%s: %d more acknowledgements", kind, acks)
		}
	}
}

func TestCloseSendsIdleClientsAway(t *testing.T) {
	r := newRig(t)
	f := r.idle(t)
	must(t, r.Close())
	frame, err := f.ReadFrame()
	if away, ok := frame.(*http2.GoAwayFrame); !ok || away.LastStreamID != 0 || away.ErrCode != http2.ErrCodeNo {
		t.Errorf("%v, %v", frame, err)
	}
}

// TestAckFilter cuts a stream of frames anywhere. Its data may look like acknowledgements.
func TestAckFilter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all, want, ack bytes.Buffer
		_ = http2.NewFramer(&ack, nil).WriteSettingsAck()
		f := ackFilter{acks: rapid.IntRange(0, 3).Draw(t, "acks")}
		left := f.acks
		for _, n := range rapid.SliceOf(rapid.IntRange(-1, 2)).Draw(t, "frames") {
			switch {
			case n >= 0:
				_ = http2.NewFramer(io.MultiWriter(&all, &want), nil).WriteData(1, true, bytes.Repeat(ack.Bytes(), n))
			case left > 0:
				all.Write(ack.Bytes())
				left--
			default:
				_, _ = io.MultiWriter(&all, &want).Write(ack.Bytes())
			}
		}
		var got []byte
		for all.Len() > 0 {
			got = append(got, f.filter(all.Next(rapid.IntRange(1, 30).Draw(t, "cut")))...)
		}
		if !bytes.Equal(got, want.Bytes()) {
			t.Fatalf("got %x, want %x", got, want.Bytes())
		}
	})
}
