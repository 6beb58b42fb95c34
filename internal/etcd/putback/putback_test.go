package putback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/keyfile"
)

// rig is a real etcd with low limits: 7 operations and 8 KiB in a request.
type rig struct {
	t      *testing.T
	client *clientv3.Client
	etcd   *etcd.Keys
}

// startEtcd starts a cluster of one. The token decides its ID.
func startEtcd(t *testing.T, token, address string) (server *embed.Etcd, stop func()) {
	cfg := embed.NewConfig()
	cfg.Dir, cfg.InitialClusterToken, cfg.UnsafeNoFsync, cfg.MaxTxnOps, cfg.MaxRequestBytes = t.TempDir(), token, true, 7, 8<<10
	cfg.ListenClientUrls, cfg.ListenPeerUrls = []url.URL{{Scheme: "http", Host: address}}, []url.URL{{Scheme: "http", Host: "127.0.9.1:0"}}
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	server, err := embed.StartEtcd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(server.Close)
	t.Cleanup(stop)
	select {
	case <-server.Server.ReadyNotify():
	case <-time.After(time.Minute):
		t.Fatal("etcd does not start")
	}
	return server, stop
}

func rigOf(t *testing.T, server *embed.Etcd) *rig {
	r := &rig{t, v3client.New(server.Server), etcd.KeysOf(cluster.ClusterID(server.Server.Cluster().ID()), func() *etcd.Client {
		return etcd.Dial("http://"+server.Clients[0].Addr().String(), etcd.TLSFiles{}, etcd.Credentials{})
	})}
	t.Cleanup(func() { r.etcd.Close(); r.client.Close() })
	return r
}

func (r *rig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) put(key, value string, options ...clientv3.OpOption) {
	r.t.Helper()
	r.must(r.client.Put(r.t.Context(), key, value, options...))
}

func (r *rig) remove(prefix string) {
	r.must(r.client.Delete(r.t.Context(), prefix, clientv3.WithPrefix()))
}

func (r *rig) lease() clientv3.LeaseID {
	granted, err := r.client.Grant(r.t.Context(), 3600)
	r.must(nil, err)
	return granted.ID
}

func (r *rig) keys(prefix string) []*mvccpb.KeyValue {
	found, err := r.client.Get(r.t.Context(), prefix, clientv3.WithPrefix())
	r.must(nil, err)
	return found.Kvs
}

func (r *rig) want(prefix string, want map[string]string) {
	r.t.Helper()
	got := map[string]string{}
	for _, kv := range r.keys(prefix) {
		got[string(kv.Key)] = string(kv.Value)
	}
	if !maps.Equal(got, want) {
		r.t.Errorf("%s holds %.300q, want %.300q", prefix, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func stream(keys []*mvccpb.KeyValue) keyfile.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for _, kv := range keys {
			if !yield(&mvccpb.KeyValue{Key: kv.Key, Value: kv.Value, Lease: kv.Lease}, nil) {
				return
			}
		}
	}
}

func (r *rig) prepare(q Request, wanted []*mvccpb.KeyValue) *Plan {
	r.t.Helper()
	p, err := Prepare(r.t.Context(), r.etcd, q, stream(wanted), r.t.TempDir())
	r.must(nil, err)
	r.t.Cleanup(func() { p.Close() })
	return p
}

func (r *rig) apply(p *Plan, through Etcd) Result {
	r.t.Helper()
	result, err := p.Apply(r.t.Context(), through)
	r.must(nil, err)
	return result
}

func names(l List) string { return fmt.Sprintf("%d %s", l.Count, l.Keys) }

// faulty passes transactions on, and then lets after decide what the caller hears.
type faulty struct {
	Etcd
	after func(*pb.TxnResponse, error) error
}

func (f faulty) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	answer, err := f.Etcd.Txn(ctx, q)
	return answer, f.after(answer, err)
}

func TestPutBack(t *testing.T) {
	server, _ := startEtcd(t, "first", "127.0.9.1:0")
	shared := rigOf(t, server)
	for name, test := range map[string]func(*rig){
		"modes": modes, "limits": limits, "conflicts": conflicts, "leases": leases, "interrupted": interrupted, "lost answers": lostAnswers, "long lists": longLists,
		"objects change together": objectsChangeTogether, "objects after a lost answer": objectsAfterLostAnswer, "objects after a crash": objectsAfterCrash,
		"rewrite beside a client": rewriteBesideAClient, "put again": putAgain,
	} {
		t.Run(name, func(t *testing.T) {
			r := &rig{t, shared.client, shared.etcd}
			r.remove("")
			test(r)
		})
	}
}

func modes(r *rig) {
	for _, key := range []string{"a/same", "a/changed", "a/gone"} {
		r.put(key, "old")
	}
	wanted := r.keys("a/")
	r.remove("a/gone")
	for _, key := range []string{"a/changed", "a/new", "a0", "a", "b/other"} {
		r.put(key, "new")
	}
	step := func(q Request, want Counts, kept int64) {
		r.t.Helper()
		p := r.prepare(q, wanted)
		if got := r.apply(p, r.etcd); p.Counts != want || got.Counts != want || p.Kept != kept {
			r.t.Errorf("%+v: previewed %+v and did %+v, want %+v", q, p.Preview, got, want)
		}
	}
	step(Request{Prefix: "a/", Into: "b/"}, Counts{Created: 3}, 1)
	r.want("b/", map[string]string{"b/same": "old", "b/changed": "old", "b/gone": "old", "b/other": "new"})
	step(Request{Prefix: "a/", KeepNew: true}, Counts{Created: 1, Overwritten: 1}, 1)
	step(Request{Prefix: "a/"}, Counts{Deleted: 1}, 0)
	step(Request{Prefix: "a/"}, Counts{}, 0)
	r.want("a", map[string]string{"a/same": "old", "a/changed": "old", "a/gone": "old", "a0": "new", "a": "new"})
}

func many(n, size int) (wanted []*mvccpb.KeyValue, values map[string]string) {
	values = map[string]string{}
	for i := range n {
		key, value := fmt.Sprintf("\xff%03d", i), strings.Repeat("v", size)
		wanted, values[key] = append(wanted, &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value)}), value
	}
	return wanted, values
}

func limits(r *rig) {
	wanted, values := many(200, 3000)
	wanted[50].Value, wanted[60].Value = make([]byte, 9<<10), make([]byte, 3<<20)
	maps.DeleteFunc(values, func(key, _ string) bool { return key == "\xff050" || key == "\xff060" })
	if got := r.apply(r.prepare(Request{Prefix: "\xff"}, wanted), r.etcd); got.Created != 198 || names(got.TooLarge) != "2 [\xff050 \xff060]" {
		r.t.Errorf("did %+v", got)
	}
	r.want("\xff", values)
	if got := r.apply(r.prepare(Request{Prefix: "\xff"}, nil), r.etcd); got.Deleted != 198 {
		r.t.Errorf("did %+v", got)
	}
}

func longLists(r *rig) {
	var wanted []*mvccpb.KeyValue
	for i := range 1500 {
		wanted = append(wanted, &mvccpb.KeyValue{Key: fmt.Appendf(nil, "a/%04d", i)})
	}
	for asked, named := range map[int]int{0: 1000, 1200: 1200, MostNames: 1500} {
		if got := r.prepare(Request{Prefix: "a/", Names: asked}, wanted).Creates; got.Count != 1500 || len(got.Keys) != named {
			r.t.Errorf("asked for %d names: got %d of %d, want %d", asked, len(got.Keys), got.Count, named)
		}
	}
}

func conflicts(r *rig) {
	for _, key := range []string{"a/created", "a/deleted", "a/fine", "a/overwritten", "a/repaired"} {
		r.put(key, "old")
	}
	wanted := r.keys("a/")
	r.remove("a/")
	for _, key := range []string{"a/deleted", "a/new", "a/overwritten"} {
		r.put(key, "bad")
	}
	p := r.prepare(Request{Prefix: "a/"}, wanted)
	for _, key := range []string{"a/created", "a/new", "a/newer", "a/overwritten"} {
		r.put(key, "client")
	}
	r.put("a/repaired", "old")
	r.remove("a/deleted")
	if got := r.apply(p, r.etcd); names(got.Conflicts) != "4 [a/created a/deleted a/new a/overwritten]" || got.Counts != (Counts{Created: 2}) {
		r.t.Errorf("did %+v, with conflicts %s", got.Counts, names(got.Conflicts))
	}
	r.want("a/", map[string]string{"a/created": "client", "a/new": "client", "a/newer": "client", "a/overwritten": "client", "a/fine": "old", "a/repaired": "old"})
}

func leases(r *rig) {
	ids := map[string]clientv3.LeaseID{"a/ended": r.lease(), "a/ends": r.lease(), "a/lives": r.lease()}
	for key, id := range ids {
		r.put(key, "old", clientv3.WithLease(id))
	}
	wanted := r.keys("a/")
	r.remove("a/")
	r.must(r.client.Revoke(r.t.Context(), ids["a/ended"]))
	p := r.prepare(Request{Prefix: "a/"}, wanted)
	r.must(r.client.Revoke(r.t.Context(), ids["a/ends"]))
	got, now := r.apply(p, r.etcd), r.keys("a/")
	if names(p.LeaseEnded) != "1 [a/ended]" || names(got.LeaseEnded) != "1 [a/ends]" || len(now) != 1 || now[0].Lease != int64(ids["a/lives"]) {
		r.t.Errorf("skipped %s and %s, and wrote %v", names(p.LeaseEnded), names(got.LeaseEnded), now)
	}
}

func interrupted(r *rig) {
	wanted, values := many(50, 1)
	failure := errors.New("interrupted")
	_, err := r.prepare(Request{Prefix: "\xff"}, wanted).Apply(r.t.Context(), faulty{r.etcd, func(_ *pb.TxnResponse, err error) error {
		if err == nil {
			return failure
		}
		return err
	}})
	written := int64(len(r.keys("\xff")))
	if !errors.Is(err, failure) || written == 0 || written == 50 {
		r.t.Fatalf("wrote %d keys: %v", written, err)
	}
	if got := r.apply(r.prepare(Request{Prefix: "\xff"}, wanted), r.etcd); got.Created != 50-written {
		r.t.Errorf("the second run did %+v after %d keys", got, written)
	}
	r.want("\xff", values)
}

// A transaction that was applied but timed out is neither repeated nor a conflict.
func lostAnswers(r *rig) {
	wanted, _ := many(5, 1)
	got := r.apply(r.prepare(Request{Prefix: "\xff"}, wanted), faulty{r.etcd, func(answer *pb.TxnResponse, err error) error {
		if answer.GetSucceeded() {
			return rpctypes.ErrTimeoutDueToLeaderFail
		}
		return err
	}})
	now := r.keys("\xff")
	if got.Created != 5 || got.Conflicts.Count > 0 || len(now) != 5 || slices.ContainsFunc(now, func(kv *mvccpb.KeyValue) bool { return kv.Version != 1 }) {
		r.t.Errorf("did %+v: %v", got, now)
	}
}

// Nothing is written to a cluster that replaces the previewed one between two batches.
func TestNewEpoch(t *testing.T) {
	server, stop := startEtcd(t, "first", "127.0.9.1:0")
	first := rigOf(t, server)
	var second *rig
	wanted, _ := many(50, 1)
	_, err := first.prepare(Request{Prefix: "\xff"}, wanted).Apply(t.Context(), faulty{first.etcd, func(answer *pb.TxnResponse, err error) error {
		if answer.GetSucceeded() && second == nil {
			stop()
			next, _ := startEtcd(t, "second", server.Clients[0].Addr().String())
			second = rigOf(t, next)
		}
		return err
	}})
	if !errors.Is(err, etcd.ErrOtherCluster) {
		t.Error(err)
	}
	second.want("", nil)
}

func TestNoSpace(t *testing.T) {
	const mib = 1 << 20
	puts, alarm := Preview{Counts: Counts{Created: 1}, Growth: 10 * mib}, []cluster.Alarm{{Kind: cluster.NoSpace}}
	for name, c := range map[string]struct {
		preview Preview
		member  cluster.EtcdState
		want    string
	}{
		"fits":               {puts, cluster.EtcdState{DBSize: 80 * mib, DBInUse: 80 * mib, Quota: 100 * mib}, ""},
		"fits in free pages": {puts, cluster.EtcdState{DBSize: 95 * mib, DBInUse: 50 * mib, Quota: 100 * mib}, ""},
		"no quota":           {puts, cluster.EtcdState{DBSize: 95 * mib, DBInUse: 95 * mib, Quota: -1}, ""},
		"too much":           {puts, cluster.EtcdState{DBSize: 90 * mib, DBInUse: 90 * mib, Quota: 100 * mib}, "database of b"},
		"file at the quota":  {puts, cluster.EtcdState{DBSize: 99 * mib, DBInUse: 10 * mib, Quota: 100 * mib}, "database of b"},
		"alarm":              {puts, cluster.EtcdState{Alarms: alarm}, "NOSPACE"},
		"only deletes":       {Preview{Counts: Counts{Deleted: 1}}, cluster.EtcdState{Alarms: alarm}, ""},
	} {
		got := c.preview.NoSpace([]cluster.Report{{Name: "a"}, {Name: "b", Etcd: c.member}})
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
