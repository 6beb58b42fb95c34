package app

import (
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/pki"
)

func wiringOf(t *testing.T, flags ...string) *Wiring {
	var c config.Config
	parser, err := kong.New(&c, config.Lenient())
	must(t, err)
	_, err = parser.Parse(append([]string{"--name=a", "--peers=a=127.0.0.11", "--data-dir=" + t.TempDir()}, flags...))
	must(t, err)
	return &Wiring{Config: c.Filled(t.Context())}
}

// TestOpenConnectionsAfterACAChange: only a client with a renewed certificate still gives orders, and none of them fails.
func TestOpenConnectionsAfterACAChange(t *testing.T) {
	oldCA, newCA := filepath.Join(t.TempDir(), "ca"), filepath.Join(t.TempDir(), "ca")
	must(t, pki.Init(oldCA))
	must(t, pki.Init(newCA))
	w := wiringOf(t, "--tls-dir="+oldCA)
	must(t, w.issueCerts())
	w.Config.AgentPort, w.Config.ListenHost = 0, "127.0.0.11"
	ln, err := w.listen()
	must(t, err)
	var orders atomic.Int32
	server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: control.WhileTrusted(ln, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		orders.Add(1)
		_, _ = io.Copy(w, r.Body)
	}))}
	go server.Serve(ln)
	defer server.Close()

	url, dirs, clients := "https://"+ln.Addr().String(), map[string]string{}, map[string]*http.Client{}
	order := func(name string) error {
		return control.NewClient(url, clients[name]).Leave(t.Context(), control.LeaveRequest{})
	}
	for _, name := range []string{"stale", "script", "renewed"} {
		dirs[name] = filepath.Join(t.TempDir(), name)
		must(t, pki.Issue(oldCA, dirs[name], name, pki.Operator, time.Hour))
		files := pki.Issued(dirs[name])
		files.CA = pki.Issued(dirs["stale"]).CA // the server keeps its certificate
		clients[name] = files.HTTPClient(0)
		must(t, order(name))
	}
	oldPEM, err := os.ReadFile(filepath.Join(oldCA, "ca.crt"))
	must(t, err)
	newPEM, err := os.ReadFile(filepath.Join(newCA, "ca.crt"))
	must(t, err)
	must(t, os.WriteFile(w.Config.AgentFiles().CA, slices.Concat(newPEM, oldPEM), 0o600))
	must(t, order("stale"))

	must(t, pki.Issue(newCA, dirs["renewed"], "renewed", pki.Operator, time.Hour))
	must(t, os.WriteFile(w.Config.AgentFiles().CA, newPEM, 0o600))
	orders.Store(0)
	must(t, order("renewed"))
	resp, err := clients["script"].Post(url+"/v1/pause", "", nil)
	must(t, err)
	resp.Body.Close()
	if err := order("stale"); err == nil || resp.StatusCode != http.StatusForbidden || orders.Load() != 1 {
		t.Errorf("under the old CA: %v, and %s for a script; %d orders arrived, want 1", err, resp.Status, orders.Load())
	}
}
