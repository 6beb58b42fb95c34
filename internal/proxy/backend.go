package proxy

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/tune"
)

// Member is how a member is asked about itself. Safe for concurrent use.
type Member interface {
	Status(context.Context) (cluster.EtcdState, error)
	// Healthy is nil where a linearizable read is answered, also by a refusal.
	Healthy(context.Context) error
	// LocalMembers is the membership as this member knows it.
	LocalMembers(context.Context) ([]cluster.Member, cluster.ClusterID, error)
	Close()
}

// backend is one client URL of a member.
type backend struct {
	at     string
	conn   *grpc.ClientConn
	member Member
	dials  *atomic.Int64   // connections made: the next one may lead to somebody else
	calls  *sync.WaitGroup // under way

	// The fleet's lock guards what follows. Who has chosen a backend has a copy.
	last   look
	serves bool
	why    string          // it does not serve, or not answer, as last told
	unfit  context.Context // ends when it does not serve any more
	fail   context.CancelFunc

	inquiry inquiry
}

func newBackend(at string, secure credentials.TransportCredentials, ask func(string) Member) (*backend, error) {
	if secure == nil {
		secure = insecure.NewCredentials()
	}
	b := &backend{at: at, dials: &atomic.Int64{}, calls: &sync.WaitGroup{}, why: "it has not answered yet"}
	b.unfit, b.fail = context.WithCancel(context.Background())
	_, host, _ := strings.Cut(at, "://")
	var err error
	b.conn, err = grpc.NewClient("passthrough:///"+host, append(tune.Client(), grpc.WithTransportCredentials(secure),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
			if err == nil {
				b.dials.Add(1)
			}
			return conn, err
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(raw{}), grpc.MaxCallRecvMsgSize(anySize), grpc.MaxCallSendMsgSize(anySize)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 3 * time.Second,
		}))...)
	if err != nil {
		return nil, err
	}
	b.conn.Connect()
	b.member = ask(at)
	return b, nil
}

// close lets requests under way end first, for as long as etcd may take for one.
func (b *backend) close() {
	cut := time.AfterFunc(callLimit, func() { b.conn.Close() })
	b.calls.Wait()
	cut.Stop()
	b.conn.Close()
	b.member.Close()
}

// look asks the member about itself. last is what it has said before.
func (b *backend) look(ctx context.Context, last look) look {
	if err := b.connected(ctx); err != nil {
		return look{err: err}
	}
	l := look{known: true, dials: b.dials.Load()}
	now, err := b.member.Status(ctx)
	switch {
	case isForUsers(err):
		l.users = err
		err = b.member.Healthy(ctx)
	case err == nil:
		l.learner, l.cluster, l.leader, l.self = now.Learner, now.ClusterID, now.Leader, now.MemberID
		l.version, _ = cluster.ParseVersion(now.Version)
		if members, of, err := b.member.LocalMembers(ctx); err == nil && of == l.cluster { // a learner does not tell
			for _, m := range members {
				l.urls = append(l.urls, m.Endpoints(b.at)...)
			}
		}
	}
	switch {
	case err == nil:
		return l
	case last.known && last.dials == l.dials:
		last.err = err
		return last
	}
	return look{err: err}
}

// connected says why there is no connection. It waits for one that is being made, and
// not for one that has failed already: that would hold up the looks at all others.
func (b *backend) connected(ctx context.Context) error {
	for {
		switch s := b.conn.GetState(); s {
		case connectivity.Ready:
			return nil
		case connectivity.TransientFailure: // a call fails at once, and says why
			if err := b.conn.Invoke(ctx, "/etcdserverpb.Maintenance/Status", &frame{}, &frame{}); err != nil {
				return errors.New(status.Convert(err).Message())
			}
		default:
			b.conn.Connect()
			if !b.conn.WaitForStateChange(ctx, s) {
				return errors.New("timed out connecting")
			}
		}
	}
}

func isForUsers(err error) bool {
	return errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrAuthFailed)
}

// open begins a call on the connection that was looked at, or none. gRPC alone would
// begin one again that the member has not, at the same address, though the member stops.
func (b backend) open(ctx context.Context, desc *grpc.StreamDesc, method string) (grpc.ClientStream, error) {
	out, err := b.conn.NewStream(ctx, desc, method)
	if err != nil {
		return nil, err
	}
	_ = out.Context() // from here on it is ours to begin again
	if b.dials.Load() != b.last.dials {
		return nil, status.Errorf(codes.Unavailable, "the connection to %s was re-established and has not been checked yet", b.at)
	}
	return out, nil
}

// endOf is why a call has failed. That it was cancelled hears only a client that has done
// so: clientv3 sends again what somebody else has cancelled, even a write.
func (b backend) endOf(client context.Context, err error) error {
	if status.Code(err) != codes.Canceled || client.Err() != nil {
		return err
	}
	return status.Errorf(codes.Unavailable, "the member at %s is no longer available", b.at)
}
