// Package storefixture writes a small backup store for tests without running etcd.
package storefixture

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/version"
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
)

var laidAt = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

type fileSource struct {
	db    string
	state cluster.EtcdState
}

func (fileSource) Healthy(context.Context) error { return nil }

func (s fileSource) Status(context.Context) (cluster.EtcdState, error) { return s.state, nil }

func (s fileSource) KeyCount(context.Context, int64) (int64, error) { return 1, nil }

func (s fileSource) Snapshot(context.Context) (io.ReadCloser, error) {
	data, err := os.ReadFile(s.db)
	sum := sha256.Sum256(data)
	return io.NopCloser(bytes.NewReader(append(data, sum[:]...))), err
}

// Write creates a directory store for cluster "test", as written by the given etcd
// version. It has snapshots at revisions 1, 20 and 34. With log, it also has one put a
// second from index 11 (revision 2) to 73 (64), nine to a segment. Keys may be nil.
// Write returns the directory and the keys of the manifests.
func Write(t *testing.T, etcd string, log bool, keys *seal.Sealer) (dir string, manifests []string) {
	t.Helper()
	return write(t, etcd, log, keys, nil, 0)
}

// WriteRequests is Write with a log and without keys. The requests replace the puts of their
// revisions, so each must change a key.
func WriteRequests(t *testing.T, requests map[int64]*pb.InternalRaftRequest) (dir string) {
	t.Helper()
	dir, _ = write(t, version.Version, true, nil, requests, 0)
	return dir
}

// WriteBusy is Write with a log and without keys. Each snapshot holds two more writes than its manifest says.
func WriteBusy(t *testing.T) (dir string) {
	t.Helper()
	dir, _ = write(t, version.Version, true, nil, nil, 2)
	return dir
}

func write(t *testing.T, etcd string, log bool, keys *seal.Sealer, requests map[int64]*pb.InternalRaftRequest, ahead int64) (dir string, manifests []string) {
	t.Helper()
	dir = t.TempDir()
	st, err := store.Open(t.Context(), "file://"+dir, "test")
	must(t, err)
	codec := chain.NewCodec(keys)
	db := filepath.Join(t.TempDir(), "db")
	be := backend.NewDefaultBackend(zap.NewNop(), db)
	schema.NewMembershipBackend(zap.NewNop(), be).MustCreateBackendBuckets()
	schema.CreateMetaBucket(be.BatchTx())
	tx := be.BatchTx()
	tx.LockOutsideApply()
	schema.UnsafeUpdateConsistentIndexForce(tx, 10, 1)
	tx.Unlock()
	must(t, be.Close())
	var all []*raftpb.Entry
	for i := range uint64(63) {
		request := cmp.Or(requests[int64(i)+2], &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k"), Value: fmt.Append(nil, i)}})
		request.Header = &pb.RequestHeader{ID: i + 1}
		data, err := proto.Marshal(request)
		must(t, err)
		all = append(all, &raftpb.Entry{Term: proto.Uint64(1), Index: proto.Uint64(11 + i), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	var base cluster.Backup
	for _, revision := range []int64{1, 20, 34} {
		a, err := replay.Open(db)
		must(t, err)
		for _, e := range all[:revision-1+ahead] {
			must(t, a.Apply(e))
		}
		must(t, a.Close())
		state := cluster.EtcdState{Version: etcd, Term: 1, Applied: uint64(revision) + 9, Revision: revision}
		b, err := new(backup.Live).Take(t.Context(), fileSource{db, state}, backup.Sealed(st, keys), backup.Meta{Cluster: "test", Epoch: 1, By: "a", Now: Moment(revision)})
		must(t, err)
		if manifests = append(manifests, b.Key); revision == 1 {
			base = b
		}
	}
	end := cluster.LogEnd{Epoch: 1, Chain: 1, Index: 10, Term: 1, Revision: 1, SHA256: strings.Repeat("0", 64)}
	for part := range slices.Chunk(all, 9) {
		if !log {
			break
		}
		h := chain.Header{Cluster: "test", Epoch: 1, Chain: 1, Number: end.Number + 1, Previous: end.SHA256, Etcd: etcd, By: "a",
			From: Moment(end.Revision), To: Moment(end.Revision + 9), FirstRevision: end.Revision, LastRevision: end.Revision + 9}
		for r := h.FirstRevision; r <= h.LastRevision; r++ {
			h.Times = append(h.Times, chain.Sighting{Index: uint64(r) + 9, Revision: r, At: Moment(r), Until: Moment(r).Add(750 * time.Millisecond)})
		}
		if h.Number == 1 {
			h.Base = base.Key
		}
		object, next, err := codec.Encode(chain.Segment{Header: h, Entries: part})
		must(t, err)
		must(t, st.Create(t.Context(), h.Key(), object))
		end = next
	}
	must(t, backup.NoteLog(t.Context(), backup.Sealed(st, keys), "test", backup.LogTail{LogEnd: end}))
	return dir, manifests
}

// Moment is when a revision was made.
func Moment(revision int64) time.Time { return laidAt.Add(time.Duration(revision) * time.Second) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
