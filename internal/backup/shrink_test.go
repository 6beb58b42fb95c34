package backup

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func changeDB(t *testing.T, db string, change func(tx *bbolt.Tx) error) {
	t.Helper()
	must(t, inDB(db, &bbolt.Options{NoSync: true}, func(b *bbolt.DB) error { return b.Update(change) }))
}

// randomHistory writes a database in which a few keys are often overwritten and deleted.
func randomHistory(t *testing.T, seed uint64) string {
	db, random := filepath.Join(t.TempDir(), "db"), rand.New(rand.NewPCG(seed, 0))
	changeDB(t, db, func(tx *bbolt.Tx) error {
		for _, name := range [][]byte{schema.Key.Name(), schema.Meta.Name(), schema.Lease.Name(), schema.Auth.Name(), schema.Alarm.Name()} {
			_, err := tx.CreateBucket(name)
			must(t, err)
		}
		for main := range int64(300) {
			revision := mvcc.RevToBytes(mvcc.Revision{Main: main + 2}, mvcc.NewRevBytes())
			kv := &mvccpb.KeyValue{Key: fmt.Append(nil, "k", random.IntN(8))}
			if random.IntN(3) == 0 {
				revision = append(revision, 't')
			} else {
				kv.Value = bytes.Repeat(fmt.Append(nil, main), 500)
			}
			record, err := proto.Marshal(kv)
			must(t, err)
			must(t, tx.Bucket(schema.Key.Name()).Put(revision, record))
		}
		return tx.Bucket(schema.Lease.Name()).Put([]byte("lease-id"), []byte("ttl"))
	})
	return db
}

// valuesIn applies the key bucket, as etcd does when it starts.
func valuesIn(t *testing.T, db string) map[string]string {
	values := map[string]string{}
	changeDB(t, db, func(tx *bbolt.Tx) error {
		return tx.Bucket(schema.Key.Name()).ForEach(func(revision, record []byte) error {
			kv := new(mvccpb.KeyValue)
			err := proto.Unmarshal(record, kv)
			if values[string(kv.Key)] = string(kv.Value); mvcc.IsTombstone(revision) {
				delete(values, string(kv.Key))
			}
			return err
		})
	})
	return values
}

func stateOf(t *testing.T, db string) string {
	state, err := StateOf(db, false)
	must(t, err)
	return state.Digest
}

// TestShrinkKeepsTheState: a member that had no space to shrink its database still fits the others.
func TestShrinkKeepsTheState(t *testing.T) {
	for seed := range uint64(12) {
		db, compact := randomHistory(t, seed), seed%3 > 0
		values, state := valuesIn(t, db), stateOf(t, db)
		before, err := SizeOf(db)
		must(t, err)
		must(t, Shrink(t.Context(), db, compact, func(int64, int64) {}))
		after, err := SizeOf(db)
		must(t, err)
		if !reflect.DeepEqual(valuesIn(t, db), values) || stateOf(t, db) != state {
			t.Errorf("lost write: seed %d: the state has changed", seed)
		}
		if shrunk := after < before/4; shrunk != compact {
			t.Errorf("seed %d: %d bytes became %d; compact: %t", seed, before, after, compact)
		}
	}
}

func TestStatesThatMustNotShareACluster(t *testing.T) {
	same := stateOf(t, randomHistory(t, 1))
	for _, c := range []struct {
		bucket, key []byte
		differs     bool
	}{
		{schema.Key.Name(), mvcc.RevToBytes(mvcc.Revision{Main: 400}, mvcc.NewRevBytes()), true},
		{schema.Lease.Name(), []byte("another"), true},
		{schema.Auth.Name(), schema.AuthRevisionKeyName, true},
		{schema.Auth.Name(), schema.AuthEnabledKeyName, true},
		{schema.Meta.Name(), schema.MetaConsistentIndexKeyName, false},
		{schema.Alarm.Name(), []byte("NOSPACE"), true}, // --exact keeps it
	} {
		db := randomHistory(t, 1)
		changeDB(t, db, func(tx *bbolt.Tx) error { return tx.Bucket(c.bucket).Put(c.key, []byte{1}) })
		if differs := stateOf(t, db) != same; differs != c.differs {
			t.Errorf("%s/%q: differs: %t", c.bucket, c.key, differs)
		}
		must(t, Renew(db))
		if string(c.key) == "NOSPACE" && stateOf(t, db) != same {
			t.Error("an alarm still counts after Renew")
		}
	}
}
