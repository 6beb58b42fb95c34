// Package meter counts the requests of the built-in etcd by client and key prefix, for `quorate top`.
// It never delays, refuses or changes a request, and keeps no value, password or token. See DESIGN.md.
package meter

import (
	"context"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/top"
)

// Etcd is what a Meter asks the server. Safe for concurrent use.
type Etcd interface {
	AuthEnabled() bool
	// UserOf returns the user of the request's token, or "" if the token is invalid.
	UserOf(context.Context) string
	HasLease(id int64) bool
}

// Meter counts what passes its interceptors. Safe for concurrent use.
type Meter struct {
	// Inner is the socket that etcd listens on behind quorate's TLS ports, if any. Set it before serving.
	Inner string

	now  func() time.Duration // monotonic
	seed maphash.Seed
	etcd atomic.Pointer[Etcd]

	totals, clients, prefixes table
	slowest                   slowest
	watches                   sync.Map // its keys are the open watch streams
	leases                    leases
	users                     users
	gateways                  gateways
}

// Buckets of the tables. Each has eight rows of about 450 bytes.
const (
	clientBuckets = 512
	prefixBuckets = 256
)

// New returns a Meter that has counted nothing.
func New() *Meter {
	began := time.Now()
	return &Meter{now: func() time.Duration { return time.Since(began) }, seed: maphash.MakeSeed(),
		totals: make(table, len(operations)), clients: make(table, clientBuckets), prefixes: make(table, prefixBuckets)}
}

// Attach lets the Meter name etcd users and forget ended leases.
func (m *Meter) Attach(e Etcd) { m.etcd.Store(&e) }

// Options add the interceptors. They must come after the gate's, which replace a token that would
// make UserOf wait.
func (m *Meter) Options() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(m.unary), grpc.ChainStreamInterceptor(m.stream)}
}

func (m *Meter) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	began := m.now()
	answer, err := handle(ctx, req)
	now := m.now()
	if isPoll(ctx, req) {
		return answer, err
	}
	c := call{op: operationOf(info.FullMethod), client: m.clientOf(ctx), failed: err != nil}
	c.Requests, c.Time = 1, now-began
	if c.op == opAuthenticate || c.op == opAuth { // a size would tell a password's length
		if login, ok := req.(*pb.AuthenticateRequest); ok && err == nil { // a wrong name may be a password
			c.client.user = login.Name
		}
	} else {
		c.key, c.BytesIn = keyOf(req, answer), sizeOf(req)
		if err == nil {
			c.BytesOut = sizeOf(answer)
		}
	}
	if granted, ok := answer.(*pb.LeaseGrantResponse); ok && err == nil {
		m.leases.add(granted.GetID(), c.client)
	}
	if operations[c.op].waits {
		c.Time = 0
	}
	m.count(now, &c)
	m.slowest.offer(now, &c)
	return answer, err
}

// isPoll recognizes an agent's health checks, which would top the list of an idle cluster.
// Any client can send that user agent, so only these cheap reads are left out.
func isPoll(ctx context.Context, req any) bool {
	switch r := req.(type) {
	case *pb.StatusRequest, *pb.MemberListRequest:
	case *pb.RangeRequest:
		if !r.GetCountOnly() || len(r.GetRangeEnd()) > 0 {
			return false
		}
	default:
		return false
	}
	return strings.HasPrefix(last(ctx, "user-agent"), top.OwnUserAgent)
}

// call is a request, or a message of a stream.
type call struct {
	op     operation
	client client
	key    []byte // nil: it has none
	failed bool
	top.Counts
}

func (m *Meter) count(now time.Duration, c *call) {
	m.countClient(now, c)
	m.countKey(now, c.op, c.key, c.Counts)
}

func (m *Meter) countClient(now time.Duration, c *call) {
	s := sample{Counts: c.Counts}
	if operations[c.op].quick && c.Time >= top.Slow {
		s.slow = 1
	}
	var buffer [maxName]byte
	name := append(buffer[:0], byte(c.op))
	m.totals.add(now, uint64(c.op), name, s)
	name = c.client.appendTo(name)
	m.clients.add(now, maphash.Bytes(m.seed, name), name, s)
}

// countKey counts for the key's first part, and for its first two. A row's name is the operation,
// the length of the first part, and the prefix.
func (m *Meter) countKey(now time.Duration, op operation, key []byte, c top.Counts) {
	if len(key) == 0 {
		return
	}
	parent, child := split(key)
	var buffer [maxName]byte
	name := append(append(buffer[:0], byte(op), byte(len(parent))), parent...)
	m.prefixes.add(now, maphash.Bytes(m.seed, name), name, sample{Counts: c})
	if len(child) > len(parent) {
		name = append(name[:2], child...)
		m.prefixes.add(now, maphash.Bytes(m.seed, name), name, sample{Counts: c})
	}
}
