package keytable

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/btree"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/etcd/keyfile"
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
	table := loaded(t, 10) // more than a page, so that none is spilled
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

// bbolt may copy a bucket that fits into a page, so its values have no place in the file.
func TestSmallSnapshots(t *testing.T) {
	for keys := range 4 {
		read := 0
		for kv, err := range loaded(t, keys).Keys(Range{}) {
			if err != nil || !bytes.Equal(kv.Value, valueOf(read)) {
				t.Fatalf("key %d of %d is %v: %v", read, keys, kv, err)
			}
			read++
		}
		if read != keys {
			t.Errorf("read %d of %d keys", read, keys)
		}
	}
}

func TestLastRecordOfAKeyCounts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := &loader{Table: &Table{rows: btree.NewG(2, packed.less), snapshot: &snapshot{}, spill: &spill{}}}
		want, got := map[string]int64{}, map[string]int64{}
		for i := range int64(100) {
			key, deleted := rapid.StringMatching("[ab]{1,2}").Draw(t, "key"), rapid.Bool().Draw(t, "deleted")
			l.add(row{key: key, version: i}, nil, deleted)
			if want[key] = i; deleted {
				delete(want, key)
			}
			if rapid.IntRange(0, 40).Draw(t, "batch ends") == 40 {
				l.insert()
			}
		}
		l.insert()
		for r := range l.within(Range{}) {
			got[r.key] = r.version
		}
		if !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestDecodeEqualsUnmarshal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, text := rapid.Int64(), rapid.SliceOf(rapid.Byte())
		want := &mvccpb.KeyValue{Key: text.Draw(t, "key"), Value: text.Draw(t, "value"), CreateRevision: n.Draw(t, "created"), Version: n.Draw(t, "version"), Lease: n.Draw(t, "lease")}
		data, _ := proto.Marshal(want)
		r, value, err := decode(data)
		got := r.withoutValue()
		if got.Value = value; err != nil || !proto.Equal(got, want) || r.size != int64(len(value)) {
			t.Fatalf("got %v: %v", got, err)
		}
	})
}

func TestReadingAValueOpensNoTransaction(t *testing.T) {
	const keys = 2000
	table := loaded(t, keys)
	allocations := testing.AllocsPerRun(1, func() {
		for range table.Keys(Range{}) {
		}
	})
	if allocations > 5*keys {
		t.Errorf("%.0f allocations for each key", allocations/keys)
	}
}

func TestCopyKeepsItsValues(t *testing.T) {
	table := loaded(t, 100)
	write := func(key, value string) {
		w := &writing{store: &store{t: table}}
		if value == "" {
			w.DeleteRange([]byte(key), nil)
		} else {
			w.Put([]byte(key), []byte(value), 0)
		}
		w.End()
	}
	write("changed", "1")
	write("deleted", "2")
	write("same", "3")
	first := table.Copy()
	write("changed", "4")
	write("deleted", "")
	write("changed", "5")
	write("new", "6")
	got := ""
	for _, keys := range []keyfile.Keys{first.KeysUnlike(table, Range{}), table.KeysUnlike(first, Range{})} {
		for kv := range keys {
			got += fmt.Sprintf("%s=%s ", kv.GetKey(), kv.GetValue())
		}
	}
	if want := "changed=1 deleted=2 changed=5 new=6 "; got != want {
		t.Errorf("got %q, want %q", got, want)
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
