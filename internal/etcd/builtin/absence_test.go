package builtin

import (
	"context"
	"net/url"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/raft/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/testutil/process"
)

func TestKeptLogIsLongOnlyDuringAnAbsence(t *testing.T) {
	cfg, cues := embed.NewConfig(), map[string]func(){}
	cfg.Dir = t.TempDir()
	k, absent := newKeptLog(cfg, cues), new(atomic.Bool)
	k.after = 0
	go k.follow(t.Context(), &cfg.SnapshotCatchUpEntries, absent.Load, func(context.Context) {})
	for _, want := range []uint64{5_000, 10_000, 5_000} {
		absent.Store(want > 5_000)
		await(t, "a change is waiting", k.waiting)
		if cues[applying](); cfg.SnapshotCatchUpEntries != want {
			t.Fatalf("absent: %t; etcd keeps %d entries, want %d", absent.Load(), cfg.SnapshotCatchUpEntries, want)
		}
	}
}

// TestAbsence also fails if etcd renames the fields that absence reads.
func TestAbsence(t *testing.T) {
	members := startThree(t)
	// seen waits until these members, and no others, report an absence.
	seen := func(what string, among []*embed.Etcd, want func(*embed.Etcd) bool) {
		t.Helper()
		await(t, what, func() bool {
			for _, e := range among {
				if absence(e.Server)() != want(e) {
					return false
				}
			}
			return true
		})
	}
	nobody, leads := func(*embed.Etcd) bool { return false }, func(e *embed.Etcd) bool { return e.Server.Leader() == e.Server.MemberID() }
	seen("all members keep up", members, nobody)
	if leads(members[2]) {
		members[0], members[2] = members[2], members[0]
	}
	slow, others := members[2].Server, members[:2]

	slow.PauseSending() // its connections stay open, and it acknowledges nothing
	var writers errgroup.Group
	for range 20 {
		writers.Go(func() (err error) {
			for i := 0; err == nil && i <= lagging/20; i++ {
				_, err = others[0].Server.Put(t.Context(), &pb.PutRequest{Key: []byte("k")})
			}
			return err
		})
	}
	must(t, writers.Wait())
	seen("the leader sees a member behind", others, leads)
	slow.ResumeSending()
	seen("the member has caught up", members, nobody)

	slow.HardStop()
	seen("both members see one away", others, func(*embed.Etcd) bool { return true })
}

func startThree(t *testing.T) (members []*embed.Etcd) {
	var configs []*embed.Config
	initial := ""
	for _, name := range []string{"a", "b", "c"} {
		cfg := embed.NewConfig()
		cfg.Name, cfg.Dir, cfg.UnsafeNoFsync, cfg.ZapLoggerBuilder = name, t.TempDir(), true, embed.NewZapLoggerBuilder(zap.NewNop())
		cfg.ElectionMs = 20_000 // a busy machine must not change the leader
		cfg.ListenClientUrls, cfg.ListenPeerUrls = []url.URL{{Scheme: "http", Host: process.FreeAddr(t)}}, []url.URL{{Scheme: "http", Host: process.FreeAddr(t)}}
		cfg.AdvertiseClientUrls, cfg.AdvertisePeerUrls = cfg.ListenClientUrls, cfg.ListenPeerUrls
		configs, initial = append(configs, cfg), initial+","+cfg.InitialClusterFromName(name)
	}
	for _, cfg := range configs {
		cfg.InitialCluster = initial[1:]
		e, err := embed.StartEtcd(cfg)
		must(t, err)
		t.Cleanup(func() {
			e.Server.HardStop() // without a leadership transfer
			e.Close()
		})
		members = append(members, e)
	}
	node := unexported[raft.Node](members[0].Server, "r", "Node")
	if node == nil {
		t.Fatal("etcd no longer has the field r.Node")
	}
	await(t, "all members are connected", func() bool { return !absence(members[0].Server)() })
	await(t, "there is a leader", func() bool { // Raft ignores a campaign until the initial members are applied
		if node.Status().RaftState == raft.StateFollower {
			must(t, node.Campaign(t.Context()))
		}
		return members[0].Server.Lead() != 0
	})
	for _, e := range members {
		<-e.Server.ReadyNotify()
	}
	return members
}
