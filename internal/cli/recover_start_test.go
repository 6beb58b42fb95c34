package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// agentOfMovedDisk is an agent that waits for the store, and notes an order to start.
func agentOfMovedDisk(t *testing.T) (addr string, ordered *atomic.Bool) {
	const url = "http://a:2380"
	c := cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "n", Founders: []cluster.Founder{{Name: "a", PeerURL: url}}}
	o := plan.Observation{Settings: plan.Settings{Cluster: "test", HasStore: true}, Self: plan.Self{Name: "a", PeerURL: url},
		Disk: cluster.Disk{State: cluster.DiskData, MemberID: 1, Term: 2, Index: 9, Copied: true, Stamp: &cluster.Stamp{Cluster: "test", Epoch: 1, Charter: c, Name: "a"}}}
	ordered = new(atomic.Bool)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/explain", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(control.Explanation{Observation: o})
	})
	mux.HandleFunc("POST /v1/recover", func(w http.ResponseWriter, r *http.Request) {
		var q control.RecoverRequest
		ordered.Store(json.NewDecoder(r.Body).Decode(&q) == nil && q.StartCopies)
		_ = json.NewEncoder(w).Encode(cluster.Verdict{Epoch: 1})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), ordered
}

func TestRecoverStartsMovedDisks(t *testing.T) {
	addr, ordered := agentOfMovedDisk(t)
	var out strings.Builder
	run := func(lost string) error {
		cmd := recoverCmd{Target: targetAt(t, addr), Lost: []string{lost}, Yes: true}
		return cmd.Run(t.Context(), streams{&out, &out})
	}
	if err := run("b"); err == nil || !strings.Contains(err.Error(), "`quorate recover --lost a`") || ordered.Load() {
		t.Errorf("with a wrong name: %v", err)
	}
	if err := run("a"); err != nil || !ordered.Load() || !strings.Contains(out.String(), "TWO CLUSTERS") {
		t.Errorf("%v, ordered: %t\n%s", err, ordered.Load(), &out)
	}
}

func TestConfirmedOrderOutlivesItsReader(t *testing.T) {
	addr, ordered := agentOfMovedDisk(t)
	reader, writer, err := os.Pipe()
	must(t, err)
	defer writer.Close()
	must(t, reader.Close())
	run := func(yes string) error {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "recover", "--agent", addr, "--lost", "a", yes)
		cmd.Stdout, cmd.Stderr, cmd.Env = writer, writer, []string{"QUORATE_CONFIG="}
		return cmd.Run()
	}
	if err := run("--yes=false"); err == nil || !strings.Contains(err.Error(), "broken pipe") || ordered.Load() {
		t.Errorf("unconfirmed: %v, ordered: %t", err, ordered.Load())
	}
	if err := run("--yes"); err != nil || !ordered.Load() {
		t.Errorf("confirmed: %v, ordered: %t", err, ordered.Load())
	}
}
