package keytable

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"pgregory.net/rapid"
)

// The table is compared with etcd's own store, on logs of real clusters, in package replay.

func TestPrefix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0x7f, 0x80, 0xfe, 0xff}), 0, 4)
		prefix, key := string(text.Draw(t, "prefix")), string(text.Draw(t, "key"))
		if Prefix(prefix).Contains(key) != strings.HasPrefix(key, prefix) || Key(prefix).Contains(key) != (key == prefix) {
			t.Fatalf("%q in %q", key, Prefix(prefix))
		}
	})
}

func TestPackedRow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64Range(0, 1<<61)
		r := row{key: rapid.String().Draw(t, "key"), created: n.Draw(t, "created"), modified: n.Draw(t, "modified"), version: n.Draw(t, "version"),
			lease: rapid.Int64().Draw(t, "lease"), size: n.Draw(t, "size"), place: n.Draw(t, "place"), spilled: rapid.Bool().Draw(t, "spilled")}
		if got := r.pack().unpack(); got != r {
			t.Fatalf("got %+v", got)
		}
	})
}

func valueOf(i int) []byte { return bytes.Repeat(fmt.Append(nil, i, " "), 400) }

// loaded returns a table of so many keys, which take several mappings to read.
func loaded(t *testing.T, keys int) *Table {
	path := filepath.Join(t.TempDir(), "db")
	be := backend.NewDefaultBackend(zap.NewNop(), path)
	kv := mvcc.NewStore(zap.NewNop(), be, &lease.FakeLessor{}, mvcc.StoreConfig{})
	txn := kv.Write(traceutil.TODO())
	for i := range keys {
		txn.Put(fmt.Appendf(nil, "k%05d", i), valueOf(i), 0)
	}
	txn.End()
	if err := errors.Join(kv.Close(), be.Close()); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err = errors.Join(err, os.Remove(path)); err != nil {
		t.Fatal(err)
	}
	table, err := Load(file, t.TempDir(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { table.Close() })
	return table
}

func TestLargeSnapshotAndDelete(t *testing.T) {
	const keys = 3*deleteAtOnce + 5
	table, read := loaded(t, keys), 0
	for kv, err := range table.Keys(Range{}) {
		if err != nil || !bytes.Equal(kv.Value, valueOf(read)) {
			t.Fatalf("key %d is %v: %v", read, kv, err)
		}
		read++
	}
	w := &writing{store: &store{t: table}}
	deleted, revision := w.DeleteRange([]byte("k00005"), []byte{})
	if read != keys || deleted != keys-5 || revision != 3 || table.rows.Len() != 5 {
		t.Errorf("read %d keys and deleted %d at revision %d, which left %d", read, deleted, revision, table.rows.Len())
	}
}

func TestOverwritesTakeNoMoreDisk(t *testing.T) {
	table := loaded(t, 1)
	for i := range 1000 {
		w := &writing{store: &store{t: table}}
		w.Put([]byte{byte(i % 10)}, make([]byte, 900+i%100), 0)
		w.End()
	}
	if table.Err() != nil || table.spill.end > 10*1024 {
		t.Errorf("ten values take %d bytes: %v", table.spill.end, table.Err())
	}
}

func TestNotADatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	if err := backend.NewDefaultBackend(zap.NewNop(), path).Close(); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err == nil {
		_, err = Load(file, "", nil, nil)
	}
	if !errors.Is(err, ErrUnreadable) {
		t.Error(err)
	}
}

func TestScanEqualsKeys(t *testing.T) {
	table := loaded(t, 2000)
	w := &writing{store: &store{t: table}}
	w.Put([]byte("k00001"), []byte("changed"), 0)
	w.Put([]byte("k00002"), nil, 0)
	w.Put([]byte("new"), []byte("new"), 0)
	w.DeleteRange([]byte("k00003"), nil)
	w.End()
	var got, want []string
	for kv := range table.Keys(Range{}) {
		want = append(want, string(kv.Key)+string(kv.Value))
	}
	err := table.Scan(func(key string, value []byte) { got = append(got, key+string(value)) })
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		t.Errorf("scanned %d keys, want %d: %v", len(got), len(want), err)
	}
}
