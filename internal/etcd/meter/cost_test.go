package meter

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestFlood: a million distinct long keys come from 10,000 clients with long names, each with a watch
// and leases. Memory stays under 10 MB, and a client with 2% of the bytes is still first.
func TestFlood(t *testing.T) {
	const clients, keys = 10_000, 1_000_000
	long := strings.Repeat("n", 200)
	var all []context.Context
	for i := range clients {
		all = append(all, from(fmt.Sprintf("10.1.%d.%d", i/250, i%250), long, "token", fmt.Sprint(i, long, ".secret")))
	}
	before := liveHeap()
	r, heavy := newRig(), from("10.0.0.1", "heavy")
	r.auth = true
	for i, ctx := range all {
		s := &stream{meter: r.Meter, op: opWatch, client: r.clientOf(ctx)}
		s.open.Add(1)
		r.watches.Store(s, nil)
		for n := range 3 {
			r.grant(ctx, int64(3*i+n))
		}
	}
	for i := range keys {
		key := make([]byte, 0, 1000) // a new one each time, so that keeping it would show
		if i%2 == 0 {
			key = append(key, "spread/"...)
		}
		key = append(strconv.AppendInt(key, int64(i), 10), '/')[:1000]
		r.call(all[i/10%clients], pb.KV_Put_FullMethodName, &pb.PutRequest{Key: key}, nil, 1000, nil)
		if i%50 == 0 && i < keys/2 { // and the flood goes on after it
			r.get(heavy, "heavy/hitter/key", 2000, 1000)
		}
	}
	v := r.view()
	used := liveHeap() - before
	if t.Logf("%.1f MB", float64(used)/1e6); used > 10e6 {
		t.Errorf("the meter holds %d bytes", used)
	}
	runtime.KeepAlive(r)
	runtime.KeepAlive(all)
	want(t, "total", fmt.Sprint(v.Total.Requests, v.Total.Watches), fmt.Sprint(keys+keys/100+3*clients, clients))
	want(t, "first client", fmt.Sprint(v.Clients[0].Client, " ", v.Clients[0].Requests > keys/100*9/10), "10.0.0.1 (cert heavy) true")
	want(t, "first prefixes", v.Prefixes[0].Prefix+" "+v.Prefixes[1].Prefix, "spread/ heavy/hitter/")
}

// putter makes puts with gRPC's usual headers. With distinct, each key has a new prefix.
func putter(m *Meter, address, cert string, distinct bool) func() {
	ctx := from(address, cert, ":authority", "etcd", "content-type", "application/grpc", "user-agent", "grpc-go", "client-api-version", "3.7")
	req, answer := &pb.PutRequest{Key: []byte("/registry/pods/default/web-0123456789"), Value: filler[:256]}, &pb.PutResponse{}
	info, handle := &grpc.UnaryServerInfo{FullMethod: pb.KV_Put_FullMethodName}, func(context.Context, any) (any, error) { return answer, nil }
	n := int64(1e7)
	return func() {
		if n++; distinct {
			strconv.AppendInt(req.Key[:1], n, 10)
		}
		_, _ = m.unary(ctx, req, info, handle)
	}
}

func TestRequestsAllocateNothing(t *testing.T) {
	for _, address := range []string{"10.0.0.1", "127.0.0.1"} {
		want(t, address, testing.AllocsPerRun(1000, putter(New(), address, "api", true)), 0)
	}
}

// BenchmarkInterceptor is the CPU time that counting adds to a put.
func BenchmarkInterceptor(b *testing.B) {
	for name, distinct := range map[string]bool{"OnePrefix": false, "DistinctPrefixes": true} {
		b.Run(name, func(b *testing.B) {
			m := New()
			b.ReportAllocs()
			b.RunParallel(func(p *testing.PB) {
				for put := putter(m, "10.0.0.1", "api", distinct); p.Next(); {
					put()
				}
			})
		})
	}
}
