package smallfile

import (
	"errors"
	"io/fs"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func withPatience(t *testing.T, test func(t *testing.T, path string)) {
	SetPatience(time.Second)
	defer SetPatience(0)
	synctest.Test(t, func(t *testing.T) { test(t, t.TempDir()) })
}

func good(string) ([]byte, error) { return []byte("key"), nil }

func TestHungMount(t *testing.T) {
	withPatience(t, func(t *testing.T, path string) {
		var threads atomic.Int32
		hung := func(string) ([]byte, error) {
			threads.Add(1)
			<-t.Context().Done()
			return nil, fs.ErrClosed
		}
		_, _ = readSecret(path, good)
		for range 24 * 60 {
			time.Sleep(time.Minute)
			if _, err := readSecret(path, hung); !errors.Is(err, ErrHung) {
				t.Fatal(err)
			}
		}
		if n := threads.Load(); n > 20 {
			t.Errorf("a day leaves %d reads stuck", n)
		}
		time.Sleep(25 * time.Hour)
		if data, err := readSecret(path, good); string(data) != "key" {
			t.Errorf("after the mount is replaced: %v", err)
		}
		if _, err := readSecret(path, Read); !errors.Is(err, ErrNot) {
			t.Errorf("the earlier content hides an error: %v", err)
		}
	})
}

func TestSlowMountIsNotHung(t *testing.T) {
	withPatience(t, func(t *testing.T, path string) {
		slow := func(path string) ([]byte, error) {
			time.Sleep(4 * time.Second)
			return good(path)
		}
		for i := range 10 {
			if data, err := readSecret(path, slow); i > 0 && string(data) != "key" {
				t.Errorf("read %d: %v", i, err)
			}
			time.Sleep(5 * time.Second)
		}
	})
}
