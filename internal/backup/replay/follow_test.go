package replay

import (
	"testing"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

// followed compares a Follower with etcd's own store after every segment, and with the source
// at the end. Each stop is inside a segment, so the Follower also resumes there.
func (arc *archive) followed(t *testing.T, l *load) {
	plans, err := Survey(t.Context(), arc.src, Cut{})
	if err != nil {
		t.Fatal(err)
	}
	f, err := Load(t.Context(), arc.src, plans[0], t.TempDir(), func(string, int64, int64) {}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	reference := openCopy(t, l.db)
	defer closeIt(t, reference)
	for i, e := range l.entries {
		if err := reference.Apply(e); err != nil {
			t.Fatal(err)
		}
		if e.GetIndex() <= f.Index() || i%333 != 0 && i < len(l.entries)-1 {
			continue
		}
		if err := f.Follow(t.Context(), plans[0], Cut{Index: e.GetIndex()}, nil); err != nil {
			t.Fatal(err)
		}
		want, err := reference.kv.Range(t.Context(), []byte{0}, []byte{}, mvcc.RangeOptions{})
		if err != nil || f.Revision() != want.Rev {
			t.Fatalf("index %d: revision %d, want %d: %v", f.Index(), f.Revision(), want.Rev, err)
		}
		n := 0
		for kv, err := range f.Keys(keytable.Range{}) {
			if err != nil || n == len(want.KVs) || !proto.Equal(kv, want.KVs[n]) {
				t.Fatalf("index %d: key %d of %d is %v: %v", f.Index(), n, len(want.KVs), kv, err)
			}
			n++
		}
		if n != len(want.KVs) {
			t.Fatalf("index %d: %d keys, want %d", f.Index(), n, len(want.KVs))
		}
	}
	if f.Revision() != l.end.revision {
		t.Errorf("ended at revision %d, and the source at %d", f.Revision(), l.end.revision)
	}
}
