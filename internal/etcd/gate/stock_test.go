//go:build integration

package gate

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/process"
)

// TestTraffic: each version tells in its metrics of the requests that have begun and
// that are done, proposals and others apart; what is no etcd does not.
func TestTraffic(t *testing.T) {
	for _, v := range []string{etcdbin.V34, etcdbin.V35, etcdbin.V36, etcdbin.V37} {
		t.Run(v, func(t *testing.T) {
			t.Parallel()
			client, peer := "http://"+process.FreeAddr(t), "http://"+process.FreeAddr(t)
			process.Start(t, etcdbin.Etcd(t, v), "--data-dir", t.TempDir(), "--listen-client-urls", client, "--advertise-client-urls", client,
				"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{client}, Logger: zap.NewNop()})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := c.Get(ctx, "k", clientv3.WithSerializable()); err != nil {
				t.Fatal(err)
			}
			s := Stock{Metrics: func(context.Context) (io.ReadCloser, error) {
				resp, err := http.Get(client + "/metrics")
				if err != nil {
					return nil, err
				}
				return resp.Body, nil
			}}
			all, err := s.count(ctx, ends)
			proposals, errProposals := s.traffic(ctx)
			// etcd itself proposes the member's attributes and the cluster version as it starts.
			for tick := time.Tick(20 * time.Millisecond); errProposals == nil && proposals.pending > 0 && ctx.Err() == nil; <-tick {
				proposals, errProposals = s.traffic(ctx)
			}
			if err != nil || errProposals != nil || all.begun == 0 || proposals.begun != 0 || !proposals.quiet() {
				t.Fatalf("after a read: %+v, of which proposals %+v; %v, %v", all, proposals, err, errProposals)
			}
			for i := range 3 {
				if _, err := c.Put(ctx, "k", fmt.Sprint(i)); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := c.Compact(ctx, 3, clientv3.WithCompactPhysical()); err != nil {
				t.Fatal(err)
			}
			if proposals, err = s.traffic(ctx); err != nil || proposals.begun != 3 || proposals.done != 3 {
				t.Errorf("after three puts and a compaction, which may take minutes: %+v, %v", proposals, err)
			}
		})
	}
	if _, err := readTraffic(strings.NewReader("go_goroutines 7\n"), ends); err == nil {
		t.Error("metrics of something else are taken for etcd's")
	}
}
