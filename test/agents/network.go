package agents

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"path"
	"strings"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd"
)

const (
	// retransmit is how often a sender tries again while its packets are dropped.
	retransmit = 200 * time.Millisecond
	// dialLimit is the agent's limit for connecting to another agent, and tcpLimit ends an open
	// connection whose packets are dropped.
	dialLimit = time.Second
	tcpLimit  = time.Minute
	// smallPacket is the most bytes of a report that pass where large packets are dropped.
	smallPacket = 1000
)

var errRefused = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}

// reach waits until packets get through to that URL, and returns its machine.
func (r *run) reach(ctx context.Context, url string, limit time.Duration) (*machine, error) {
	w := r.m.w
	for delay, end := networkDelay, time.Now().Add(limit); time.Now().Before(end); delay = retransmit {
		if err := r.wait(ctx, delay); err != nil {
			return nil, err
		}
		if m := locked(w, func() *machine { return w.machineAt(r.m, url) }); m != nil {
			return m, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ETIMEDOUT}
}

// RoundTrip carries an agent's requests to the other agents.
func (r *run) RoundTrip(q *http.Request) (*http.Response, error) {
	ctx, url := q.Context(), q.URL.String()
	if q.URL.Path == "/metrics" {
		return r.m.metrics(), nil
	}
	if err := r.send(request{to: toAgent, what: q.URL.Path}); err != nil {
		return nil, err
	}
	to, err := r.reach(ctx, url, dialLimit)
	if err != nil {
		return nil, err
	}
	if q.URL.Path == "/v1/report" && (q.Method == http.MethodGet || q.ContentLength > smallPacket) && !locked(to.w, func() bool { return passesLarge(r.m, to) }) {
		return nil, cmp.Or(r.wait(ctx, tcpLimit), error(syscall.ETIMEDOUT))
	}
	response, err := to.RoundTrip(q)
	if err == nil {
		_, err = r.reach(ctx, url, tcpLimit)
	}
	if err != nil {
		return nil, err
	}
	return response, nil
}

// RoundTrip hands a request that has arrived to the machine's agent.
func (m *machine) RoundTrip(q *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(q.Context())
	defer cancel()
	answer, answered := httptest.NewRecorder(), make(chan struct{})
	r := locked(m.w, func() *run {
		r := m.listening()
		if r == nil {
			return nil
		}
		api, unlink := r.api, context.AfterFunc(r.apiCtx, cancel)
		arrived := q.WithContext(ctx)
		arrived.Body = cmp.Or[io.ReadCloser](q.Body, http.NoBody)
		r.handlers.Go(func() {
			defer close(answered)
			defer unlink()
			api.ServeHTTP(answer, arrived)
		})
		return r
	})
	if r == nil {
		return nil, errRefused
	}
	if t := httptrace.ContextClientTrace(ctx); t != nil && t.GotConn != nil {
		t.GotConn(httptrace.GotConnInfo{})
	}
	select {
	case <-answered:
	case <-r.dead:
	case <-ctx.Done():
	}
	if ctx.Err() != nil || r.crashed() {
		return nil, cmp.Or(q.Context().Err(), io.ErrUnexpectedEOF)
	}
	return answer.Result(), nil
}

// listening returns the run whose agent serves the API, or nil. One may be stopping while the next waits.
func (m *machine) listening() *run {
	for r := m.run; r != nil && !r.crashed() && !m.frozen; r = r.before {
		if r.agent != nil {
			return r
		}
	}
	return nil
}

// atServer calls f, under the lock, with the etcd at a peer URL.
func (r *run) atServer(ctx context.Context, peerURL, what string, f func(*server)) error {
	if err := r.send(request{to: toEtcd, what: what}); err != nil {
		return err
	}
	to, err := r.reach(ctx, peerURL, tcpLimit)
	if err != nil {
		return err
	}
	for locked(to.w, func() bool { return to.etcd.isLoading() }) {
		if err := r.wait(ctx, retransmit); err != nil {
			return err
		}
	}
	return locked(to.w, func() error {
		if !to.etcd.runs() {
			return errRefused
		}
		f(to.etcd)
		return nil
	})
}

func (r *run) atPeer(ctx context.Context, peerURL string) (port etcd.PeerPort, err error) {
	err = r.atServer(ctx, peerURL, "/members", func(s *server) { port = s.asPeerPort() })
	return port, err
}

func (r *run) nominate(ctx context.Context, peerURL string, _ etcd.TLSFiles, n etcd.Nomination) error {
	return r.atServer(ctx, peerURL, "/raft", func(s *server) {
		if uint64(s.cluster) == uint64(n.Cluster) && uint64(s.id) == uint64(n.To) {
			s.step(func() {
				_ = s.raft.Step(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: new(uint64(n.From)), To: new(uint64(n.To)), Term: &n.Term})
			})
		}
	})
}

// dial returns the product's etcd client. Its calls are taken over before gRPC connects.
func (r *run) dial(endpoint string) *etcd.Client {
	c := etcd.Dial(endpoint, etcd.TLSFiles{}, etcd.Credentials{},
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return nil, errors.New("the model has no sockets") }),
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, q, reply any, conn *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
			return r.call(ctx, conn, endpoint, method, q, reply)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, _ *grpc.StreamDesc, conn *grpc.ClientConn, method string, _ grpc.Streamer, _ ...grpc.CallOption) (grpc.ClientStream, error) {
			return &snapshotStream{ctx: ctx, call: func(reply any) error { return r.call(ctx, conn, endpoint, method, &pb.SnapshotRequest{}, reply) }}, nil
		}))
	r.m.w.with(func() { r.clients = append(r.clients, c) })
	return c
}

// call waits for a server that serves clients, as etcd's client does, and sends it one request.
func (r *run) call(ctx context.Context, conn *grpc.ClientConn, endpoint, method string, q, reply any) error {
	w, name := r.m.w, path.Base(method)
	changes := name == "MoveLeader" || strings.HasPrefix(name, "Member") && name != "MemberList"
	err := r.send(request{to: toEtcd, what: name, changes: changes})
	for ; err == nil; err = r.wait(ctx, retransmit/2) {
		if conn.GetState() == connectivity.Shutdown {
			return status.Error(codes.Canceled, "grpc: the client connection is closing")
		}
		var answer proto.Message
		w.with(func() {
			if m := w.machineAt(r.m, endpoint); m != nil && m.etcd.runs() && m.etcd.serves && !r.crashed() {
				s := m.etcd
				if err = s.login(ctx, conn); err == nil {
					answer, err = s.serve(ctx, q)
				}
			}
		})
		if err == nil && answer == nil {
			continue
		}
		if err = cmp.Or(r.awake(), ctx.Err(), err); err == nil {
			proto.Merge(reply.(proto.Message), answer)
		}
		break
	}
	if err != nil && ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	return err
}

// snapshotStream is the one stream that the agent opens. It has one message.
type snapshotStream struct {
	grpc.ClientStream
	ctx  context.Context
	call func(reply any) error
	sent bool
}

func (s *snapshotStream) Context() context.Context { return s.ctx }
func (s *snapshotStream) SendMsg(any) error        { return nil }
func (s *snapshotStream) CloseSend() error         { return nil }

func (s *snapshotStream) RecvMsg(reply any) error {
	if s.sent {
		return io.EOF
	}
	s.sent = true
	return s.call(reply)
}
