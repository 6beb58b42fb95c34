package store

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

// stuckLog never answers a read or a delete of the log.
type stuckLog struct {
	Backend
	ended <-chan struct{}
}

func (stuckLog) Write(context.Context, string, []byte, bool) error { return nil }

func (s stuckLog) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("")), s.Delete(ctx, key)
}

func (s stuckLog) ReadRange(ctx context.Context, key string, _, _ int64) ([]byte, error) {
	return nil, s.Delete(ctx, key)
}

func (s stuckLog) Delete(_ context.Context, key string) error {
	if strings.Contains(key, "/log/") {
		<-s.ended
	}
	return nil
}

func TestBulkRequestsLeaveSlotsForWritesAndTheLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s, err := OpenOn("mem://stuck", "c", func(func(string)) Backend { return stuckLog{ended: ctx.Done()} })
		if err != nil {
			t.Fatal(err)
		}
		for range maxRunning {
			go s.Delete(ctx, "log/1.seg")
			go s.Read(ctx, "log/1.seg")
			go s.ReadRange(ctx, "log/packs/1.pack", 0, 1)
		}
		synctest.Wait()
		_, err = s.Read(ctx, "ledger/record")
		if err := errors.Join(err, s.Create(ctx, "log/2.seg", nil), s.Delete(ctx, "ledger/probe")); err != nil {
			t.Error(err)
		}
	})
}
