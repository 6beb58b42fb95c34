package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"golang.org/x/sys/unix"
)

// holes is a database of which most has been deleted; it returns what is left.
func holes(t *testing.T, dir string) map[string]string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(datadir.ToBackendFileName(dir)), 0o700); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(datadir.ToBackendFileName(dir), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	left := map[string]string{}
	err = db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte("key"))
		for i := range 2000 {
			err = errors.Join(err, b.Put(fmt.Appendf(nil, "%04d", i), bytes.Repeat([]byte{byte(i)}, 4<<10)))
		}
		return err
	})
	if err == nil {
		err = db.Update(func(tx *bolt.Tx) (err error) {
			b := tx.Bucket([]byte("key"))
			for i := range 2000 {
				if k := fmt.Appendf(nil, "%04d", i); i%10 == 0 {
					left[string(k)] = string(b.Get(k))
				} else {
					err = errors.Join(err, b.Delete(k))
				}
			}
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return left
}

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	got := map[string]string{}
	err := inDatabase(datadir.ToBackendFileName(dir), func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(k, v []byte) error { got[string(k)] = string(v); return nil })
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func same(a, b map[string]string) bool {
	for k, v := range a {
		if b[k] != v {
			return false
		}
	}
	return len(a) == len(b)
}

func nobody(int64, int64) {}

// TestDefragmentData: the file shrinks, and holds what it held; a copy that a
// crash has left is no obstacle, and none stays.
func TestDefragmentData(t *testing.T) {
	dir := t.TempDir()
	want := holes(t, dir)
	left := filepath.Join(filepath.Dir(datadir.ToBackendFileName(dir)), defragTmp)
	if err := os.WriteFile(left, []byte("half of it"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := DefragmentData(dir, 0, nobody)
	if err != nil {
		t.Fatal(err)
	}
	d.LetGo(t.Context())
	if d.After*4 > d.Before {
		t.Errorf("%d bytes of %d", d.After, d.Before)
	}
	if !same(contents(t, dir), want) {
		t.Error("it does not hold what it held")
	}
	if _, err := os.Stat(left); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the copy is there: %v", err)
	}
}

// TestDefragmentDataWhole: every bucket comes over, an empty one too, and one that takes
// several transactions; what etcd opens then is in order.
// TestSweepCopies: only copies go.
func TestSweepCopies(t *testing.T) {
	dir := t.TempDir()
	snap := filepath.Join(dir, "member", "snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"db", "db.defragmented", "db.tmp.123", "0000000000000002-0000000000000005.snap", "0000000000000009.snap.db"} {
		if err := os.WriteFile(filepath.Join(snap, n), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(SweepCopies(dir), SweepCopies(dir), SweepCopies(t.TempDir())); err != nil {
		t.Error(err)
	}
	left, err := filepath.Glob(filepath.Join(snap, "*"))
	if err != nil || len(left) != 3 || slices.ContainsFunc(left, func(f string) bool { return strings.Contains(f, "db.") && !strings.HasSuffix(f, ".snap.db") }) {
		t.Errorf("left are %q, %v", left, err)
	}
}

func TestDefragmentDataWhole(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Dir(datadir.ToBackendFileName(dir)), 0o700); err != nil {
		t.Fatal(err)
	}
	want := map[string]int{"alarm": 0, "key": 3*defragTx/1000 + 1, "meta": 2}
	db, err := bolt.Open(datadir.ToBackendFileName(dir), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) (err error) {
		for name, n := range want {
			b, created := tx.CreateBucket([]byte(name))
			err = errors.Join(err, created)
			for i := range n {
				err = errors.Join(err, b.Put(fmt.Appendf(nil, "%08d", i), bytes.Repeat([]byte{byte(i)}, 1000)))
			}
		}
		return err
	})
	if err = errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	d, err := DefragmentData(dir, 0, nobody)
	if err != nil {
		t.Fatal(err)
	}
	d.LetGo(t.Context())
	if db, err = bolt.Open(datadir.ToBackendFileName(dir), 0o600, &bolt.Options{NoFreelistSync: true}); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) (err error) {
		for wrong := range tx.Check() {
			err = errors.Join(err, wrong)
		}
		for name, n := range want {
			i := 0
			err = errors.Join(err, tx.Bucket([]byte(name)).ForEach(func(k, v []byte) error {
				if string(k) != fmt.Sprintf("%08d", i) || !bytes.Equal(v, bytes.Repeat([]byte{byte(i)}, 1000)) {
					return fmt.Errorf("%s: %s is out of place, or has another value", name, k)
				}
				i++
				return nil
			}))
			if i != n {
				err = errors.Join(err, fmt.Errorf("%s has %d keys, want %d", name, i, n))
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestDefragmentDataRefuses: a damaged database, one that is in use, and a disk
// without room stay as they are.
func TestDefragmentDataRefuses(t *testing.T) {
	dir := t.TempDir()
	holes(t, dir)
	whole, err := os.ReadFile(datadir.ToBackendFileName(dir))
	if err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(datadir.ToBackendFileName(dir), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DefragmentData(dir, 0, nobody); err == nil {
		t.Error("it was defragmented in use")
	}
	db.Close()
	damaged := bytes.Clone(whole)
	for i := len(damaged) / 4; i < len(damaged); i++ {
		damaged[i] = 0xff
	}
	if err := os.WriteFile(datadir.ToBackendFileName(dir), damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := DefragmentData(dir, 0, nobody); err == nil {
		t.Error("a damaged one was defragmented")
	}
	if now, _ := os.ReadFile(datadir.ToBackendFileName(dir)); !bytes.Equal(now, damaged) {
		t.Error("it was changed")
	}
	if err := os.WriteFile(datadir.ToBackendFileName(dir), whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(datadir.ToBackendFileName(dir), 1<<43); err != nil { // a file with a hole, larger than what the disk has free
		t.Fatal(err)
	}
	if _, err := DefragmentData(dir, 0, nobody); err == nil || !strings.Contains(err.Error(), "bytes free, and the copy may need") {
		t.Errorf("there is room for everything: %v", err)
	}
	if left, err := os.Stat(filepath.Join(filepath.Dir(datadir.ToBackendFileName(dir)), defragTmp)); err == nil {
		t.Errorf("a copy of %d bytes is left", left.Size())
	}
}

// TestDefragmentDataNested: what etcd has not written is not left out either.
func TestDefragmentDataNested(t *testing.T) {
	dir := t.TempDir()
	holes(t, dir)
	db, err := bolt.Open(datadir.ToBackendFileName(dir), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		_, err := tx.Bucket([]byte("key")).CreateBucket([]byte("inner"))
		return err
	})
	if err = errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := DefragmentData(dir, 0, nobody); err == nil || !strings.Contains(err.Error(), "contains a nested bucket") {
		t.Errorf("a bucket in a bucket: %v", err)
	}
}

// TestLetGo: a file without a name gives its room back; one that has a name yet, or
// that somebody reads, keeps every byte, and so does any once the agent ends.
func TestLetGo(t *testing.T) {
	const size = letGoPart + letGoPart/2
	ended, end := context.WithCancel(t.Context())
	end()
	for name, c := range map[string]struct {
		before func(path string) error
		left   int64
	}{
		"nobody has it": {os.Remove, 0},
		"no time":       {os.Remove, size},
		"another name": {func(path string) error {
			return errors.Join(os.Link(path, path+"2"), os.Remove(path))
		}, size},
		"its name": {func(string) error { return nil }, size},
		"a reader": {func(path string) error {
			reader, err := os.Open(path)
			if err == nil {
				t.Cleanup(func() { reader.Close() })
				err = unix.Flock(int(reader.Fd()), unix.LOCK_SH)
			}
			return errors.Join(err, os.Remove(path))
		}, size},
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "db"))
		if err == nil {
			defer f.Close()
			err = errors.Join(f.Truncate(size), c.before(f.Name()))
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx := t.Context()
		if name == "no time" {
			ctx = ended
		}
		letGo(ctx, f)
		if info, err := f.Stat(); err != nil || info.Size() != c.left {
			t.Errorf("%s: %d bytes are left, want %d: %v", name, info.Size(), c.left, err)
		}
	}
}
