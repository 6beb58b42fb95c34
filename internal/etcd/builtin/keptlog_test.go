package builtin

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/quorate/quorate/internal/testutil/process"
)

// TestKeptLogFollowsEntrySize: a running etcd goes back to its default once its entries are large.
func TestKeptLogFollowsEntrySize(t *testing.T) {
	defer func(size int64) { wal.SegmentSizeBytes = size }(wal.SegmentSizeBytes)
	wal.SegmentSizeBytes = 1 << 20
	cfg, cues := embed.NewConfig(), map[string]func(){}
	cfg.Dir, cfg.UnsafeNoFsync = t.TempDir(), true
	cfg.ListenClientUrls, cfg.ListenPeerUrls = []url.URL{{Scheme: "http", Host: process.FreeAddr(t)}}, []url.URL{{Scheme: "http", Host: process.FreeAddr(t)}}
	cfg.AdvertiseClientUrls, cfg.AdvertisePeerUrls = cfg.ListenClientUrls, cfg.ListenPeerUrls
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	k := newKeptLog(cfg, cues)
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.New(cued{zapcore.NewNopCore(), cues, k.waiting}))
	e, err := embed.StartEtcd(cfg)
	must(t, err)
	defer e.Close()
	<-e.Server.ReadyNotify()
	setting := &e.Server.Cfg.SnapshotCatchUpEntries
	if *setting != 10_000 {
		t.Fatalf("a new member keeps %d entries", *setting)
	}
	put := func(size int) {
		_, err := e.Server.Put(t.Context(), &pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)})
		must(t, err)
	}
	for range 30 {
		put(100_000)
	}
	go k.follow(t.Context(), setting, func() bool { return true }, nextEntry(e.Server))
	for end := time.Now().Add(time.Minute); !k.waiting(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no change is waiting")
		}
	}
	put(1)
	if *setting != 5_000 || k.waiting() {
		t.Errorf("etcd keeps %d large entries; a change is waiting: %t", *setting, k.waiting())
	}

	awaitEntry := nextEntry(e.Server)
	await(t, "an idle etcd makes it wait", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), absenceEvery)
		defer cancel()
		awaitEntry(ctx)
		return ctx.Err() != nil
	})
	put(1)
	awaitEntry(t.Context()) // it hangs if it misses the entry
}

func TestKeptLogLeavesTheOperatorsValue(t *testing.T) {
	for _, given := range []uint64{5_000, 70_000} {
		cfg, ok := etcdConfigOf([]string{"--data-dir=" + t.TempDir(), fmt.Sprint("--snapshot-catchup-entries=", given)})
		if !ok {
			t.Fatal("etcd refuses the flags")
		}
		newKeptLog(cfg, map[string]func(){}).follow(t.Context(), &cfg.SnapshotCatchUpEntries, nil, nil) // returns at once
		if cfg.SnapshotCatchUpEntries != given {
			t.Errorf("given %d, etcd keeps %d", given, cfg.SnapshotCatchUpEntries)
		}
	}
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}
