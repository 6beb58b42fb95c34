package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
)

// A copy is a store that backups are restored from, with the same keys, and
// copying needs none.
func TestCopy(t *testing.T) {
	raw, to, keys := newStore(t), newStore(t), keysIn(t)
	st := Sealed(raw, seal.New(keys))
	first := mustTake(t, st, newFakeSource(7, 4096), metaAt(1, testNow))
	second := mustTake(t, st, newFakeSource(9, 4096), metaAt(2, testNow))
	for _, key := range []string{"log/0000000002/000001/0000000001.seg", "log/0000000002/000001/0000000002.seg", "ledger/0000000001/charter.json"} {
		if err := raw.Put(t.Context(), key, []byte(key)); err != nil {
			t.Fatal(err)
		}
	}
	orphan := strings.Replace(first.Object, "-7-", "-6-", 1)
	if err := raw.Put(t.Context(), orphan, []byte("being uploaded")); err != nil {
		t.Fatal(err)
	}
	var order []string
	to.before = func(op, key string) error {
		if op == "upload" || op == "create" {
			order = append(order, key)
		}
		return nil
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 8 {
		t.Errorf("copied %d, %v", n, err)
	}
	want := []string{first.Object, first.Key, second.Object, second.Key,
		"log/0000000002/000001/0000000001.seg", "log/0000000002/000001/0000000002.seg", reachOf(first).key(), reachOf(second).key()}
	if !slices.Equal(order, want) {
		t.Errorf("copied\n%s, want\n%s", strings.Join(order, "\n"), strings.Join(want, "\n"))
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 0 {
		t.Errorf("again it copied %d, %v", n, err)
	}
	if b, _, err := best(t, Sealed(to, seal.New(keys))); err != nil || b != second {
		t.Errorf("best of the copy is %+v, %v", b, err)
	}
}

// Log that the copy has let go, and the first store has not yet, is not copied again.
func TestCopyPrunedLog(t *testing.T) {
	raw, to := newStore(t), newStore(t)
	segment := func(chain, n int) string { return fmt.Sprintf("log/0000000001/%06d/%010d.seg", chain, n) }
	put := func(key string) {
		if err := raw.Put(t.Context(), key, []byte(key)); err != nil {
			t.Fatal(err)
		}
	}
	for n := 1; n <= 4; n++ {
		put(segment(1, n))
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 4 {
		t.Fatalf("copied %d, %v", n, err)
	}
	for n := 1; n <= 2; n++ {
		if err := to.Delete(t.Context(), segment(1, n)); err != nil {
			t.Fatal(err)
		}
	}
	put(segment(1, 5))
	put(segment(2, 1))
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 2 {
		t.Errorf("copied %d, %v; want the two new ones", n, err)
	}
}

// A copy that is behind says so: its notes come last.
func TestCopyThatIsBehind(t *testing.T) {
	raw, to, keys := newStore(t), newStore(t), keysIn(t)
	st := Sealed(raw, seal.New(keys))
	first := mustTake(t, st, newFakeSource(7, 4096), metaAt(1, testNow))
	if _, err := Copy(t.Context(), raw, to, nil); err != nil {
		t.Fatal(err)
	}
	second := mustTake(t, st, newFakeSource(9, 4096), metaAt(1, testNow))
	for _, fault := range []struct{ op, key string }{{"upload", second.Object}, {"create", second.Key}, {"list", prefix}} {
		to.before = failOn(fault.op, fault.key)
		if _, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, errBroken) {
			t.Errorf("%s %s fails: %v", fault.op, fault.key, err)
		}
		to.before = nil
		all, problems, err := List(t.Context(), to)
		if err != nil || len(problems) > 0 || len(all) != 1 || all[0] != first {
			t.Errorf("after %s %s: %v, %v, %v", fault.op, fault.key, all, problems, err)
		}
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n == 0 {
		t.Errorf("copied %d, %v", n, err)
	}
	if b, _, err := best(t, Sealed(to, seal.New(keys))); err != nil || b != second {
		t.Errorf("best of the copy is %+v, %v", b, err)
	}
}

// Damage does not spread, nor does it stop the rest.
func TestCopyOfDamage(t *testing.T) {
	raw, to := newStore(t), newStore(t)
	bad := mustTake(t, raw, newFakeSource(7, 4096), metaAt(1, testNow))
	good := mustTake(t, raw, newFakeSource(9, 4096), metaAt(1, testNow))
	raw.spoil(t, bad.Object, 5)
	if n, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, ErrDamaged) || n != 2 {
		t.Errorf("copied %d, %v", n, err)
	}
	if all, _, err := List(t.Context(), to); err != nil || !slices.Equal(all, []cluster.Backup{good}) {
		t.Errorf("the copy holds %v, %v", all, err)
	}
	raw.spoil(t, bad.Object, 5)
	raw.spoil(t, bad.Key, 60) // now the manifest, which nobody has signed
	if n, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, ErrDamaged) || n != 0 {
		t.Errorf("copied %d, %v", n, err)
	}
	raw.spoil(t, bad.Key, 60)
	raw.spoil(t, bad.Object, 5)
	for _, number := range []string{"1", "2"} {
		if err := raw.Put(t.Context(), "log/0000000001/000001/000000000"+number+".seg", []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	to.before = failOn("create", "log/0000000001/000001/0000000001.seg")
	if n, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, errBroken) || n != 0 {
		t.Errorf("copied %d, %v", n, err) // the second segment waits for the first
	}
	to.before = nil
	raw.spoil(t, bad.Object, 5)
	if err := to.Put(t.Context(), good.Object, []byte("cut")); err != nil { // of another size: made good
		t.Fatal(err)
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 5 {
		t.Errorf("copied %d, %v", n, err)
	}
	if err := Verify(t.Context(), to, good); err != nil {
		t.Error(err)
	}
	const segment = "log/0000000001/000001/0000000001.seg"
	if err := raw.Put(t.Context(), segment, []byte("another, which is longer")); err != nil { // swapped after it was copied
		t.Fatal(err)
	}
	if err := raw.Put(t.Context(), "log/0000000001/000001/0000000003.seg", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if n, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, ErrDamaged) || n != 1 {
		t.Errorf("copied %d, %v: want the third, for the copy has the first", n, err)
	}
	if data, err := to.Read(t.Context(), segment); err != nil || string(data) != "x" {
		t.Errorf("the copy's segment is %q, %v: another one was put in its place", data, err)
	}
	if err := raw.Put(t.Context(), segment, nil); err != nil { // damaged after it was copied
		t.Fatal(err)
	}
	if n, err := Copy(t.Context(), raw, to, nil); err != nil || n != 0 {
		t.Errorf("copied %d, %v", n, err)
	}
	if data, err := to.Read(t.Context(), segment); err != nil || string(data) != "x" {
		t.Errorf("the copy's good segment is %q now, %v", data, err)
	}
}

// What must be there is told of in the copy, though something older is damaged; not while
// anything that may yet come has failed.
func TestCopyOfNotes(t *testing.T) {
	raw, to, keys := newStore(t), newStore(t), keysIn(t)
	st := Sealed(raw, seal.New(keys))
	bad := mustTake(t, st, newFakeSource(7, 4096), metaAt(1, testNow))
	good := mustTake(t, st, newFakeSource(9, 4096), metaAt(1, testNow))
	raw.spoil(t, bad.Object, 5)
	noted := func(b cluster.Backup) bool { return slices.Contains(to.keys(t), reachOf(b).key()) }
	to.before = failOn("upload", good.Object)
	if _, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, errBroken) || noted(good) {
		t.Errorf("%v, and the note of what is not there yet is: %t", err, noted(good))
	}
	to.before = nil
	if _, err := Copy(t.Context(), raw, to, nil); !errors.Is(err, ErrDamaged) || !noted(good) {
		t.Errorf("%v, and a note of the newest: %t", err, noted(good))
	}
}

// What is cut off in one of the stores is what it was in the other.
func TestCopyOfWhatIsCut(t *testing.T) {
	raw, to, keys := newStore(t), newStore(t), keysIn(t)
	b := mustTake(t, Sealed(raw, seal.New(keys)), newFakeSource(7, 4096), metaAt(1, testNow))
	if _, err := Copy(t.Context(), raw, to, nil); err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		in   *faulty
		key  string
		want string // of another Copy
	}{{to, b.Key, "1 <nil>"}, {to, reachOf(b).key(), "1 <nil>"}, {raw, reachOf(b).key(), "0 <nil>"}} {
		whole, err := to.Read(t.Context(), row.key)
		if err == nil {
			err = row.in.Put(t.Context(), row.key, whole[:5])
		}
		if err != nil {
			t.Fatal(err)
		}
		n, err := Copy(t.Context(), raw, to, nil)
		if got := fmt.Sprint(n, err); got != row.want {
			t.Errorf("%s is cut: copied %s, want %s", row.key, got, row.want)
		}
		if now, err := to.Read(t.Context(), row.key); err != nil || string(now) != string(whole) {
			t.Errorf("the copy's %s is %q, %v", row.key, now, err)
		}
	}
}

// What is damaged is not read whole again each time: only once it is due.
func TestCopyOfDamageWaits(t *testing.T) {
	raw, to := newStore(t), newStore(t)
	bad := mustTake(t, raw, newFakeSource(7, 4096), metaAt(1, testNow))
	raw.spoil(t, bad.Object, 5)
	opened, late := 0, Late{}
	raw.before = func(op, key string) error {
		if op == "open" && key == bad.Object {
			opened++
		}
		return nil
	}
	for range 3 {
		if _, err := Copy(t.Context(), raw, to, late); !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
	}
	if opened != 1 {
		t.Errorf("at once again it is read %d times", opened)
	}
	raw.spoil(t, bad.Object, 5) // it is as it was
	for key, s := range late {
		s.until = time.Now()
		late[key] = s
	}
	if n, err := Copy(t.Context(), raw, to, late); err != nil || n != 2 || len(late) > 0 {
		t.Errorf("when it is due: copied %d, %v, %v", n, err, late)
	}
}
