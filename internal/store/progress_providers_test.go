package store_test

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/store"
)

// TestProvidersReportProgress: each real client reports a large body as it is sent, and no small one.
func TestProvidersReportProgress(t *testing.T) {
	const large = 1 << 20
	for name, url := range providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		answer{403, "AccessDenied", ""}.ServeHTTP(w, r)
	})) {
		s := fresh(t, url)
		for _, size := range []int{1000, large} {
			var moved atomic.Int64
			if err := s.Create(store.CountProgress(t.Context(), func(n int) { moved.Add(int64(n)) }), "key", make([]byte, size)); err == nil {
				t.Errorf("%s: the refusal was lost", name)
			}
			if n := moved.Load(); size < large && n > 0 || size == large && n < large*3/4 {
				t.Errorf("%s reports %d of %d bytes", name, n, size)
			}
		}
	}
}
