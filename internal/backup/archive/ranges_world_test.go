package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcdversion "go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestMain lets the test binary act as the replay worker.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == replay.Subcommand {
		os.Exit(replay.Work(os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

// world writes a cluster's life into a store, and remembers what the store only bounds.
type world struct {
	*Archive
	t    *testing.T
	rand *rand.Rand
	real bool         // snapshots hold a database; then no epoch raises the revision
	keys *seal.Sealer // of the writer

	line      replay.Line
	now       time.Time
	index     uint64
	end       cluster.LogEnd
	snapshots []cluster.Backup
	holds     map[string]uint64 // the index that each snapshot really has
	segments  []chain.Header
	story     []string
}

const firstIndex = 10

func newWorld(t *testing.T, seed uint64) *world {
	st, err := store.Open(t.Context(), fmt.Sprint("mem://ranges-", rand.Uint64()), "test")
	must(t, err)
	t.Cleanup(func() { st.Close() })
	w := &world{Archive: &Archive{Store: st}, t: t, rand: rand.New(rand.NewPCG(seed, 0)), now: storefixture.Moment(0), holds: map[string]uint64{}}
	w.useKeys(nil)
	return w
}

func (w *world) say(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func (w *world) useKeys(keys *seal.Sealer) {
	a := New(w.Store, "test", keys, nil)
	w.Archive, w.keys = a, keys
}

// sign makes everything that is stored so far untrusted.
func (w *world) sign() {
	dir := w.t.TempDir()
	must(w.t, seal.Generate(dir))
	w.useKeys(seal.New(seal.Keys{SignKeyFile: filepath.Join(dir, "sign.pem")}))
	w.say("new signing key")
}

// revision is that after an entry. Every seventh entry changes no key.
func (w *world) revision(epoch cluster.Epoch, index uint64) int64 {
	n := int64(index-index/7) - (firstIndex - 1) + 1
	if w.real {
		return n
	}
	return n + int64(epoch-1)*1e9
}

func (w *world) entry(index uint64) *raftpb.Entry {
	e := &raftpb.Entry{Term: proto.Uint64(1), Index: &index, Type: raftpb.EntryNormal.Enum()}
	if index%7 != 0 {
		var err error
		e.Data, err = proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: index}, Put: &pb.PutRequest{Key: []byte("k")}})
		must(w.t, err)
	}
	return e
}

func (w *world) tick() time.Time {
	w.now = w.now.Add(time.Duration(50+w.rand.IntN(500)) * time.Millisecond)
	return w.now
}

// begin starts a history at an index.
func (w *world) begin(line replay.Line, index uint64) {
	w.line, w.index, w.end.Chain = line, index, line.History.FirstChain()-1
	w.snapshot(w.rand.Uint64N(2))
	w.newChain()
}

// newChain begins one on the newest snapshot.
func (w *world) newChain() {
	w.end = chain.Base(w.snapshots[len(w.snapshots)-1], w.end.Chain+1, strings.Repeat("0", 64))
}

// ship stores n segments. The first also takes what is not shipped yet.
func (w *world) ship(n int) {
	for i := range n {
		w.index = max(w.index+w.rand.Uint64N(4), w.end.Index+1)
		s := chain.Segment{Header: chain.Header{Cluster: "test", Epoch: w.line.Epoch, Chain: w.end.Chain, Number: w.end.Number + 1, Previous: w.end.SHA256,
			Etcd: etcdversion.Version, From: w.tick(), To: w.tick(), FirstRevision: w.end.Revision,
			LastRevision: max(w.end.Revision, w.revision(w.line.Epoch, w.index-w.rand.Uint64N(2)))}}
		if s.Number == 1 {
			s.Base = w.snapshots[len(w.snapshots)-1].Key
		}
		s.First, s.Last = w.end.Index+1, w.index
		s.Times = chain.Sightings{{Index: w.end.Index, Revision: w.end.Revision, At: w.end.At, Until: s.From}}
		for index := s.First; index <= s.Last; index++ {
			s.Entries = append(s.Entries, w.entry(index))
		}
		object, end, err := w.Log.Codec.Encode(s)
		must(w.t, err)
		must(w.t, w.Create(w.t.Context(), s.Key(), object))
		if w.end, w.segments = end, append(w.segments, s.Header); i < 4 || i == n-1 {
			w.say("%s: index %d to %d, until %s", s.Key(), s.First, s.Last, s.To.Format(time.StampMilli))
		}
	}
}

// snapshot stores one, during which so many entries are committed.
func (w *world) snapshot(during uint64) {
	state := cluster.EtcdState{Version: etcdversion.Version, Term: 1, Applied: w.index, Revision: w.revision(w.line.Epoch, w.index)}
	holds := w.index + w.rand.Uint64N(during+1)
	w.index += during
	b, err := new(backup.Live).Take(w.t.Context(), database{w.database(holds), state}, w.Sealed,
		backup.Meta{Cluster: "test", Epoch: w.line.Epoch, History: w.line.History, Now: w.tick()})
	must(w.t, err)
	b.Entries = cluster.Fingerprint{First: w.index, Last: w.index, Digest: "unchecked"} // Take would need a WAL
	manifest, err := format.MarshalIndent(b)
	must(w.t, err)
	signature, err := w.keys.Sign(append([]byte("quorate backup manifest v1\n"), manifest...))
	must(w.t, err)
	trailer, err := json.Marshal(map[string][]byte{"signature": signature})
	must(w.t, err)
	must(w.t, w.Put(w.t.Context(), b.Key, append(manifest, trailer...)))
	w.snapshots, w.holds[b.Key] = append(w.snapshots, b), holds
	w.say("%s: index %d, really %d, at most %d, at %s", b.Key, b.Index, holds, w.index, b.At.Format(time.StampMilli))
}

func (w *world) database(index uint64) []byte {
	if !w.real {
		return make([]byte, 4096)
	}
	path := filepath.Join(w.t.TempDir(), "db")
	be := backend.NewDefaultBackend(zap.NewNop(), path)
	schema.NewMembershipBackend(zap.NewNop(), be).MustCreateBackendBuckets()
	tx := be.BatchTx()
	schema.CreateMetaBucket(tx)
	tx.LockOutsideApply()
	schema.UnsafeUpdateConsistentIndexForce(tx, firstIndex, 1)
	tx.Unlock()
	must(w.t, be.Close())
	a, err := replay.Open(path)
	must(w.t, err)
	for i := uint64(firstIndex); i < index; i++ {
		must(w.t, a.Apply(w.entry(i+1)))
	}
	must(w.t, a.Close())
	data, err := os.ReadFile(path)
	must(w.t, err)
	return data
}

// database is a backup.Source.
type database struct {
	data  []byte
	state cluster.EtcdState
}

func (database) Healthy(context.Context) error                       { return nil }
func (d database) Status(context.Context) (cluster.EtcdState, error) { return d.state, nil }
func (database) KeyCount(context.Context, int64) (int64, error)      { return 1, nil }

func (d database) Snapshot(context.Context) (io.ReadCloser, error) {
	sum := sha256.Sum256(d.data)
	return io.NopCloser(bytes.NewReader(append(d.data, sum[:]...))), nil
}

// live writes a random life, in which one stretch has long more segments.
func (w *world) live(long int) {
	w.begin(replay.Line{Epoch: 1}, firstIndex)
	const steps = 12
	for step, longAt := 0, w.rand.IntN(steps); step < steps; step++ {
		if step == longAt {
			w.ship(long)
		}
		switch n := w.rand.IntN(40); {
		case n < 16: // under load
			w.index += w.rand.Uint64N(3)
			w.snapshot(w.rand.Uint64N(4))
		case n < 24: // idle
			w.now = w.now.Add(time.Minute)
			w.snapshot(0)
		case n < 28: // the WAL is gone
			w.index += 1 + w.rand.Uint64N(9)
			w.snapshot(w.rand.Uint64N(2))
			w.newChain()
		case n < 31: // it overlaps the last chain
			w.newChain()
		case n < 34:
			w.begin(replay.Line{Epoch: w.line.Epoch + 1}, firstIndex)
		case n < 37:
			w.begin(replay.Line{Epoch: w.line.Epoch, History: w.line.History + 1}, max(firstIndex, w.index/2))
		case n < 38 && long == 0:
			w.sign()
		}
		w.ship(w.rand.IntN(5))
	}
}

func pick[T any](w *world, from []T) T { return from[w.rand.IntN(len(from))] }

// decay packs, prunes and loses parts of the store.
func (w *world) decay() {
	ctx := w.t.Context()
	chains := func() []chain.Chain {
		all, err := chain.List(ctx, w.Store, 0)
		must(w.t, err)
		return all
	}
	for _, c := range chains() {
		for before := range uint64(3) { // over 1,000 segments stay unpacked
			if c.Len() > 1300 {
				now := chains()
				c = now[slices.IndexFunc(now, func(n chain.Chain) bool { return n.Key(1) == c.Key(1) })]
				must(w.t, chain.Pack(ctx, w.Store, c, 100*(before+1), w.t.TempDir(), func(int) {}))
			}
		}
	}
	lose := func(key string) {
		w.say("lost %s", key)
		must(w.t, w.Delete(ctx, key))
	}
	if packs, _ := w.List(ctx, chain.Prefix+"packs/"); len(packs) > 0 && w.rand.IntN(2) == 0 {
		lose(pick(w, packs).Key)
	}
	for range w.rand.IntN(5) {
		switch b := pick(w, w.snapshots); w.rand.IntN(7) {
		case 0, 1:
			lose(pick(w, w.segments).Key())
		case 2:
			lose(b.Object)
		case 3:
			lose(b.Key)
		case 4:
			lose(b.Key)
			lose(b.Object)
		default:
			w.say("pruned the log before %s", b.Key)
			own := slices.DeleteFunc(chains(), func(c chain.Chain) bool { return c.Epoch != b.Epoch || c.History() != b.History })
			for _, c := range own {
				if expired, err := w.Log.Expired(ctx, c, b.Index); !chain.IsBad(err) {
					must(w.t, err)
					_, err = chain.Drop(ctx, w.Store, expired)
					must(w.t, err)
				}
			}
		}
	}
	w.useKeys(w.keys) // a reader that remembers no pack
}
