package agents

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// database is the model etcd's state machine, over a file in etcd's format. Every key is put once
// and never deleted. Changes reach the file only with commit.
type database struct {
	file          *bbolt.DB
	applied, term uint64
	revision      int64
	puts          []*mvccpb.KeyValue // in the order of their revisions
	members       map[types.ID]*membership.Member
	removed       map[types.ID]bool

	savedIndex uint64
	savedPuts  int
}

// openDatabase opens or creates the database of a data directory, and locks it as etcd does.
func openDatabase(dataDir string) (*database, error) {
	path := datadir.ToBackendFileName(dataDir)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	file, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, Timeout: time.Nanosecond})
	if err != nil {
		return nil, err
	}
	db := &database{file: file, revision: 1, members: map[types.ID]*membership.Member{}, removed: map[types.ID]bool{}}
	if err := file.Update(db.load); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	db.savedIndex, db.savedPuts = db.applied, len(db.puts)
	return db, nil
}

func (db *database) load(tx *bbolt.Tx) error {
	for _, b := range schema.AllBuckets {
		if _, err := tx.CreateBucketIfNotExists(b.Name()); err != nil {
			return err
		}
	}
	meta := tx.Bucket(schema.Meta.Name())
	if index := meta.Get(schema.MetaConsistentIndexKeyName); index != nil {
		db.applied, db.term = binary.BigEndian.Uint64(index), binary.BigEndian.Uint64(meta.Get(schema.MetaTermKeyName))
	}
	return errors.Join(
		meta.Put(schema.MetaStorageVersionName, []byte(clusterVersion)),
		tx.Bucket(schema.Cluster.Name()).Put(schema.ClusterClusterVersionKeyName, []byte(clusterVersion)),
		tx.Bucket(schema.Key.Name()).ForEach(func(revision, value []byte) error {
			kv := new(mvccpb.KeyValue)
			err := proto.Unmarshal(value, kv)
			if db.revision = mvcc.BytesToRev(revision).Main; len(kv.Key) > 0 { // a revision bump has no key
				db.puts = append(db.puts, kv)
			}
			return err
		}),
		tx.Bucket(schema.Members.Name()).ForEach(func(_, value []byte) error {
			m := new(membership.Member)
			err := json.Unmarshal(value, m)
			db.members[m.ID] = m
			return err
		}),
		tx.Bucket(schema.MembersRemoved.Name()).ForEach(func(key, _ []byte) error {
			id, err := types.IDFromString(string(key))
			db.removed[id] = true
			return err
		}))
}

// commit writes everything that has been applied.
func (db *database) commit() error {
	if db.applied == db.savedIndex {
		return nil
	}
	err := db.file.Update(func(tx *bbolt.Tx) error {
		meta := tx.Bucket(schema.Meta.Name())
		errs := []error{db.saveMembers(tx),
			meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, db.applied)),
			meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, db.term))}
		for _, kv := range db.puts[db.savedPuts:] {
			revision := mvcc.RevToBytes(mvcc.Revision{Main: kv.ModRevision}, mvcc.NewRevBytes())
			errs = append(errs, tx.Bucket(schema.Key.Name()).Put(revision, must(proto.Marshal(kv))))
		}
		return errors.Join(errs...)
	})
	db.savedIndex, db.savedPuts = db.applied, len(db.puts)
	return err
}

func (db *database) saveMembers(tx *bbolt.Tx) (err error) {
	members := tx.Bucket(schema.Members.Name())
	for id, m := range db.members {
		err = errors.Join(err, members.Put([]byte(id.String()), must(json.Marshal(m))))
	}
	for id := range db.removed {
		err = errors.Join(err, members.Delete([]byte(id.String())), tx.Bucket(schema.MembersRemoved.Name()).Put([]byte(id.String()), []byte("removed")))
	}
	return err
}

// image returns the whole file, as a snapshot holds it.
func (db *database) image() []byte {
	var b bytes.Buffer
	check(db.commit())
	check(db.file.View(func(tx *bbolt.Tx) error {
		_, err := tx.WriteTo(&b)
		return err
	}))
	return b.Bytes()
}

func (db *database) put(key, value []byte) {
	db.revision++
	db.puts = append(db.puts, &mvccpb.KeyValue{Key: key, Value: value, CreateRevision: db.revision, ModRevision: db.revision, Version: 1})
}

func (db *database) has(key string) bool {
	return slices.ContainsFunc(db.puts, func(kv *mvccpb.KeyValue) bool { return string(kv.Key) == key })
}

// upTo returns the puts up to a revision; 0 is the current one.
func (db *database) upTo(revision int64) []*mvccpb.KeyValue {
	if i := slices.IndexFunc(db.puts, func(kv *mvccpb.KeyValue) bool { return kv.ModRevision > revision }); i >= 0 && revision > 0 {
		return db.puts[:i]
	}
	return db.puts
}

// hash tells the members' keys apart. It is not the hash that etcd computes.
func (db *database) hash(revision int64) uint32 {
	h := crc32.NewIEEE()
	for _, kv := range db.upTo(revision) {
		fmt.Fprintln(h, kv.Key, kv.ModRevision)
	}
	return h.Sum32()
}

// list returns the members in the order of their IDs.
func (db *database) list() (all []*membership.Member) {
	for _, id := range slices.Sorted(maps.Keys(db.members)) {
		all = append(all, db.members[id])
	}
	return all
}

func (db *database) voters() []*membership.Member {
	return slices.DeleteFunc(db.list(), func(m *membership.Member) bool { return m.IsLearner })
}

func (db *database) confState() *raftpb.ConfState {
	c := new(raftpb.ConfState)
	for _, m := range db.list() {
		if m.IsLearner {
			c.Learners = append(c.Learners, uint64(m.ID))
		} else {
			c.Voters = append(c.Voters, uint64(m.ID))
		}
	}
	return c
}
