package proxy

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// fleet is who can serve. Safe for concurrent use.
type fleet struct {
	seeds     []string
	ask       func(endpoint string) Member
	secure    credentials.TransportCredentials // nil: plain text
	web       *http.Transport
	log       *slog.Logger
	agentPort int
	closing   sync.WaitGroup  // backends that are not held any more, and inquiries
	leaving   context.Context // ends when this proxy is to
	leave     context.CancelFunc

	mu       sync.Mutex // guards what follows
	all      map[string]*backend
	cluster  cluster.ClusterID // whose members serve now; 0: they do not tell
	served   cluster.ClusterID // once a client was sent to it; then only its later epochs are
	lineages map[cluster.ClusterID]cluster.Lineage
	leader   string
	users    bool // they are told who the members are, and we are none: it was said
	next     int
	changed  chan struct{} // closed at the next look
	hurry    chan struct{}
}

func newFleet(o Options) *fleet {
	f := &fleet{seeds: o.Endpoints, ask: o.Member, secure: o.Secure, log: o.Log, all: map[string]*backend{}, changed: make(chan struct{}), hurry: make(chan struct{}, 1)}
	f.web, f.agentPort, f.lineages = newTransport(o.TLS), o.AgentPort, map[cluster.ClusterID]cluster.Lineage{}
	f.leaving, f.leave = context.WithCancel(context.Background())
	f.hold(o.Endpoints)
	return f
}

// follow looks at the members until ctx ends.
func (f *fleet) follow(ctx context.Context) {
	for ctx.Err() == nil {
		f.look(ctx)
		f.inquire(ctx)
		later := time.After(lookEvery)
		_ = clock.Sleep(ctx, lookSoon)
		select {
		case <-ctx.Done():
		case <-f.hurry:
		case <-later:
		}
	}
	f.hold(nil)
	f.closing.Wait()
	f.web.CloseIdleConnections()
}

// look asks each member once.
func (f *fleet) look(ctx context.Context) {
	f.mu.Lock()
	last := map[*backend]look{}
	for _, b := range f.all {
		last[b] = b.last
	}
	f.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	asked, looks := slices.Collect(maps.Keys(last)), map[string]look{}
	for i, l := range async.Map(asked, func(b *backend) look { return b.look(limited, last[b]) }) {
		looks[asked[i].at] = l
	}
	if ctx.Err() != nil {
		return
	}
	if urls := f.judge(looks); len(urls) > 0 {
		f.hold(append(slices.Sorted(maps.Keys(urls)), f.seeds...))
	}
}

// judge notes who serves, and gives the URLs of the cluster's members. What goes on at a
// member that does not serve any more ends.
func (f *fleet) judge(looks map[string]look) (urls map[string]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	newest := newestEpoch(f.served, looks, f.lineages)
	if f.served != 0 && newest != f.served {
		f.log.Info("the cluster was restored; serving its new epoch", "epoch", f.lineages[newest].Epoch, "cluster_id", newest)
		f.served = newest
	}
	v := fit(looks, newest)
	for at, l := range looks {
		b := f.all[at]
		switch {
		case b.serves && !v.serving[at]:
			b.fail()
		case !b.serves && v.serving[at]:
			b.fail()
			b.unfit, b.fail = context.WithCancel(context.Background())
		}
		b.last, b.serves = l, v.serving[at]
		v.why[at] = f.withTLSHint(v.why[at])
		f.tell(b, v.why[at])
	}
	f.cluster, f.leader = v.cluster, v.leader
	close(f.changed)
	f.changed = make(chan struct{})
	return v.urls
}

// withTLSHint explains how a TLS server ends a plain connection. The socket's error varies, and
// would be logged each time.
func (f *fleet) withTLSHint(why string) string {
	if f.secure == nil && (strings.Contains(why, "error reading server preface") || strings.Contains(why, "failed to write client preface")) {
		return "it closes the connection; if it uses TLS, pass --tls-dir, or --cacert, --cert and --key"
	}
	return why
}

// tell logs what is new of a member. It is under f.mu.
func (f *fleet) tell(b *backend, why string) {
	if b.last.users != nil && !f.users {
		f.users = true
		f.log.Warn("etcd requires authentication to report its leader and members; the proxy uses only the given endpoints until you set --user", "endpoint", b.at, "error", b.last.users)
	}
	news := !failure.Same(why, b.why)
	b.why = why
	switch {
	case !news:
	case why == "":
		f.log.Info("member is available", "endpoint", b.at)
	default:
		f.log.Warn("member is unavailable", "endpoint", b.at, "because", why)
	}
}

// hold keeps connections to exactly these endpoints. Two spellings of one are one.
func (f *fleet) hold(endpoints []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	wanted := map[string]bool{}
	for _, e := range endpoints {
		wanted[f.url(e)] = true
	}
	for at, b := range f.all {
		if !wanted[at] {
			b.fail()
			delete(f.all, at)
			f.closing.Go(b.close)
		}
	}
	for at := range wanted {
		if f.all[at] != nil {
			continue
		}
		b, err := newBackend(at, f.secure, f.ask)
		if err != nil {
			f.log.Warn("could not connect to a member", "endpoint", at, "error", err)
			continue
		}
		f.all[at] = b
		f.lookNow()
	}
}

// url is an endpoint with its scheme: what clients take without one.
func (f *fleet) url(endpoint string) string {
	_, host, ok := strings.Cut(endpoint, "://")
	if !ok {
		host = endpoint
	}
	host = strings.TrimSuffix(host, "/")
	if f.secure != nil {
		return "https://" + host
	}
	return "http://" + host
}

// choose gives, as it is now, a member that serves and is connected: for writes the
// leader, so that no other member forwards them; else each in its turn. It waits for one
// until ctx ends. Who was tried already comes last. The caller ends its part in b.calls.
func (f *fleet) choose(ctx context.Context, k kind, tried map[string]bool) (backend, error) {
	for {
		f.mu.Lock()
		changed := f.changed
		if b := f.pick(k, tried); b != nil {
			defer f.mu.Unlock()
			f.served = f.cluster
			b.calls.Add(1)
			return *b, nil
		}
		f.mu.Unlock()
		f.lookNow()
		select {
		case <-changed:
		case <-time.After(lookSoon): // a connection may be ready before the next look
		case <-ctx.Done():
			return backend{}, errors.New("no member is available: " + f.reasons())
		}
	}
}

// reasons say of each member why it does not serve.
func (f *fleet) reasons() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	reason := func(at string) string { return at + ": " + cmp.Or(f.all[at].why, "its connection was closed") }
	return strings.Join(slice.Map(slices.Sorted(maps.Keys(f.all)), reason), "; ")
}

// pick is under f.mu.
func (f *fleet) pick(k kind, tried map[string]bool) *backend {
	var ready []*backend
	for _, at := range slices.Sorted(maps.Keys(f.all)) {
		if b := f.all[at]; b.serves && b.last.dials == b.dials.Load() && b.conn.GetState() == connectivity.Ready {
			ready = append(ready, b)
		}
	}
	if fresh := slices.DeleteFunc(slices.Clone(ready), func(b *backend) bool { return tried[b.at] }); len(fresh) > 0 {
		ready = fresh
	}
	if len(ready) == 0 {
		return nil
	}
	if leader, isReady := cluster.First(ready, func(b *backend) bool { return b.at == f.leader }); isReady && k == writes {
		return leader
	}
	f.next++
	return ready[f.next%len(ready)]
}

// lookNow has the members looked at without a pause.
func (f *fleet) lookNow() {
	select {
	case f.hurry <- struct{}{}:
	default:
	}
}
