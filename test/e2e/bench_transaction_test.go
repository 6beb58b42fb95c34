//go:build integration

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// BenchmarkSnapshotTransaction compares how long etcd's read transaction is open for an agent's
// snapshot and for `etcdctl snapshot save`. Restore tests are off, because they would run beside both.
func BenchmarkSnapshotTransaction(b *testing.B) {
	for _, mb := range []int64{100, 1000} {
		for _, store := range []string{"fast", "slow", "encrypted"} {
			b.Run(fmt.Sprint(mb, "MB/", store), func(b *testing.B) {
				for b.Loop() {
					benchTransaction(b, mb, store)
				}
			})
		}
	}
}

func benchTransaction(b *testing.B, mb int64, store string) {
	r, etcdctl := newRig(b), etcdbin.Etcdctl(b, etcdbin.V37)
	a, flags := r.machine("a", 11), []string{"--backup-verify-interval=0"}
	switch store {
	case "slow":
		r.store, flags = slowBucket(b, 40e6), append(flags, "--insecure") // "encrypted" measures the keys
		r.env = append(r.env, "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=mock", "AWS_SECRET_ACCESS_KEY=mock")
	case "encrypted":
		keys := filepath.Join(r.dir, "keys")
		r.does("backup", "keygen", keys)
		recipient, err := os.ReadFile(filepath.Join(keys, "recipient.txt"))
		must(b, err)
		flags = append(flags, "--backup-recipient", strings.TrimSpace(string(recipient)))
	}
	open := timedEtcd(b, a)
	growTo(b, r.client("a"), a.url(2379), mb*1e6)
	a.backUp(flags...)
	b.Setenv("QUORATE_DATA_DIR", a.dataDir())
	defer a.term()
	r.eventually(2*time.Minute, "the first snapshot", func() error {
		report, err := a.report()
		if err == nil && report.Backup == nil {
			err = fmt.Errorf("there is none: %s", report.Reason)
		}
		return err
	})
	<-open
	var ours, theirs, ratios []float64
	for i := range 5 {
		file := filepath.Join(r.dir, "snapshot.db")
		syscall.Sync()
		run(b, exec.Command(etcdctl, "--endpoints", a.url(2379), "snapshot", "save", file))
		theirs = append(theirs, <-open)
		must(b, os.Remove(file))
		syscall.Sync()
		must(b, r.patiently(b.Context(), "backup", "create", a.agentFlag()))
		ours = append(ours, <-open)
		if ratios = append(ratios, ours[i]/theirs[i]); len(open) > 0 {
			b.Fatal("the agent took a snapshot unasked")
		}
	}
	b.Logf("ratios %.2f", ratios)
	row(b, fmt.Sprintf("etcd's read transaction for a snapshot of %d MB, %s store, against etcdctl", mb, store), "%.2f s", medianOf(ours), medianOf(theirs), medianOf(ratios), "<= 1.5")
	b.ReportMetric(medianOf(ratios), "ratio")
}

// timedEtcd runs an etcd in this process, and sends the seconds that each of its Snapshot calls took.
// The call opens the transaction at its start, and ends it when it returns.
func timedEtcd(b *testing.B, h *host) <-chan float64 {
	open, cfg := make(chan float64, 100), embed.NewConfig()
	clients, peers := []url.URL{{Scheme: "http", Host: h.addr + ":2379"}}, []url.URL{{Scheme: "http", Host: h.addr + ":2380"}}
	cfg.Name, cfg.Dir, cfg.LogLevel, cfg.InitialCluster = h.name, h.ownersDir(), "fatal", h.name+"="+peers[0].String()
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls, cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = clients, clients, peers, peers
	cfg.GRPCAdditionalServerOptions = []grpc.ServerOption{grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		began := time.Now()
		err := handle(srv, s)
		if strings.HasSuffix(info.FullMethod, "/Snapshot") {
			open <- time.Since(began).Seconds()
		}
		return err
	})}
	server, err := embed.StartEtcd(cfg)
	must(b, err)
	b.Cleanup(server.Close)
	<-server.Server.ReadyNotify()
	return open
}

// slowBucket returns the URL of an S3 store that accepts so many bytes a second.
func slowBucket(b *testing.B, rate int64) string {
	var link sync.Mutex
	bucket := new(faultys3.Bucket)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		link.Lock()
		time.Sleep(time.Duration(r.ContentLength * int64(time.Second) / rate))
		link.Unlock()
		bucket.ServeHTTP(w, r)
	}))
	b.Cleanup(s3.Close)
	return "s3://bucket?region=us-east-1&use_path_style=true&endpoint=" + s3.URL
}
