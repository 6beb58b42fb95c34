//go:build integration

package storage

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/v3/kubernetes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/test/conformance/rig"
)

// store is the API server's storage layer on a cluster, with the hooks that the suite asks for.
type store struct {
	storage.Interface
	cluster     *rig.Cluster
	client      *kubernetes.Client
	lists       *suite.KubernetesRecorder
	codec       runtime.Codec
	transformer transformer
	compactions int64
}

func newStore(c *rig.Cluster) *store {
	client, err := kubernetes.New(c.ClientConfig(rig.Endpoints(c.Members)...))
	require.NoError(c.T, err)
	s := &store{cluster: c, client: client, lists: suite.NewKubernetesRecorder(client.Kubernetes)}
	client.Kubernetes, client.KV = s.lists, suite.NewKVRecorder(client.KV, s.lists)

	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	require.NoError(c.T, example.AddToScheme(scheme))
	require.NoError(c.T, examplev1.AddToScheme(scheme))
	s.codec = serializer.NewCodecFactory(scheme).LegacyCodec(examplev1.SchemeGroupVersion)
	s.transformer.use(prefixing())

	leases, versioner := etcd3.NewDefaultLeaseManagerConfig(), storage.APIObjectVersioner{}
	leases.ReuseDurationSeconds = 1 // the suite waits for keys to expire
	s.Interface, err = etcd3.New(client, etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil), s.codec,
		func() runtime.Object { return &example.Pod{} }, func() runtime.Object { return &example.PodList{} },
		suite.PodReverseKeyFunc("/pods", true), "", "/pods/", schema.GroupResource{Resource: "pods"}, &s.transformer, leases, etcd3.NewDefaultDecoder(s.codec, versioner), versioner)
	require.NoError(c.T, err)
	return s
}

// onEveryMember checks that a key has been written.
func (s *store) onEveryMember(ctx context.Context, t *testing.T, key string) {
	for _, m := range s.cluster.Members {
		reply, err := m.Client.Get(ctx, key)
		require.NoError(t, err)
		require.Len(t, reply.Kvs, 1, "%s on %s", key, m.Name)
	}
}

func (s *store) raiseRevision(ctx context.Context, t *testing.T) int64 {
	reply, err := s.client.Put(ctx, "unrelated", "")
	require.NoError(t, err)
	return reply.Header.Revision
}

// compact returns when the storage layer and every member know of the compaction.
func (s *store) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	revision, err := strconv.ParseInt(resourceVersion, 10, 64)
	require.NoError(t, err)
	s.compactions, _, _, err = etcd3.Compact(ctx, s.client.Client, s.compactions, revision)
	require.NoError(t, err)
	s.onEveryMember(ctx, t, "compact_rev_key")
	s.cluster.Await("the compaction", func(context.Context) error {
		if seen := s.CompactRevision(); seen != revision {
			return fmt.Errorf("the storage layer knows of revision %d, want %d", seen, revision)
		}
		return nil
	})
}

// UnderlyingStorage implements suite.InterfaceWithPrefixTransformer.
func (s *store) UnderlyingStorage() storage.Interface { return s.Interface }

// UpdatePrefixTransformer implements suite.InterfaceWithPrefixTransformer.
func (s *store) UpdatePrefixTransformer(change suite.PrefixTransformerModifier) (undo func()) {
	before := *s.transformer.current.Load()
	s.transformer.use(change(prefixing()))
	return func() { s.transformer.use(before) }
}

func prefixing() *suite.PrefixTransformer { return suite.NewPrefixTransformer([]byte("test!"), false) }

// transformer can be replaced while the storage layer uses it.
type transformer struct {
	current atomic.Pointer[value.Transformer]
}

func (t *transformer) use(next value.Transformer) { t.current.Store(&next) }

func (t *transformer) TransformFromStorage(ctx context.Context, data []byte, c value.Context) ([]byte, bool, error) {
	return (*t.current.Load()).TransformFromStorage(ctx, data, c)
}

func (t *transformer) TransformToStorage(ctx context.Context, data []byte, c value.Context) ([]byte, error) {
	return (*t.current.Load()).TransformToStorage(ctx, data, c)
}
