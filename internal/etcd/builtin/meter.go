package builtin

import (
	"context"
	"os"
	"reflect"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/lease"

	"github.com/quorate/quorate/internal/etcd/meter"
	"github.com/quorate/quorate/internal/top"
)

// UnmeteredVar turns the counting of requests off, so that a benchmark can measure its cost.
const UnmeteredVar = "QUORATE_BENCH_UNMETERED"

// countRequests puts a meter behind the gate. Call it once the TLS ports are taken over, and
// call start before the gate serves.
func (g *gated) countRequests(cfg *embed.Config) (start func()) {
	if os.Getenv(UnmeteredVar) != "" {
		return func() {}
	}
	m := meter.New()
	m.Inner = g.ports.inner
	cfg.GRPCAdditionalServerOptions = append(cfg.GRPCAdditionalServerOptions, m.Options()...)
	g.gate.Tell(top.LoadQuestion, func() any { return m.Load() })
	g.gate.Tell(top.SlownessQuestion, func() any { return m.Slowness() })
	return func() {
		m.Attach(metered{g.etcd.Server, lessorOf(g.etcd.Server)})
		go m.Run(g.ctx)
	}
}

// metered answers the meter's questions.
type metered struct {
	server *etcdserver.EtcdServer
	lessor lease.Lessor
}

func (m metered) AuthEnabled() bool { return m.server.AuthStore().IsAuthEnabled() }

func (m metered) UserOf(ctx context.Context) string {
	if info, err := m.server.AuthStore().AuthInfoFromCtx(ctx); err == nil && info != nil {
		return info.Username
	}
	return ""
}

func (m metered) HasLease(id int64) bool {
	return m.lessor != nil && m.lessor.Lookup(lease.LeaseID(id)) != nil
}

// lessorOf returns nil if etcd no longer has the field. The exported ways to a lease
// need a user, and either ask the leader or sort all leases.
func lessorOf(s *etcdserver.EtcdServer) lease.Lessor { return unexported[lease.Lessor](s, "lessor") }

// unexported reads a field that etcd does not export, by its path; the zero value if it is gone.
func unexported[T any](s *etcdserver.EtcdServer, path ...string) (value T) {
	field := reflect.ValueOf(s).Elem()
	for _, name := range path {
		if field.Kind() != reflect.Struct {
			return value
		}
		field = field.FieldByName(name)
	}
	if !field.IsValid() || field.Type() != reflect.TypeFor[T]() {
		return value
	}
	return *(*T)(field.Addr().UnsafePointer())
}
