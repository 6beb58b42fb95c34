//go:build integration && long

package e2e

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// population is what a generated database holds, beside its namespaces and the nodes' heartbeats.
type population struct {
	secrets  int // in JSON, of 1 to 31 kB
	sessions int // with random names, and values of 20 to 140 bytes
}

const (
	tenants    = 50
	heartbeats = 200
	// The namespaces of tenant 0 and tenant 1 are deleted this long before the history's end.
	recentDeletion = 20 * time.Minute
	oldDeletion    = 5*24*time.Hour + 20*time.Minute

	pastClusterID, pastTerm = 0x5ca1e, 2
)

// past is a directory with keys and a store of seven days. It has a snapshot for each day, as
// retention leaves them of a large database, and one more an hour before its end. That hour has five
// writes a second, and the others a fiftieth of that. BenchmarkWeek has the busy log.
type past struct {
	Dir    string `json:"-"`
	End    time.Time
	Newest string // snapshot
	Bytes  int64  // of its database
}

func (p past) keys() string { return filepath.Join(p.Dir, "keys") }

// pastOf generates a history in dir, unless one from the last two hours is there.
func pastOf(b *testing.B, dir string, of population) past {
	p, state := past{Dir: dir}, filepath.Join(dir, "past.json")
	if text, err := os.ReadFile(state); err == nil && json.Unmarshal(text, &p) == nil && time.Since(p.End) < 2*time.Hour {
		return p
	}
	must(b, os.RemoveAll(dir))
	newRig(b).does("keygen", p.keys())
	recipient, err := os.ReadFile(filepath.Join(p.keys(), "recipient.txt"))
	must(b, err)
	keys := seal.New(seal.Keys{Recipients: strings.Fields(string(recipient)), SignKeyFile: filepath.Join(p.keys(), "sign.pem")})
	w := &pastWriter{b: b, population: of, codec: chain.NewCodec(keys), random: rand.New(rand.NewPCG(7, 7)), index: 10, revision: 1}
	w.store, err = store.Open(b.Context(), "file://"+filepath.Join(dir, "store")+"?create_dir=true", "test")
	must(b, err)
	defer w.store.Close()
	w.sealed = backup.Sealed(w.store, keys)
	w.db, err = bbolt.Open(filepath.Join(dir, "db"), 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, InitialMmapSize: 4 << 30})
	must(b, err)
	defer os.Remove(w.db.Path())
	defer w.db.Close()

	p.End = time.Now().UTC().Truncate(time.Second)
	newest := w.week(p.End)
	p.Newest, p.Bytes = newest.Key, newest.Size
	text, err := json.Marshal(p)
	must(b, cmp.Or(err, os.WriteFile(state, text, 0o600)))
	return p
}

// pastWriter makes each write in a database and in the log. It is the backup.Source of that database.
// Keys are numbered: the namespaces, the heartbeats, the Secrets, and then the sessions.
type pastWriter struct {
	population
	b      *testing.B
	store  *store.Store
	sealed backup.Store
	codec  *chain.Codec
	random *rand.Rand

	db       *bbolt.DB
	tx       *bbolt.Tx
	stored   []struct{ created, modified, version int64 } // by key
	index    uint64
	revision int64

	base     string // the first snapshot, until a segment has named it
	end      cluster.LogEnd
	pending  []*pb.InternalRaftRequest
	unpacked [][]byte
}

func (w *pastWriter) week(end time.Time) (newest cluster.Backup) {
	const hours = 7*24 - 1
	w.fill()
	newest = w.snapshot(end.Add(-hours * time.Hour))
	manifest, err := w.store.Read(w.b.Context(), newest.Key)
	must(w.b, err)
	w.base, w.end = newest.Key, chain.Base(newest, 1, fmt.Sprintf("%x", sha256.Sum256(manifest)))
	for left := hours - 1; left > 0; left-- {
		w.hour(end, 100*time.Second)
		w.pack()
		if left%24 == 0 || left == 1 {
			newest = w.snapshot(w.end.At)
		}
	}
	w.hour(end, 2*time.Second)
	for i, segment := range w.unpacked {
		w.put(chain.Key(1, 1, w.end.Number-uint64(len(w.unpacked)-1-i)), segment)
	}
	must(w.b, cmp.Or(w.tx.Rollback(), chain.NoteStarts(w.b.Context(), w.store)))
	return newest
}

func (w *pastWriter) fill() {
	w.commit()
	for _, b := range []backend.Bucket{schema.Key, schema.Meta, schema.Lease, schema.Alarm, schema.Cluster, schema.Members, schema.MembersRemoved, schema.Auth, schema.AuthUsers, schema.AuthRoles} {
		_, err := w.tx.CreateBucket(b.Name())
		must(w.b, err)
	}
	w.stored = make([]struct{ created, modified, version int64 }, tenants+heartbeats+w.secrets+w.sessions)
	for n := range w.stored {
		if w.write(n, w.value(n, "")); n%5000 == 0 {
			w.commit()
		}
		w.pending = nil
	}
}

func (w *pastWriter) commit() {
	var err error
	if w.tx != nil {
		err = w.tx.Commit()
	}
	must(w.b, err)
	w.tx, err = w.db.Begin(true)
	must(w.b, err)
}

// hour makes ten writes in each segment. One in a hundred is to any key, and the others are heartbeats.
func (w *pastWriter) hour(end time.Time, step time.Duration) {
	for range time.Hour / step {
		now := w.end.At.Add(step)
		for range 10 {
			n := tenants + w.random.IntN(heartbeats)
			if other := tenants + w.random.IntN(len(w.stored)-tenants); w.random.IntN(100) == 0 && w.stored[other].version > 0 {
				n = other
			}
			w.write(n, w.value(n, ""))
		}
		switch end.Sub(now) {
		case recentDeletion:
			w.deleteTenant(0, now)
		case oldDeletion:
			w.deleteTenant(1, now)
		}
		w.segment(now)
	}
}

func (w *pastWriter) deleteTenant(tenant int, now time.Time) {
	w.write(tenant, w.value(tenant, fmt.Sprintf(`,"deletionTimestamp":%q`, now.Format(time.RFC3339))))
	for n := tenants + heartbeats + tenant; n < tenants+heartbeats+w.secrets; n += tenants {
		w.write(n, nil)
	}
	w.write(tenant, nil)
}

// write puts a key, or deletes it if value is nil. The database keeps only the current version.
func (w *pastWriter) write(n int, value []byte) {
	key, was, keys := []byte(w.key(n)), &w.stored[n], w.tx.Bucket(schema.Key.Name())
	keys.FillPercent = 0.9 // as etcd sets it
	w.index, w.revision = w.index+1, w.revision+1
	if was.version > 0 {
		must(w.b, keys.Delete(revisionBytes(was.modified)))
	}
	if value == nil {
		was.version = 0
		w.pending = append(w.pending, &pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: key}})
		return
	}
	was.created, was.modified, was.version = cmp.Or(was.created, w.revision), w.revision, was.version+1
	record, err := proto.Marshal(&mvccpb.KeyValue{Key: key, Value: value, CreateRevision: was.created, ModRevision: w.revision, Version: was.version})
	if err = cmp.Or(err, keys.Put(revisionBytes(w.revision), record)); err != nil {
		w.b.Fatal(err)
	}
	w.pending = append(w.pending, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: key, Value: value}})
}

func revisionBytes(main int64) []byte {
	return mvcc.RevToBytes(mvcc.Revision{Main: main}, mvcc.NewRevBytes())
}

func tenantName(n int) string { return fmt.Sprintf("tenant-%04x", n%tenants*1237) }

func (p population) key(n int) string {
	scattered := rand.NewPCG(uint64(n), 1).Uint64()
	switch {
	case n < tenants:
		return "/registry/namespaces/" + tenantName(n)
	case n < tenants+heartbeats:
		return fmt.Sprintf("/fleet/heartbeats/rack-%d/%x", n%8, scattered)
	case n < tenants+heartbeats+p.secrets:
		return fmt.Sprintf("/registry/secrets/%s/bundle-%x", tenantName(n), scattered)
	}
	return fmt.Sprintf("/sessions/%02x/%016x-%d", scattered>>56, scattered, n)
}

func (w *pastWriter) value(n int, moreMetadata string) []byte {
	const object = `{"kind":%q,"apiVersion":"v1","metadata":{"name":%q,"uid":"%036d"%s}%s}`
	switch key := w.key(n); {
	case n < tenants:
		return fmt.Appendf(nil, object, "Namespace", tenantName(n), n, moreMetadata, "")
	case strings.HasPrefix(key, "/registry/"):
		var text strings.Builder
		for range 8 + w.random.IntN(240) {
			fmt.Fprintf(&text, "%016x%s", w.random.Uint64(), strings.Repeat("LS0tLS1CRUdJTiBD", 7))
		}
		return fmt.Appendf(nil, object, "Secret", filepath.Base(key), n, fmt.Sprintf(`,"namespace":%q`, tenantName(n)), `,"data":{"bundle":"`+text.String()+`"}`)
	}
	return fmt.Appendf(nil, "%016x;ok;%s", w.random.Uint64(), strings.Repeat("scope=read", w.random.IntN(13)))
}

func (w *pastWriter) segment(now time.Time) {
	s := chain.Segment{Header: chain.Header{Cluster: "test", ClusterID: pastClusterID, Epoch: 1, Chain: 1, Number: w.end.Number + 1, Previous: w.end.SHA256, Base: w.base,
		Etcd: version.Version, By: "a", From: w.end.At, To: now, FirstRevision: w.end.Revision, LastRevision: w.revision, Ceiling: chain.Bound{Index: w.index, Revision: w.revision}}}
	for i, request := range w.pending {
		index := w.end.Index + 1 + uint64(i)
		request.Header = &pb.RequestHeader{ID: index}
		data, err := proto.Marshal(request)
		must(w.b, err)
		s.Entries = append(s.Entries, &raftpb.Entry{Term: new(uint64(pastTerm)), Index: &index, Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	object, end, err := w.codec.Encode(s)
	must(w.b, err)
	w.base, w.pending, w.end, w.unpacked = "", nil, end, append(w.unpacked, object)
}

func (w *pastWriter) pack() {
	var sizes []uint32
	var all []byte
	for _, segment := range w.unpacked {
		sizes, all = append(sizes, uint32(len(segment))), append(all, segment...)
	}
	w.put(chain.PackKey(1, 1, w.end.Number+1-uint64(len(sizes)), w.end.Number, "5ca1"), append(chain.PackIndex(sizes), all...))
	w.unpacked = nil
}

// put writes an object without the store's fsync.
func (w *pastWriter) put(key string, data []byte) {
	path := filepath.Join(filepath.Dir(w.db.Path()), "store", "test", key)
	must(w.b, os.MkdirAll(filepath.Dir(path), 0o700))
	must(w.b, os.WriteFile(path, data, 0o600))
}

func (w *pastWriter) snapshot(at time.Time) cluster.Backup {
	meta, compacted := w.tx.Bucket(schema.Meta.Name()), revisionBytes(w.revision)
	must(w.b, cmp.Or(meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, w.index)),
		meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, pastTerm)),
		meta.Put(schema.ScheduledCompactKeyName, compacted), meta.Put(schema.FinishedCompactKeyName, compacted)))
	w.commit()
	taken, err := new(backup.Live).Take(w.b.Context(), w, w.sealed, backup.Meta{Cluster: "test", Epoch: 1, By: "a", Now: at})
	must(w.b, err)
	return taken
}

func (w *pastWriter) Healthy(context.Context) error { return nil }

func (w *pastWriter) KeyCount(context.Context, int64) (count int64, _ error) {
	for _, key := range w.stored {
		count += min(key.version, 1)
	}
	return count, nil
}

func (w *pastWriter) Status(context.Context) (cluster.EtcdState, error) {
	return cluster.EtcdState{Version: version.Version, ClusterID: pastClusterID, Term: pastTerm, Applied: w.index, Revision: w.revision}, nil
}

func (w *pastWriter) Snapshot(context.Context) (io.ReadCloser, error) {
	out, in := io.Pipe()
	go func() {
		in.CloseWithError(w.db.View(func(tx *bbolt.Tx) error {
			sum := sha256.New()
			_, err := tx.WriteTo(io.MultiWriter(in, sum))
			_, failed := in.Write(sum.Sum(nil))
			return cmp.Or(err, failed)
		}))
	}()
	return out, nil
}
