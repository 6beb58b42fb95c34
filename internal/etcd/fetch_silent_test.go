package etcd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestSilentServerDoesNotHoldUpAStart(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer server.Close()
	o := &Offers{spec: server.URL + "/etcd#sha256=" + strings.Repeat("0", 64), dataDir: t.TempDir()}
	o.fetchBriefly(t.Context(), time.Millisecond)
	if err := o.whyUnfetched(); err == nil || !strings.Contains(err.Error(), "no answer within") || !o.again.IsZero() {
		t.Errorf("got %v, and the next attempt at %v; want it at once", err, o.again)
	}
}
