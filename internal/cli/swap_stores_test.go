package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// TestSwapStoresAwaitsRestart: b is silent while it restarts, and is awaited. c was silent before, and is not.
func TestSwapStoresAwaitsRestart(t *testing.T) {
	t.Parallel()
	const silentPolls = 2
	var takeovers, polls atomic.Uint64
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			_ = json.NewEncoder(w).Encode(control.SwapAnswer{Store: "s3://second", Takeovers: takeovers.Add(1)})
			return
		}
		s := control.Status{Leader: "a", Stores: &status.Stores{Takeovers: takeovers.Load()},
			Nodes: []control.Node{{Name: "a", Agent: "http://a"}, {Name: "b", Agent: "http://b"}, {Name: "c"}}}
		if r.URL.Path == "/v1/status" && s.Stores.Takeovers > 0 && polls.Add(1) <= silentPolls {
			s.Nodes[1].Agent = ""
		}
		_ = json.NewEncoder(w).Encode(s)
	}))
	defer agent.Close()
	out, _, err := quorate("swap-stores", "--yes", "--agent", agent.URL)
	must(t, err)
	if polls.Load() != silentPolls+1 || strings.Contains(out, "agent of b") || !strings.Contains(out, "s3://second is the cluster's store") {
		t.Errorf("after %d status requests, want %d:\n%s", polls.Load(), silentPolls+1, out)
	}
}
