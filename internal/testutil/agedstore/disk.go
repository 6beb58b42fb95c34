package agedstore

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
)

// origin is the real cluster's state, on which the past is built.
type origin struct {
	database    []byte
	clusterID   cluster.ClusterID
	voters      []uint64
	index, term uint64
	revision    int64
}

func readOrigin(dataDirs []string) (o origin, err error) {
	for _, dir := range dataDirs {
		owner, state, entries, err := readWAL(dir)
		var ids pb.Metadata
		if err := errors.Join(err, proto.Unmarshal(owner, &ids)); err != nil {
			return o, err
		}
		o.clusterID, o.term, o.index = cluster.ClusterID(ids.GetClusterID()), max(o.term, state.GetTerm()), max(o.index, uint64(len(entries)))
	}
	path := datadir.ToBackendFileName(dataDirs[0])
	if o.database, err = os.ReadFile(path); err != nil {
		return o, err
	}
	err = update(path, func(tx *bbolt.Tx) error {
		o.revision = 1
		if last, _ := tx.Bucket(schema.Key.Name()).Cursor().Last(); last != nil {
			o.revision = mvcc.BytesToRev(last).Main
		}
		return tx.Bucket(schema.Members.Name()).ForEach(func(_, value []byte) error {
			var m membership.Member
			err := json.Unmarshal(value, &m)
			o.voters = append(o.voters, uint64(m.ID))
			return err
		})
	})
	return o, err
}

func readWAL(dataDir string) (owner []byte, _ *raftpb.HardState, _ []*raftpb.Entry, _ error) {
	w, err := wal.OpenForRead(zap.NewNop(), datadir.ToWALDir(dataDir), &walpb.Snapshot{})
	if err != nil {
		return nil, nil, nil, err
	}
	defer w.Close()
	return w.ReadAll()
}

func update(path string, change func(*bbolt.Tx) error) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true})
	if err != nil {
		return err
	}
	return errors.Join(db.Update(change), db.Close())
}

// writeDatabase gives a data directory the database after segment n. A snapshot has only the last version
// of each key. The writes after the newest snapshot all stay, so that a replay arrives at the same key hash.
func (l *log) writeDatabase(dataDir string, n uint64) error {
	path := datadir.ToBackendFileName(dataDir)
	if err := os.WriteFile(path, l.database, 0o600); err != nil {
		return err
	}
	return update(path, func(tx *bbolt.Tx) error {
		meta, last := tx.Bucket(schema.Meta.Name()), n*l.writes
		err := errors.Join(meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, l.indexAfter(n))),
			meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, l.term)))
		compacted := min(n, l.last-segmentsIn(Tail)) * l.writes
		for w := compacted - min(compacted, keys) + 1; w <= last; w++ {
			put := write(w)
			kv := &mvccpb.KeyValue{Key: put.Key, Value: put.Value, Version: int64((w-1)/keys + 1),
				CreateRevision: l.revision + int64((w-1)%keys+1), ModRevision: l.revision + int64(w)}
			revision := mvcc.RevToBytes(mvcc.Revision{Main: kv.ModRevision}, mvcc.NewRevBytes())
			err = errors.Join(err, tx.Bucket(schema.Key.Name()).Put(revision, must(proto.Marshal(kv))))
		}
		return err
	})
}

// fastForward gives a member the final database, and a WAL that begins shortly before the newest snapshot.
func (l *log) fastForward(dataDir string) error {
	owner, state, _, err := readWAL(dataDir)
	if err := errors.Join(err, l.writeDatabase(dataDir, l.last), os.RemoveAll(datadir.ToWALDir(dataDir))); err != nil {
		return err
	}
	w, err := wal.Create(zap.NewNop(), datadir.ToWALDir(dataDir), owner)
	if err != nil {
		return err
	}
	before := l.last - segmentsIn(Tail) - 16
	var entries []*raftpb.Entry
	for n := before + 1; n <= l.last; n++ {
		entries = append(entries, l.entries(n)...)
	}
	return errors.Join(
		w.SaveSnapshot(&walpb.Snapshot{Index: new(l.indexAfter(before)), Term: new(l.term), ConfState: &raftpb.ConfState{Voters: l.voters}}),
		w.Save(&raftpb.HardState{Term: new(l.term), Vote: state.Vote, Commit: new(l.indexAfter(l.last))}, entries), w.Close())
}
