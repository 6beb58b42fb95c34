package faultys3

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

func TestModes(t *testing.T) {
	type outcome struct {
		status               int // 0: no answer
		during, afterTheMode bool
	}
	for mode, want := range map[Mode]outcome{
		Works:        {http.StatusOK, true, true},
		Fails:        {http.StatusServiceUnavailable, false, false},
		Hangs:        {0, false, false},
		Stalls:       {http.StatusOK, false, true},
		LosesReplies: {http.StatusServiceUnavailable, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b Bucket
			var got outcome
			b.Set("10.0.0.1", mode)
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				defer func() { _ = recover() }() // an aborted request
				got.status = create(ctx, &b, "10.0.0.1", "key")
			}()
			synctest.Wait()
			_, got.during = b.Get("key")
			if first, second := create(ctx, &b, "10.0.0.2", "other"), create(ctx, &b, "10.0.0.2", "other"); first != http.StatusOK || second != http.StatusPreconditionFailed {
				t.Errorf("%q: another client's creates got %d and %d", mode, first, second)
			}
			b.Set("10.0.0.1", Works)
			cancel()
			synctest.Wait()
			if _, got.afterTheMode = b.Get("key"); got != want {
				t.Errorf("%q: got %+v, want %+v", mode, got, want)
			}
		})
	}
}

func create(ctx context.Context, b *Bucket, client, key string) int {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPut, "/bucket/"+key, nil)
	r.RemoteAddr = client + ":1"
	r.Header.Set("If-None-Match", "*")
	b.ServeHTTP(w, r)
	return w.Code
}
