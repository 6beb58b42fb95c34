//go:build integration

package e2e

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/minio"
	"github.com/quorate/quorate/internal/testutil/skew"
)

// skewedProgram is the binary with a clock that tests can step. It lies beside program, and is deleted with it.
var skewedProgram = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp(filepath.Dir(program), "skewed")
	if err != nil {
		return "", err
	}
	return skew.Build("github.com/quorate/quorate/cmd/quorate", dir)
})

// packRig is one member with encrypted and signed backups in MinIO. Its agent packs and prunes by
// itself. That needs a log of some minutes' age, so the rig steps the agent's clock.
type packRig struct {
	*rig
	a      *host
	etcd   *clientv3.Client
	keys   []string
	clock  *skew.Clock
	offset time.Duration // of the clock; MinIO allows 15 minutes either way, except through AtAnyTime
	state  map[string]string
}

func newPackRig(t *testing.T, store string, flags ...string) *packRig {
	t.Helper()
	skewed, err := skewedProgram()
	must(t, err)
	p := &packRig{keys: keyFlags(t), state: map[string]string{}}
	p.rig = newRig(t, slices.Concat(p.keys, []string{"--size", "1", "--backup-verify-interval", "15s"}, flags)...)
	p.clock, err = skew.NewClock(filepath.Join(p.dir, "clock"))
	must(t, err)
	p.step(-14 * time.Minute)
	p.program, p.store, p.env = skewed, store, append(minio.Env(), p.clock.Env()...)
	p.a = p.machine("a", 11)
	p.list("a")
	p.a.start()
	p.voters(time.Minute, "a")
	p.etcd = p.client("a")
	return p
}

func (p *packRig) step(d time.Duration) {
	p.offset += d
	p.clock.Set(p.offset)
}

func (p *packRig) logEnd() cluster.LogEnd {
	p.t.Helper()
	report, err := p.a.report()
	must(p.t, err)
	if report.Log == nil {
		return cluster.LogEnd{}
	}
	return report.Log.End
}

// write adds keys until the log has so many more segments.
func (p *packRig) write(segments uint64) {
	p.t.Helper()
	want := p.logEnd().Number + segments
	p.eventually(2*time.Minute, "a longer log", func() error {
		key, value := fmt.Sprintf("key-%05d", len(p.state)), time.Now().String()
		p.put(p.etcd, key, value)
		p.state[key] = value
		if n := p.logEnd().Number; n < want {
			return fmt.Errorf("%d segments of %d", n, want)
		}
		return nil
	})
}

// markedSecond is a second of the agent's clock, and the keys of that time.
type markedSecond struct {
	at    string
	state map[string]string
}

// mark waits until all writes are stored, and returns a whole second in which nothing was written.
func (p *packRig) mark() markedSecond {
	p.t.Helper()
	p.awaitShipped(p.etcd, p.keys...)
	at := time.Now().Add(p.offset).Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(at.Add(time.Second - p.offset)))
	return markedSecond{at.UTC().Format(time.RFC3339), maps.Clone(p.state)}
}

// age makes the log so far old enough to be packed, and takes a snapshot. The agent packs once that
// has passed a restore test. The last 16 segments stay unpacked.
func (p *packRig) age(d time.Duration) {
	p.t.Helper()
	p.awaitShipped(p.etcd, p.keys...)
	p.step(d)
	p.backup(p.a)
}

// awaitPacked waits until the server holds a pack, and no unpacked segment up to a number.
func (p *packRig) awaitPacked(s *minio.Server, number uint64) {
	p.t.Helper()
	p.eventually(time.Minute, "the log is packed", func() error {
		unpacked := s.Keys("test/" + chain.EpochPrefix(1))
		if len(packsIn(s)) == 0 || len(unpacked) == 0 || unpacked[0] <= "test/"+chain.Key(1, 1, number) {
			return fmt.Errorf("the packs are %v, and %d segments are unpacked", packsIn(s), len(unpacked))
		}
		return nil
	})
}

func packsIn(s *minio.Server) []string { return s.Keys("test/log/packs/") }

// wantOneChain fails if the agent has taken packing or pruning for a loss.
func (p *packRig) wantOneChain() {
	p.t.Helper()
	log, err := os.ReadFile(filepath.Join(p.dir, "a.log"))
	must(p.t, err)
	if end := p.logEnd(); end.Chain != 1 || strings.Contains(string(log), "has lost") {
		p.t.Errorf("the agent has reported a loss, or has begun a new chain; it ships chain %d", end.Chain)
	}
}

// restoreArgs restore a second from a store into the data directory of h.
func (p *packRig) restoreArgs(h *host, store string, m markedSecond) []string {
	return append([]string{"restore", "--store", store, "--cluster", "test", "--at", m.at,
		"--to", h.dataDir(), "--initial-cluster", h.name + "=" + h.url(2380)}, p.keys...)
}

// wantServed starts etcd on the data directory of h, and wants exactly the keys of that second.
func (p *packRig) wantServed(h *host, m markedSecond) {
	p.t.Helper()
	h.runEtcd(h.name, h.dataDir())
	c, served := p.client(h.name), map[string]string{}
	p.eventually(30*time.Second, "etcd serves the restored data", func() error {
		ctx, cancel := context.WithTimeout(p.t.Context(), 3*time.Second)
		defer cancel()
		got, err := c.Get(ctx, "", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		for _, kv := range got.Kvs {
			served[string(kv.Key)] = string(kv.Value)
		}
		return nil
	})
	if !maps.Equal(served, m.state) {
		p.t.Errorf("lost write: %s serves %d keys that differ from the %d of %s", h.name, len(served), len(m.state), m.at)
	}
}

// wantRestored restores a second on a new host, and checks what its etcd serves.
func (p *packRig) wantRestored(store string, m markedSecond) {
	p.t.Helper()
	h := p.newHost()
	p.does(p.restoreArgs(h, store, m)...)
	p.wantServed(h, m)
}

func (p *packRig) newHost() *host {
	return p.machine(fmt.Sprint("restored-", len(p.nodes)), 20+len(p.nodes))
}

// holdingProxy passes requests to a server. It holds those that match until it is released.
type holdingProxy struct {
	store     string // the URL of the bucket through the proxy
	release   func()
	held      atomic.Int64
	packReads atomic.Int64
}

func newHoldingProxy(t *testing.T, s *minio.Server, matches func(*http.Request) bool) *holdingProxy {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	must(t, err)
	forward, released := httputil.NewSingleHostReverseProxy(target), make(chan struct{})
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	p := &holdingProxy{release: sync.OnceFunc(func() { close(released) })}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if matches(r) {
			p.held.Add(1)
			<-released
		}
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".pack") {
			p.packReads.Add(1)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { p.release(); server.Close() })
	p.store = minio.URL(server.URL)
	return p
}

func (p *packRig) awaitHeld(what string, proxy *holdingProxy) {
	p.t.Helper()
	p.eventually(time.Minute, what, func() error {
		if proxy.held.Load() == 0 {
			return fmt.Errorf("no such request has reached %s", proxy.store)
		}
		return nil
	})
}
