package weekstore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
)

const (
	clusterID = 0x7eec
	term      = 2
)

// member is a backup.Source with the database of a load at one moment.
type member struct {
	dir  string // for a temporary file
	load load
}

func (member) Healthy(context.Context) error { return nil }
func (m member) KeyCount(context.Context, int64) (int64, error) {
	return objects + int64(m.load.idle), nil
}

func (m member) Status(context.Context) (cluster.EtcdState, error) {
	return cluster.EtcdState{Version: version.Version, ClusterID: clusterID, Term: term, Applied: m.load.index, Revision: m.load.revision}, nil
}

func (m member) Snapshot(context.Context) (io.ReadCloser, error) {
	path := filepath.Join(m.dir, "db")
	if err := os.RemoveAll(path); err != nil {
		return nil, err
	}
	defer os.Remove(path)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, InitialMmapSize: 64 << 20})
	if err != nil {
		return nil, err
	}
	err = db.Update(m.begin)
	for records := range slices.Chunk(m.records(), 50_000) {
		err = errors.Join(err, db.Update(func(tx *bbolt.Tx) error { return fill(tx, records) }))
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return nil, err
	}
	return withHash(path)
}

// withHash appends a file's SHA-256 to it, as etcd does to a snapshot, and opens it.
func withHash(path string) (io.ReadCloser, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	_, unread := io.Copy(sum, f)
	_, unwritten := f.Write(sum.Sum(nil))
	if err := errors.Join(unread, unwritten, f.Close()); err != nil {
		return nil, err
	}
	return os.Open(path)
}

// records are those of the database, oldest first.
func (m member) records() (all []record) {
	for i := range m.load.idle {
		all = append(all, record{object: objects + i, created: int64(2 + i), revision: int64(2 + i), version: 1})
	}
	return append(all, m.load.records...)
}

func (m member) begin(tx *bbolt.Tx) error {
	for _, b := range []backend.Bucket{schema.Key, schema.Meta, schema.Lease, schema.Alarm, schema.Cluster, schema.Members, schema.MembersRemoved, schema.Auth, schema.AuthUsers, schema.AuthRoles} {
		if _, err := tx.CreateBucket(b.Name()); err != nil {
			return err
		}
	}
	meta := tx.Bucket(schema.Meta.Name())
	err := errors.Join(meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, m.load.index)),
		meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, term)))
	if m.load.compacted > 0 {
		compacted := revisionKey(m.load.compacted)
		err = errors.Join(err, meta.Put(schema.ScheduledCompactKeyName, compacted), meta.Put(schema.FinishedCompactKeyName, compacted))
	}
	return err
}

func fill(tx *bbolt.Tx, records []record) (err error) {
	keys := tx.Bucket(schema.Key.Name())
	keys.FillPercent = 0.9 // as etcd sets it
	for _, r := range records {
		at, kv := revisionKey(r.revision), &mvccpb.KeyValue{Key: r.key()}
		if r.version == 0 {
			at = append(at, 't')
		} else {
			kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version = r.value(), r.created, r.revision, r.version
		}
		data, failed := proto.Marshal(kv)
		err = errors.Join(err, failed, keys.Put(at, data))
	}
	return err
}

func revisionKey(revision int64) []byte {
	return mvcc.RevToBytes(mvcc.Revision{Main: revision}, mvcc.NewRevBytes())
}
