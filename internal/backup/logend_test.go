package backup

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

func endAt(index uint64) cluster.LogEnd {
	return cluster.LogEnd{Epoch: 1, Chain: 1, Number: index, Index: index, SHA256: "x"}
}

// notes is a signed store in memory that counts the versions of each key.
type notes struct {
	t        *testing.T
	raw      *faulty
	st       Store
	versions map[string]int
}

func newNotes(t *testing.T) notes {
	s, err := store.Open(context.Background(), "mem://"+t.Name(), "c")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	n := notes{t: t, raw: &faulty{Store: s}, versions: map[string]int{}}
	n.raw.after = func(op, key string) error {
		if op == "upload" {
			n.versions[key]++
		}
		return nil
	}
	n.st = Sealed(n.raw, seal.New(keysIn(t)))
	return n
}

func (n notes) note(end cluster.LogEnd) {
	n.t.Helper()
	if err := NoteLog(n.t.Context(), n.st, "c", LogTail{LogEnd: end}); err != nil {
		n.t.Fatal(err)
	}
	n.want(end)
}

func (n notes) want(want cluster.LogEnd) {
	n.t.Helper()
	if got, err := NotedLog(n.t.Context(), n.st, "c"); err != nil || !got.Same(want) {
		n.t.Fatalf("noted %+v, %v; want %+v", got, err, want)
	}
}

// releasedNote and the two methods after it do what 0.4.0 does.
type releasedNote struct {
	End       json.RawMessage `json:"end"`
	Signature []byte          `json:"signature"`
}

const releasedPreamble = "quorate end of the log v1\nc\n"

func (n notes) writeAsReleased(end cluster.LogEnd) {
	text, _ := format.Marshal(end)
	signature, _ := sealerOf(n.st).Sign(append([]byte(releasedPreamble), text...))
	object, _ := json.Marshal(releasedNote{text, signature})
	if err := n.raw.Put(n.t.Context(), "ledger/log-end.json", object); err != nil {
		n.t.Fatal(err)
	}
}

func (n notes) readAsReleased() (end cluster.LogEnd) {
	var noted releasedNote
	object, err := n.raw.Read(n.t.Context(), "ledger/log-end.json")
	if err := errors.Join(err, json.Unmarshal(object, &noted), format.Unmarshal(noted.End, &end),
		sealerOf(n.st).Verify(append([]byte(releasedPreamble), noted.End...), noted.Signature)); err != nil {
		n.t.Fatal(err)
	}
	return end
}

// Every note counts at once, and no key gets many versions. 0.4.0 sees an end of the last ten minutes.
func TestLogEndVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNotes(t)
		for i := uint64(1); i <= 360; i++ {
			n.note(endAt(i))
			if old := n.readAsReleased().Index; old > i || old+60 <= i {
				t.Fatalf("0.4.0 reads %d at %d", old, i)
			}
			time.Sleep(10 * time.Second)
		}
		if n.versions[logEndKey] != 6 || len(n.versions) < 3 {
			t.Errorf("versions in an hour: %v", n.versions)
		}
	})
}

func TestLogEndOutlivesNoMainNote(t *testing.T) {
	n := newNotes(t)
	n.note(endAt(10))
	n.note(endAt(50))
	n.writeAsReleased(endAt(10)) // the update must not make the log look rolled back
	n.want(endAt(10))
	n.note(endAt(11))
	n.note(endAt(12))

	for _, end := range []cluster.LogEnd{endAt(5), {Epoch: 1, Chain: 2, Number: 1, Index: 20, SHA256: "x"}} {
		if n.note(end); !n.readAsReleased().Same(end) {
			t.Errorf("0.4.0 reads %+v, want %+v", n.readAsReleased(), end)
		}
	}
}

func TestLogEndUpdateIsAuthentic(t *testing.T) {
	n := newNotes(t)
	n.note(endAt(10))
	n.note(endAt(20))
	main, _ := n.raw.Read(t.Context(), logEndKey)
	key := updateOf("c", main).key

	n.raw.before = failOn("read", key)
	if _, err := NotedLog(t.Context(), n.st, "c"); err == nil {
		t.Error("an unread update counts as none")
	}
	n.raw.before = nil

	forged, _ := format.Marshal(endAt(99))
	signature, _ := seal.New(keysIn(t)).Sign(updateOf("c", main).message(forged))
	object, _ := json.Marshal(logEnd{End: forged, Signature: signature})
	if err := n.raw.Put(t.Context(), key, object); err != nil {
		t.Fatal(err)
	}
	n.want(endAt(10))

	n.st = Sealed(n.raw, seal.New(keysIn(t))) // a new key renews the main note
	n.note(endAt(30))
}
