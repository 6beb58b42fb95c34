package builtin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/pkg/v3/runtime"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/either"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/meter"
	"github.com/quorate/quorate/internal/etcd/split"
)

// handlerPath is where the request goes that obtains etcd's HTTP handler.
const handlerPath = "/quorate/handler"

// tlsPorts serve etcd's https client addresses in its place; see internal/etcd/split/DESIGN.md.
// The zero value has no ports, and does nothing.
type tlsPorts struct {
	ports     []*split.Port
	inner     string            // the socket that etcd listens on instead
	innerHTTP string            // the one with its HTTP API: the same, except with --listen-client-http-urls
	found     chan *http.Server // etcd's server on that socket
	plain     either.Clients    // of the addresses that are served with and without TLS

	grpc      *grpc.Server
	http      *http.Server
	belowHTTP *grpc.Server // for gRPC requests that reach the HTTP server; it cannot drain
}

func isTLS(u url.URL) bool { return u.Scheme == "https" || u.Scheme == "unixs" }

// hasTwin reports that u's address is served both with and without TLS.
func hasTwin(all []url.URL, u url.URL) bool {
	return u.Host != "" && slices.ContainsFunc(all, func(v url.URL) bool { return v.Host == u.Host && isTLS(v) != isTLS(u) })
}

// takeOver listens on cfg's TLS client addresses, and replaces them by sockets below dir. After an
// error cfg keeps its addresses.
func (t *tlsPorts) takeOver(cfg *embed.Config, dir string) error {
	if cfg.ClientTLSInfo.Empty() || !slices.ContainsFunc(slices.Concat(cfg.ListenClientUrls, cfg.ListenClientHttpUrls), isTLS) {
		return nil
	}
	inner, err := privateSocket(dir)
	if err != nil {
		return err
	}
	kept, err := t.listen(cfg, cfg.ListenClientUrls, inner)
	innerHTTP, keptHTTP := inner, cfg.ListenClientHttpUrls
	if err == nil && len(keptHTTP) > 0 { // etcd then serves only gRPC on its other addresses
		innerHTTP += "-http"
		keptHTTP, err = t.listen(cfg, keptHTTP, innerHTTP)
	}
	if err != nil {
		t.closePorts()
		t.ports = nil
		return err
	}
	cfg.ListenClientUrls, cfg.ListenClientHttpUrls = kept, keptHTTP
	t.inner, t.innerHTTP, t.found = inner, innerHTTP, make(chan *http.Server, 1)
	cfg.UserHandlers[handlerPath] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case t.found <- r.Context().Value(http.ServerContextKey).(*http.Server):
		default:
		}
		http.NotFound(w, r)
	})
	return nil
}

// listen opens the TLS addresses among urls. It returns those that are left to etcd, with the socket inner.
func (t *tlsPorts) listen(cfg *embed.Config, urls []url.URL, inner string) ([]url.URL, error) {
	kept := []url.URL{{Scheme: "unix", Path: inner}}
	for _, u := range urls {
		both := hasTwin(urls, u)
		if !isTLS(u) {
			if !both {
				kept = append(kept, u)
			}
			continue
		}
		l, err := transport.NewListenerWithOpts(u.Host+u.Path, u.Scheme, transport.WithSocketOpts(&cfg.SocketOpts), transport.WithSkipTLSInfoCheck(true))
		if err != nil {
			return nil, err
		}
		if files, err := runtime.FDLimit(); err == nil && files > etcd.ReservedFiles {
			l = transport.LimitListener(l, int(min(files-etcd.ReservedFiles, math.MaxInt32)))
		}
		if both {
			l = t.plain.Listen(l, func(c net.Conn, isTLS bool) net.Conn { return sortClient(c, isTLS, inner) })
			cfg.UserHandlers[cluster.PlainClientsPath] = http.HandlerFunc(t.listPlainClients)
		}
		t.ports = append(t.ports, split.New(l))
	}
	return kept, nil
}

// privateSocket returns a path in a directory that only this user can enter. Whoever connects
// there needs no certificate.
func privateSocket(dir string) (string, error) {
	dir, err := filepath.Abs(filepath.Join(dir, "sockets"))
	if err != nil {
		return "", err
	}
	if err := cmp.Or(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o700)); err != nil {
		return "", err
	}
	// A path through a descriptor fits a socket address, and needs no escaping in the gateway's URL.
	fd, err := syscall.Open(dir, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	short := fmt.Sprint("/proc/self/fd/", fd)
	if _, err := os.Stat(short); err == nil {
		dir = short
	}
	return filepath.Join(dir, "client.sock"), nil
}

// start serves the ports from the moment at which etcd serves its own addresses.
func (t *tlsPorts) start(ctx context.Context, e *embed.Etcd, authorize func(*http.Request) error, failed chan<- error) error {
	if t.ports == nil {
		return nil
	}
	cfg := e.Config()
	config, err := cfg.ClientTLSInfo.ServerConfig()
	if err != nil {
		return err
	}
	cfg.ClientTLSInfo.ConfigureCRLVerification(config)
	t.grpc, t.belowHTTP = grpcServer(e, grpc.Creds(split.Credentials())), grpcServer(e)
	var etcds http.Handler
	t.http = &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor == 2 && r.Method != http.MethodOptions && strings.Contains(r.Header.Get("Content-Type"), "application/grpc") {
				t.belowHTTP.ServeHTTP(w, r)
			} else if err := authorize(r); err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
			} else {
				meter.NoteCertificate(r)
				etcds.ServeHTTP(w, r)
			}
		}),
		ReadHeaderTimeout: 5 * time.Minute,
		ErrorLog:          log.New(io.Discard, "", 0),
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: int(min(cfg.MaxConcurrentStreams, math.MaxInt32))},
	}
	split.Prepare(t.http)
	go func() {
		var err error
		if etcds, err = t.etcdHandler(ctx, cfg.HostWhitelist); err != nil {
			if ctx.Err() == nil {
				failed <- fmt.Errorf("reaching etcd's HTTP API on its inner socket: %w", err)
			}
			return
		}
		for _, p := range t.ports {
			go func() { _ = t.grpc.Serve(p.GRPC) }() // both end only when they are stopped
			go func() { _ = t.http.Serve(p.HTTP) }()
			go p.Serve(config, rejected(cfg.ClientTLSInfo))
			e.GetLogger().Info("serving client traffic securely", zap.String("traffic", "grpc+http"), zap.Stringer("address", p.GRPC.Addr()))
		}
	}()
	return nil
}

func rejected(info transport.TLSInfo) func(*tls.Conn, error) {
	if info.HandshakeFailure == nil {
		return func(*tls.Conn, error) {}
	}
	return info.HandshakeFailure
}

// grpcServer returns a server with all of etcd's services.
func grpcServer(e *embed.Etcd, options ...grpc.ServerOption) *grpc.Server {
	cfg := e.Config()
	options = append(options, grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Nanosecond, PermitWithoutStream: true}))
	if cfg.GRPCKeepAliveInterval > 0 && cfg.GRPCKeepAliveTimeout > 0 {
		options = append(options, grpc.KeepaliveParams(keepalive.ServerParameters{Time: cfg.GRPCKeepAliveInterval, Timeout: cfg.GRPCKeepAliveTimeout}))
	}
	s, client := v3rpc.Server(e.Server, nil, nil, append(options, cfg.GRPCAdditionalServerOptions...)...), v3client.New(e.Server)
	v3electionpb.RegisterElectionServer(s, v3election.NewElectionServer(client))
	v3lockpb.RegisterLockServer(s, v3lock.NewLockServer(client))
	return s
}

// etcdHandler waits until etcd serves the inner socket, and returns the handler that it uses there.
func (t *tlsPorts) etcdHandler(ctx context.Context, allowedHosts map[string]struct{}) (http.Handler, error) {
	host := "localhost"
	for allowed := range allowedHosts {
		host = allowed
	}
	request := &http.Request{URL: &url.URL{Scheme: "http", Host: "localhost", Path: handlerPath}, Host: net.JoinHostPort(host, "80"), Header: http.Header{}}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", t.innerHTTP)
	}
	reply, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	reply.Body.Close()
	select {
	case s := <-t.found:
		return s.Handler, nil
	default:
		return nil, errors.New(reply.Status)
	}
}

func (t *tlsPorts) closePorts() {
	for _, p := range t.ports {
		_ = p.Close()
	}
}

// drain tells the clients to go elsewhere, and waits for their requests. It calls afterHTTP once the
// HTTP/JSON gateway needs etcd's own gRPC servers no more.
func (t *tlsPorts) drain(afterHTTP func()) {
	var draining sync.WaitGroup
	if t.ports != nil {
		t.closePorts()
		draining.Go(t.grpc.GracefulStop)
		_ = t.http.Shutdown(context.Background())
	}
	afterHTTP()
	draining.Wait()
}

// cut ends all requests.
func (t *tlsPorts) cut() {
	if t.ports != nil {
		_ = t.http.Close()
		t.grpc.Stop()
		t.belowHTTP.Stop()
	}
}
