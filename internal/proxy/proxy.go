package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"sync"

	"github.com/soheilhy/cmux"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	_ "google.golang.org/grpc/encoding/gzip" // clients may compress
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/progress"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tune"
)

// anySize: etcd and its clients have limits of their own.
const anySize = math.MaxInt32

// Options are a proxy's.
type Options struct {
	Endpoints []string                         // of some members; the others are learned from them
	Member    func(endpoint string) Member     // asks about a member, by its URL
	Secure    credentials.TransportCredentials // of connections to members; nil: plain text
	TLS       func(host string) *tls.Config    // the same for HTTP connections
	AgentPort int                              // where agents tell the lineage of an external etcd binary; 0: they are not asked
	Log       *slog.Logger
}

// Serve takes gRPC and HTTP clients on ln until ctx ends, and lets go on for a moment what is
// under way then.
func Serve(ctx context.Context, ln net.Listener, o Options) error {
	f := newFleet(o)
	following, stop := context.WithCancel(context.WithoutCancel(ctx))
	var followed sync.WaitGroup
	followed.Go(func() { f.follow(following) })
	defer func() { stop(); followed.Wait() }()
	s := grpc.NewServer(append(tune.Server(), grpc.ForceServerCodecV2(raw{}), grpc.MaxRecvMsgSize(anySize), grpc.MaxSendMsgSize(anySize), grpc.MaxConcurrentStreams(math.MaxUint32),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingPause}),
		grpc.UnknownServiceHandler(func(_ any, in grpc.ServerStream) error { return f.serve(in) }))...)
	web := f.httpServer()
	both := cmux.New(ln)
	calls, requests := both.Match(cmux.HTTP2()), both.Match(cmux.Any())
	failed := make(chan error, 3)
	go func() { failed <- both.Serve() }()
	go func() { failed <- s.Serve(calls) }()
	go func() { failed <- web.Serve(requests) }()
	var err error
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	grace, cut := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cut()
	context.AfterFunc(grace, s.Stop)
	f.leave() // watches would not end by themselves
	var stopping sync.WaitGroup
	stopping.Go(s.GracefulStop)
	_ = web.Shutdown(grace)
	_ = web.Close()
	stopping.Wait()
	return err
}

// serve passes one call on.
func (f *fleet) serve(in grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(in)
	md, _ := metadata.FromIncomingContext(in.Context()) // a copy, with the client's token and whether it wants a leader
	ctx := metadata.AppendToOutgoingContext(metadata.NewOutgoingContext(in.Context(), md), cluster.ProxyHeader, "1")
	if k := kindOf(method); k != streams {
		return f.unary(ctx, in, method, k)
	}
	return f.stream(ctx, in, method)
}

// unary sends a request until it is answered, as long as sending it again is safe.
func (f *fleet) unary(ctx context.Context, in grpc.ServerStream, method string, k kind) error {
	var request, answer frame
	if err := in.RecvMsg(&request); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tried := map[string]bool{}
	for {
		b, err := f.choose(waiting, k, tried)
		if err != nil {
			return unavailable(ctx, err)
		}
		header, trailer, sent, err := b.attempt(ctx, waiting, method, k, &request, &answer)
		if err != nil && waiting.Err() == nil && again(k, sent, err) {
			tried[b.at] = true
			f.lookNow()
			if sent { // refused in an election, which takes a moment
				_ = clock.Sleep(waiting, refusedPause)
			}
			continue
		}
		in.SetTrailer(trailer)
		if err != nil {
			return err
		}
		if err := in.SetHeader(header); err != nil {
			return err
		}
		return in.SendMsg(&answer)
	}
}

// call makes one attempt. What fails before sent was never begun by the member. A read
// is not waited for at a member that does not serve any more; a write is, for it may have
// had its effect.
func (b backend) call(ctx context.Context, method string, k kind, request, answer *frame) (header, trailer metadata.MD, sent bool, err error) {
	defer b.calls.Done()
	defer func() { err = b.endOf(ctx, err) }()
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	serves := context.AfterFunc(b.unfit, cancel)
	defer serves()
	out, err := b.open(attempt, &grpc.StreamDesc{}, method)
	if err == nil && k == writes && !serves() {
		err = status.FromContextError(attempt.Err()).Err()
	}
	if err != nil {
		return nil, nil, false, err
	}
	if err := out.SendMsg(request); err != nil && !errors.Is(err, io.EOF) { // EOF: the answer says why
		return nil, nil, true, err
	}
	err = out.RecvMsg(answer)
	header, _ = out.Header()
	return header, out.Trailer(), true, err
}

// stream joins the client with one member, until either ends it, the member does not
// serve any more, or this proxy ends: the client goes on elsewhere, as it does when a
// member stops.
func (f *fleet) stream(ctx context.Context, in grpc.ServerStream, method string) error {
	waiting, enough := context.WithTimeout(ctx, patience)
	defer enough()
	defer context.AfterFunc(f.leaving, enough)()
	for tried := map[string]bool{}; ; {
		b, err := f.choose(waiting, streams, tried)
		begun := false
		if err == nil {
			begun, err = b.join(ctx, f.leaving, in, method)
		} else {
			err = unavailable(ctx, err)
		}
		switch {
		case err != nil && f.leaving.Err() != nil && ctx.Err() == nil:
			return status.Error(codes.Unavailable, "the proxy is shutting down")
		case begun || waiting.Err() != nil || !again(streams, false, err):
			return err
		}
		tried[b.at] = true
	}
}

// join passes on what client and member say, until one of them has ended. Unless it has
// begun, the member has not heard of it.
func (b backend) join(ctx, leaving context.Context, in grpc.ServerStream, method string) (begun bool, err error) {
	defer b.calls.Done()
	defer func() { err = b.endOf(in.Context(), err) }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unfit, left := context.AfterFunc(b.unfit, cancel), context.AfterFunc(leaving, cancel)
	defer unfit()
	defer left()
	out, err := b.open(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return false, err
	}
	if method == progress.Method && !b.last.version.Less(soundProgress) && unfit() && left() {
		var end func()
		in, end = b.followWatches(ctx, in, cancel)
		defer context.AfterFunc(b.unfit, end)()
		defer context.AfterFunc(leaving, end)()
	}
	go func() {
		for {
			var m frame
			switch err := in.RecvMsg(&m); {
			case err == io.EOF:
				_ = out.CloseSend() // what was sent before is answered still
				return
			case err != nil:
				cancel()
				return
			}
			if out.SendMsg(&m) != nil {
				return // the answers say why
			}
		}
	}()
	if header, err := out.Header(); err == nil && header != nil {
		if err := in.SendHeader(header); err != nil {
			return true, err
		}
	}
	for {
		var m frame
		if err := out.RecvMsg(&m); err != nil {
			in.SetTrailer(out.Trailer()) // not before: it may come at any time
			if err == io.EOF {
				err = nil
			}
			return true, err
		}
		if err := in.SendMsg(&m); err != nil {
			return true, err
		}
	}
}

// unavailable is the client's own end, if it has ended; else what it may try again.
func unavailable(client context.Context, err error) error {
	if client.Err() != nil {
		return status.FromContextError(client.Err()).Err()
	}
	return status.Error(codes.Unavailable, err.Error())
}
