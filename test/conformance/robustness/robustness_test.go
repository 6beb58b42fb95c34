//go:build integration

// Package robustness runs etcd's robustness traffic during faults, and has etcd's validators judge
// what the clients saw.
package robustness

import (
	"testing"

	"go.etcd.io/etcd/tests/v3/robustness/traffic"

	"github.com/quorate/quorate/test/conformance/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// route is how the clients reach the cluster.
type route struct {
	name       string
	tls, proxy bool
}

var (
	routes   = []route{{name: "direct"}, {name: "tls", tls: true}, {name: "proxy", tls: true, proxy: true}}
	traffics = map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}
)

// TestHistories plays each fault with each kind of traffic on each route.
func TestHistories(t *testing.T) {
	for _, f := range faults {
		for name, kind := range traffics {
			for _, r := range routes {
				t.Run(f.name+"-"+name+"-"+r.name, func(t *testing.T) {
					t.Parallel()
					play(t, f, kind, r, func(h history) { h.mustBeValid(t) })
				})
			}
		}
	}
}

// play records a history with traffic before, during and after a fault.
func play(t *testing.T, f fault, kind traffic.Traffic, r route, judge func(history)) {
	rig.Run(t, rig.Options{TLS: r.tls, Etcd: f.etcd}, func(c *rig.Cluster) {
		if f.prepare != nil {
			f.prepare(c)
		}
		endpoints := rig.Endpoints(c.All)
		if r.proxy {
			endpoints = []string{c.StartProxy()}
		}
		l := startLoad(c, kind, endpoints, f.etcd == "" && !rig.Plain())
		l.advances()
		f.inject(c, l)
		c.Settle()
		l.advances()
		judge(l.finish(f.etcd != ""))
	})
}
