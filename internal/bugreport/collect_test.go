package bugreport

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// An agent that is reached at two addresses is collected once, and no name leads out of the archive's directory.
func TestForwardedPort(t *testing.T) {
	var own *httptest.Server
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/report":
			_ = json.NewEncoder(w).Encode(cluster.Report{Name: "../a\x1b", Agent: own.URL, Version: "0.1.0"})
		case "/v1/status":
			_ = json.NewEncoder(w).Encode(control.Status{Nodes: []control.Node{{Name: "a", Agent: own.URL}}})
		default:
			http.Error(w, `{"message":"permission denied: a viewer"}`, http.StatusForbidden)
		}
	})
	own = httptest.NewServer(serve)
	defer own.Close()
	forwarded := httptest.NewServer(serve)
	defer forwarded.Close()
	c := Collector{Timeout: time.Minute, Collected: func(string) {},
		Dial: func(_ context.Context, base string) *control.Client { return control.NewClient(base, own.Client()) }}
	r := New(c.Collect(t.Context(), []string{forwarded.URL}), func(control.Status) string { return "text" })
	if fmt.Sprint(r.Nodes) != "[%2Fa%1B]" || r.files["nodes/%2Fa%1B/status.txt"] != "text" {
		t.Errorf("nodes %q, files %q", r.Nodes, r.files)
	}
	if gaps := fmt.Sprint(r.Gaps); !strings.Contains(gaps, "agent.log, etcd.log, journal.json, settings.json: the certificate lacks the role operator") {
		t.Errorf("gaps: %s", gaps)
	}
}

func TestHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := make(chan struct{})
		defer close(back)
		s := Source{Settings: func() Settings { return Settings{} }, EtcdLog: func(context.Context) ([]byte, error) { <-back; return nil, nil }}
		if d := s.Part(t.Context(), etcdLogPart); !strings.Contains(d.Missing, "hangs") {
			t.Errorf("got %+v", d)
		}
	})
}
