package backup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// TestCheckPages changes each byte of the page headers and first elements. Whatever passes the
// check must pass bbolt's own, which would end the process on much of the rest.
func TestCheckPages(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	err := inDB(name, &bbolt.Options{PageSize: 1024, NoFreelistSync: true, NoSync: true}, func(db *bbolt.DB) error {
		return db.Update(func(tx *bbolt.Tx) error {
			small, _ := tx.CreateBucket([]byte("inline"))
			large, _ := tx.CreateBucket([]byte("large"))
			err := errors.Join(small.Put([]byte("k"), []byte("v")), large.Put([]byte("overflow"), make([]byte, 3000)))
			for i := range 30 {
				err = errors.Join(err, large.Put(fmt.Appendf(nil, "key%02d", i), make([]byte, 50)))
			}
			return err
		})
	})
	good, readErr := os.ReadFile(name)
	_, meta, size, metaErr := announced(bytes.NewReader(good))
	if err := errors.Join(err, readErr, metaErr); err != nil {
		t.Fatal(err)
	}
	if err := checkPages(t.Context(), bytes.NewReader(good), meta); err != nil {
		t.Fatalf("a sound database: %v", err)
	}
	refused := 0
	for at := 2 * 1024; at < int(size); at++ {
		if at%1024 >= pageHeader+2*elementSize {
			continue
		}
		bad := bytes.Clone(good)
		bad[at] ^= 0x41
		if err := checkPages(t.Context(), bytes.NewReader(bad), meta); errors.Is(err, ErrDamaged) {
			refused++
			continue
		}
		err := errors.Join(os.WriteFile(name, bad, 0o600), inDB(name, &bbolt.Options{ReadOnly: true}, func(db *bbolt.DB) error {
			return db.View(func(tx *bbolt.Tx) (err error) {
				for problem := range tx.Check() {
					err = errors.Join(err, problem)
				}
				return err
			})
		}))
		if err != nil {
			t.Errorf("byte %d passes, but: %v", at, err)
		}
	}
	if refused == 0 {
		t.Error("no change was refused")
	}
}
