//go:build integration

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
)

// BenchmarkManyKeys times a total loss and a survivor's recovery, beyond --founding-wait. The limit
// for both is the time in which three plain etcds start together on the same database. It has
// QUORATE_BENCH_KEYS (a million) keys with values of QUORATE_BENCH_VALUE (64) bytes.
// A survivor restores during the wait, which hides that work unless QUORATE_BENCH_WAIT (30 s) is shorter.
func BenchmarkManyKeys(b *testing.B) {
	keys, size := setting(b, "QUORATE_BENCH_KEYS", 1_000_000), setting(b, "QUORATE_BENCH_VALUE", 64)
	wait := time.Duration(setting(b, "QUORATE_BENCH_WAIT", int(foundingWait.Seconds()))) * time.Second
	for b.Loop() {
		p := formTheirs(b, plainWay{stock: true, sessions: true})
		p.close()
		db := filepath.Join(b.TempDir(), "db")
		must(b, os.Rename(datadir.ToBackendFileName(filepath.Join(p.dataDir(p.hosts[0]), "etcd")), db))
		addKeys(b, db, keys, size)
		// The first election has a random delay, and only the quickest start is a limit.
		starts := []time.Duration{p.startTogetherOn(db), p.startTogetherOn(db), p.startTogetherOn(db)}
		limit := slices.Min(starts)
		b.Log("plain starts:", starts)
		report := func(what string, took time.Duration, want string) {
			beyond := (took - wait).Seconds()
			row(b, fmt.Sprintf("s beyond the wait, %d keys: %s", keys, what), "%.1f", beyond, limit.Seconds(), beyond/limit.Seconds(), want)
		}

		r := newOurs(b, "--founding-wait="+wait.String(), "--etcd-flags=--quota-backend-bytes=8589934592")
		must(b, r.patiently(b.Context(), append([]string{"backup", "import", db, "--skip-hash-check"}, r.storeFlags(nil)...)...))
		startAll(r.trio())
		r.voters(10*time.Minute, abc...)
		r.settleAndWrite("first-", abc...)

		wipeAll(r.nodes["a"], r.nodes["b"], r.nodes["c"])
		added := []*host{r.machine("d", 21), r.machine("e", 22), r.machine("f", 23)}
		r.listStates("a=terminated", "b=terminated", "c=terminated", "d", "e", "f")
		write, voters := r.timeToServe(added, "d", "e", "f")
		report("total loss, to the first write", write, "<= 1.1")
		report("total loss, to three voters", voters, "<= 1.2")
		r.wantMany(r.client("d", "e", "f"), "first-", 20)
		r.settleAndWrite("second-", "d", "e", "f")

		wipeAll(r.nodes["e"], r.nodes["f"])
		added = []*host{r.machine("g", 31), r.machine("h", 32)}
		r.listStates("d", "e=terminated", "f=terminated", "g", "h")
		write, voters = r.timeToServe(added, "d", "g", "h")
		report("one survivor, to the first write", write, "<= 1.1")
		report("one survivor, to three voters", voters, "<= 1.5")
		r.wantMany(r.client("g", "h"), "second-", 20)
		r.end()
		r.nodes = nil
	}
}

// addKeys puts keys into a closed database, a hundred in each revision.
func addKeys(b *testing.B, db string, keys, size int) {
	be := backend.NewDefaultBackend(zap.NewNop(), db)
	kv := mvcc.NewStore(zap.NewNop(), be, &lease.FakeLessor{}, mvcc.StoreConfig{})
	value := []byte(strings.Repeat("v", size))
	for first := 0; first < keys; first += 100 {
		txn := kv.Write(traceutil.TODO())
		for i := first; i < min(first+100, keys); i++ {
			txn.Put(fmt.Append(nil, "k/", i), value, lease.NoLease)
		}
		txn.End()
	}
	must(b, kv.Close())
	must(b, be.Close())
}

// startTogetherOn restores the database for each stopped member, times their start, and stops them.
func (p *plain) startTogetherOn(db string) time.Duration {
	var initial []string
	for i, h := range p.hosts {
		initial = append(initial, fmt.Sprintf("m%d=https://%s:2380", i, h))
	}
	for i, h := range p.hosts {
		must(p.t, os.RemoveAll(p.dataDir(h)))
		must(p.t, snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{SnapshotPath: db, SkipHashCheck: true, Name: fmt.Sprint("m", i),
			OutputDataDir: filepath.Join(p.dataDir(h), "etcd"), PeerURLs: []string{"https://" + h + ":2380"},
			InitialCluster: strings.Join(initial, ","), InitialClusterToken: "plain"}))
	}
	syscall.Sync()
	debug.FreeOSMemory() // or else this process does that beside the members
	began := time.Now()
	for _, h := range p.hosts {
		p.start(h)
	}
	for _, h := range p.hosts {
		p.awaitHealthy(h)
	}
	took := time.Since(began)
	p.close()
	must(p.t, os.RemoveAll(p.dir))
	return took
}

// settleAndWrite waits for the epoch's first snapshot, and stores some log after it.
func (r *rig) settleAndWrite(prefix string, names ...string) {
	var hosts []*host
	for _, name := range names {
		hosts = append(hosts, r.nodes[name])
	}
	r.ships(10*time.Minute, hosts...)
	r.eventually(10*time.Minute, "the hashes are compared", func() error {
		if !slices.ContainsFunc(hosts, func(h *host) bool { return strings.Contains(h.log(), "key hashes match") }) {
			return fmt.Errorf("by none of %v", names)
		}
		return nil
	})
	r.writeMany(r.client(names...), prefix, 20)
	r.awaitShipped(r.client(names...))
	syscall.Sync()
}

// timeToServe starts the added machines, and times the first write and the healthy voters.
func (r *rig) timeToServe(added []*host, names ...string) (write, voters time.Duration) {
	began := time.Now()
	startAll(added...)
	r.eventually(10*time.Minute, "a write", func() error { return r.putOnce(names[0]) })
	write = time.Since(began)
	r.voters(10*time.Minute, names...)
	return write, time.Since(began)
}
