//go:build integration

package robustness

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"github.com/quorate/quorate/test/conformance/rig"
)

const (
	// requestsPerSecond limits the key-value traffic.
	requestsPerSecond = 700
	// requestTimeout lets a held request, and one that fails early, reach the client. etcd's 200 ms hide both.
	requestTimeout = 2 * time.Second
)

// load is the recorded clients of one history.
type load struct {
	c       *rig.Cluster
	kind    traffic.Traffic
	began   time.Time
	clients *client.ClientSet
	own     *client.RecordingClient
	watches *watches
	pinned  map[int]bool // by client ID: it has the address of only one of the machines

	stop    chan struct{}
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// startLoad starts clients of each endpoint, and some that use them all.
func startLoad(c *rig.Cluster, kind traffic.Traffic, endpoints []string, builtIn bool) *load {
	traffic.RequestTimeout = requestTimeout
	ids := identity.NewIDProvider()
	ctx, cancel := context.WithCancel(c.T.Context())
	l := &load{c: c, kind: kind, clients: client.NewSet(ids, time.Now()), watches: newWatches(c.T.Context(), builtIn), pinned: map[int]bool{}, stop: make(chan struct{}), cancel: cancel}
	l.own = l.connect(endpoints...)
	c.Await("a read of revision 1, which the model needs", func(ctx context.Context) error {
		_, err := l.own.Get(ctx, "key")
		return err
	})
	l.began = time.Now()

	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	requests := traffic.RunTrafficLoopParam{QPSLimiter: rate.NewLimiter(requestsPerSecond, requestsPerSecond), IDs: ids, LeaseIDStorage: identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3), KeyStore: keys, Storage: storage, Finish: l.stop}
	shortWatches := traffic.RunWatchLoopParam{Config: traffic.WatchDefault, QPSLimiter: requests.QPSLimiter, KeyStore: keys, Storage: storage, Finish: l.stop, Logger: zap.NewNop()}
	groups := [][]string{endpoints}
	for i := range max(3, len(endpoints)) {
		groups = append(groups, []string{endpoints[i%len(endpoints)]})
	}
	for _, group := range groups {
		first, second, watcher := l.connect(group...), l.connect(group...), l.connect(group...)
		if len(group) < len(endpoints) {
			l.pinned[first.ID], l.pinned[second.ID], l.pinned[watcher.ID] = true, true, true
		}
		l.running.Go(func() { kind.RunKeyValueLoop(ctx, first, requests) })
		l.running.Go(func() { kind.RunKeyValueLoop(ctx, second, requests) })
		l.running.Go(func() { kind.RunWatchLoop(ctx, watcher, shortWatches) })
		l.watches.start(l.connect(group...), group)
	}
	compactor := l.connect(endpoints...)
	l.running.Go(func() {
		kind.RunCompactLoop(ctx, compactor, traffic.RunCompactLoopParam{Period: time.Second, Finish: l.stop})
	})
	return l
}

// connect returns a recording client. That takes no TLS settings, so its inner client is replaced.
func (l *load) connect(endpoints ...string) *client.RecordingClient {
	recording, err := l.clients.NewClient(endpoints)
	require.NoError(l.c.T, err)
	field := reflect.ValueOf(recording).Elem().FieldByName("client")
	require.Equal(l.c.T, reflect.TypeFor[*clientv3.Client](), field.Type())
	inner := (**clientv3.Client)(field.Addr().UnsafePointer())
	(*inner).Close()
	*inner = l.c.Dial(endpoints...)
	return recording
}

// advances waits until the clients have written, and a watch has delivered, some more revisions.
func (l *load) advances() {
	l.c.T.Helper()
	want := l.watches.newest() + 150
	l.c.Await("more writes", func(context.Context) error {
		if now := l.watches.newest(); now < want {
			return fmt.Errorf("the watches are at revision %d, want %d", now, want)
		}
		return nil
	})
}

// finish ends the traffic and the cluster. oldEtcd says that a version without streamed reads has served.
func (l *load) finish(oldEtcd bool) history {
	close(l.stop)
	took := time.Since(l.began)
	defer time.AfterFunc(requestTimeout, l.cancel).Stop() // the Kubernetes traffic's reads have no timeout
	l.running.Wait()
	var last int64
	l.c.Await("a last write", func(ctx context.Context) error {
		reply, err := l.own.Put(ctx, "last", fmt.Sprint(l.clients.IdentityProvider().NewRequestID()))
		if err == nil {
			last = reply.Header.Revision
		}
		return err
	})
	l.watches.finish(l.c, last)
	compareHashes(l.c, last)
	for _, m := range l.c.Members {
		m.PowerOff()
	}
	h := history{reports: l.clients.Reports(), persisted: persistedRequests(l.c), uniqueRevisions: l.kind.ExpectUniqueRevision()}
	h.mustHaveServed(l.c.T, took, oldEtcd, l.pinned)
	return h
}

// compareHashes waits, because a hash also depends on how far the member has compacted.
func compareHashes(c *rig.Cluster, revision int64) {
	c.Await("equal key hashes", func(ctx context.Context) error {
		hashes := map[uint32][]string{}
		for _, m := range c.Members {
			h, err := m.Client.HashKV(ctx, m.Endpoint(), revision)
			if err != nil {
				return err
			}
			hashes[h.Hash] = append(hashes[h.Hash], m.Name)
		}
		if len(hashes) > 1 {
			return fmt.Errorf("they differ: %v", hashes)
		}
		return nil
	})
}
