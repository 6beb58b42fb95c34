package store

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
)

// stuckLog never answers a read or a delete of the log.
type stuckLog struct {
	Objects
	ended <-chan struct{}
}

func (stuckLog) Write(context.Context, string, []byte, bool) error { return nil }

func (s stuckLog) Read(ctx context.Context, key string) ([]byte, error) {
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
		s, err := OpenOn(stuckLog{ended: ctx.Done()}, "mem://stuck", "c")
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
