package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// heldSource has a read transaction, which lasts as long as its stream's context.
type heldSource struct {
	bigSource
	transaction context.Context
}

func newHeldSource(size int64) *heldSource {
	s := &heldSource{bigSource: bigSource{newFakeSource(1, 4096)}}
	s.state.DBSize = size
	return s
}

func (s *heldSource) Snapshot(ctx context.Context) (io.ReadCloser, error) {
	s.transaction = ctx
	return s.bigSource.Snapshot(ctx)
}

func TestStoreIsAskedAfterTheTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st, src, dir := newStore(t), newHeldSource(12<<20), t.TempDir()
		st.before = func(op, _ string) error {
			if synctest.Wait(); src.transaction.Err() == nil {
				t.Errorf("%s during etcd's transaction", op)
			}
			if files, _ := os.ReadDir(dir); len(files) > 0 {
				t.Errorf("a crash would leave %v", files)
			}
			return nil
		}
		b, err := Live{Dir: dir, Streams: func(why error) { t.Error(why) }}.Take(t.Context(), src, st, metaAt(1, testNow))
		if err = errors.Join(err, Verify(t.Context(), st, b)); err != nil {
			t.Error(err)
		}
	})
}

func TestStreamingEndsWhenEtcdStalls(t *testing.T) {
	for name, tt := range map[string]struct {
		probe func(context.Context) error
		want  error
	}{
		"prompt":  {func(context.Context) error { return nil }, nil},
		"slow":    {func(context.Context) error { time.Sleep(stallLimit / 2); return nil }, nil},
		"refuses": {func(context.Context) error { return errBroken }, nil},
		"stalls":  {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, errStalled},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				st, src := newStore(t), newHeldSource(8<<20)
				st.before = func(op, _ string) error {
					if op == "upload" {
						time.Sleep(stallLimit + time.Second)
						if ended := src.transaction.Err() != nil; ended != (tt.want != nil) {
							t.Errorf("the transaction has ended: %t", ended)
						}
					}
					return nil
				}
				var why error
				l := Live{Dir: filepath.Join(t.TempDir(), "missing"), Probe: tt.probe, Streams: func(err error) { why = err }}
				b, err := l.Take(t.Context(), src, st, metaAt(1, testNow))
				if synctest.Wait(); err == nil {
					err = Verify(t.Context(), st, b)
				} else if keys := st.keys(t); len(keys) > 0 {
					t.Errorf("left %v", keys)
				}
				if !errors.Is(err, tt.want) || !errors.Is(why, os.ErrNotExist) {
					t.Errorf("error %v; streamed because of %v", err, why)
				}
			})
		})
	}
}

func TestSpoolNoticesDamage(t *testing.T) {
	for name, damage := range map[string]func(*os.File) error{
		"changed":   func(f *os.File) error { _, err := f.WriteAt([]byte{1}, 7); return err },
		"truncated": func(f *os.File) error { return f.Truncate(7) },
	} {
		s, err := newSpool(t.TempDir(), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer s.file.Close()
		all, full, err := s.fill(bytes.NewReader(make([]byte, 100)))
		if err = errors.Join(full, err, damage(s.file)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(all); !errors.Is(err, errSpoolChanged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
