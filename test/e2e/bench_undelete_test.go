//go:build integration && long

package e2e

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

const (
	benchNamespaces  = 100
	objectsNamespace = 1000 // in each, counting the namespace itself
)

// kubePast writes to a real etcd as an API server does, but faster than time passes. It stores
// etcd's own log and snapshots under the times at which an agent would have stored them.
type kubePast struct {
	b         *testing.B
	client    *clientv3.Client
	member    *etcd.Client
	store     *store.Store
	dir       string // the cluster's, in the store
	walDir    string
	wal       *raftlog.Reader
	codec     *chain.Codec
	base      string
	end       cluster.LogEnd
	compactTo int64
	random    *rand.ChaCha8
	revisions [benchNamespaces * objectsNamespace]int64 // by object; 0: it does not exist
}

func protoField(number protowire.Number, parts ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(parts, "")))
}

// put returns a write of an object in Kubernetes' protobuf: a namespace, or a ConfigMap with 1 KiB of data.
func (p *kubePast) put(object int, moreMetadata string) clientv3.Op {
	namespace, name := fmt.Sprint("team-", object/objectsNamespace), fmt.Sprint("object-", object)
	key, kind, meta, data := "namespaces/"+namespace, "Namespace", protoField(1, namespace), ""
	if object%objectsNamespace > 0 {
		key, kind, meta = "configmaps/"+namespace+"/"+name, "ConfigMap", protoField(1, name)+protoField(3, namespace)
		data = protoField(3, protoField(1, "data"), protoField(2, value(p.random)))
	}
	meta += protoField(5, fmt.Sprintf("%036d", object)) + moreMetadata
	return clientv3.OpPut("/registry/"+key, "k8s\x00"+protoField(1, protoField(1, "v1"), protoField(2, kind))+protoField(2, protoField(1, meta), data))
}

func (p *kubePast) update(object int) clientv3.Op { return p.put(object, "") }

func (p *kubePast) remove(object int) clientv3.Op {
	return clientv3.OpDelete(string(p.update(object).KeyBytes()))
}

// write changes each object in a transaction that compares its revision.
func (p *kubePast) write(change func(object int) clientv3.Op, objects ...int) {
	var all sync.WaitGroup
	for _, object := range objects {
		op := change(object)
		all.Go(func() {
			key := string(op.KeyBytes())
			done, err := p.client.Txn(p.b.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", p.revisions[object])).Then(op).Else(clientv3.OpGet(key)).Commit()
			if err != nil || !done.Succeeded {
				p.b.Errorf("%s was not written: %v", key, err)
			} else if p.revisions[object] = 0; op.IsPut() {
				p.revisions[object] = done.Header.Revision
			}
		})
	}
	if all.Wait(); p.b.Failed() {
		p.b.FailNow()
	}
}

func (p *kubePast) snapshot(at time.Time) cluster.Backup {
	taken, err := new(backup.Live).Take(p.b.Context(), p.member, p.store, backup.Meta{Cluster: "test", Epoch: 1, By: "a", Now: at, WALDir: p.walDir})
	must(p.b, err)
	return taken
}

// ship stores the writes so far as the next half second. Every five minutes it compacts, as the API server does.
func (p *kubePast) ship() {
	now, err := p.member.Status(p.b.Context())
	must(p.b, err)
	s := chain.Segment{Header: chain.Header{Cluster: "test", ClusterID: now.ClusterID, Epoch: 1, Chain: 1, Number: p.end.Number + 1, Previous: p.end.SHA256, Base: p.base,
		Etcd: now.Version, By: "a", From: p.end.At, To: p.end.At.Add(time.Second / 2), FirstRevision: p.end.Revision, LastRevision: now.Revision}}
	for p.wal.Next() <= now.Index {
		entries, err := p.wal.Read(p.b.Context(), raftlog.Applied{Index: now.Index, Term: now.Term}, math.MaxInt)
		must(p.b, err)
		s.Entries = append(s.Entries, entries...)
	}
	s.Ceiling = chain.Bound{Index: now.Index, Revision: now.Revision}
	object, end, err := p.codec.Encode(s)
	must(p.b, err)
	must(p.b, os.WriteFile(filepath.Join(p.dir, s.Key()), object, 0o600))
	if p.end, p.base = end, ""; end.Number%(segmentsAnHour/12) == 0 {
		_, err = p.client.Compact(p.b.Context(), p.compactTo)
		must(p.b, err)
		p.compactTo = now.Revision
	}
}

// pass makes 100 writes a second outside the first namespace. Two of them delete an object, and two create one.
func (p *kubePast) pass(d time.Duration) {
	random := rand.New(p.random)
	for range 2 * d / time.Second {
		var objects []int
		for len(objects) < putsASegment-1 {
			if o := random.IntN(len(p.revisions)); o > objectsNamespace && o%objectsNamespace > 0 && !slices.Contains(objects, o) {
				objects = append(objects, o)
			}
		}
		p.write(p.remove, objects[0])
		p.write(p.update, objects...)
		p.ship()
	}
}

func objectsFrom(first, end int) (objects []int) {
	for o := first; o < end; o++ {
		objects = append(objects, o)
	}
	return objects
}

// newKubePast creates the objects, and stores the first snapshot.
func newKubePast(b *testing.B, a *host, began time.Time) *kubePast {
	p := &kubePast{b: b, client: a.r.client(a.name), member: etcd.Dial(a.url(2379), etcd.TLSFiles{}, etcd.Credentials{}), random: rand.NewChaCha8([32]byte{}),
		dir: filepath.Join(a.r.dir, "store", "test"), walDir: filepath.Join(a.dataDir(), "etcd", "member", "wal")}
	b.Cleanup(func() { p.member.Close() })
	for objects := range slices.Chunk(objectsFrom(0, len(p.revisions)), 500) {
		p.write(p.update, objects...)
	}
	var err error
	p.store, err = store.Open(b.Context(), a.r.store, "test")
	must(b, err)
	first := p.snapshot(began)
	manifest, err := p.store.Read(b.Context(), first.Key)
	must(b, err)
	p.base, p.compactTo, p.end = first.Key, first.Revision, chain.Base(first, 1, fmt.Sprintf("%x", sha256.Sum256(manifest)))
	p.codec = chain.NewCodec(nil)
	p.wal, err = raftlog.Open(p.walDir, first.Index+1)
	must(b, err)
	b.Cleanup(p.wal.Close)
	must(b, os.MkdirAll(filepath.Dir(filepath.Join(p.dir, chain.Key(1, 1, 1))), 0o700))
	return p
}

func (p *kubePast) deleteFirstNamespace() {
	deletionTimestamp := protoField(9, string(protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(p.end.At.Unix()))))
	p.write(func(o int) clientv3.Op { return p.put(o, deletionTimestamp) }, 0)
	for objects := range slices.Chunk(objectsFrom(1, objectsNamespace), putsASegment) {
		p.write(p.remove, objects...)
		p.ship()
	}
	p.write(p.remove, 0)
}

// BenchmarkUndelete brings back 1,000 of 100,000 objects an hour after their deletion.
// The hourly snapshots are 30 and 90 minutes old, which is the average case for a restore too.
func BenchmarkUndelete(b *testing.B) {
	const half = 30 * time.Minute
	r := newRig(b, "--size=1", "--backup-verify-interval=0", "--defragment-below=0")
	a := r.machine("a", 11)
	r.list("a")
	a.start("--no-backup-delta", "--backup-interval=0")
	r.voters(time.Minute, "a")
	p := newKubePast(b, a, time.Now().Add(-3*half))
	p.pass(half)
	before := p.end.Revision
	p.deleteFirstNamespace()
	p.pass(half)
	p.snapshot(p.end.At)
	p.pass(half)
	a.term()
	a.start()
	r.voters(time.Minute, "a")
	r.put(p.client, "k", "shipped by the agent")
	r.awaitShipped(p.client)
	if all, _, err := backup.List(b.Context(), p.store); len(all) != 2 {
		b.Fatalf("the store has %d snapshots, want 2: %v", len(all), err)
	}

	restore := secondsOf(b, r, "restore", "--store", r.store, "--cluster", "test", "--to", b.TempDir(), "--at", fmt.Sprint(before))
	undelete := secondsOf(b, r, "undelete", "namespace/team-0", "--yes", a.agentFlag())
	back, err := p.client.Get(b.Context(), "/registry/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if must(b, err); back.Count != int64(len(p.revisions)) {
		b.Fatalf("etcd has %d objects, want %d", back.Count, len(p.revisions))
	}
	row(b, "s to undelete 1,000 of 100,000 objects after an hour, against a restore", "%.1f", undelete, restore, undelete/restore, "<= 2")
}
