package e2e

import (
	"archive/zip"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/released"
)

// fixtures were written by the released binary; TestWriteFixtures shows how.
const fixtures = "testdata/628f637"

// fixtureHosts are the addresses of the single members in the data directory fixtures.
// etcd stores its peer URL, so these cannot come from a rig's network.
var fixtureHosts = map[string]string{"plain": "127.0.62.11", "storeless": "127.0.62.12"}

// keyState is the content of etcd at one revision. A fixture's states.json lists the
// states that the released cluster served, oldest first.
type keyState struct {
	Revision int64
	Keys     []string
}

func (r *rig) keyState(c *clientv3.Client) (s keyState) {
	r.t.Helper()
	r.eventually(20*time.Second, "reading all keys", func() error {
		ctx, cancel := brief()
		defer cancel()
		got, err := c.Get(ctx, "", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		s.Revision = got.Header.Revision
		for _, kv := range got.Kvs {
			s.Keys = append(s.Keys, fmt.Sprintf("%s=%s created=%d modified=%d version=%d lease=%x", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease))
		}
		return nil
	})
	return s
}

func (h *host) wantState(want keyState) {
	h.r.t.Helper()
	if got := h.r.keyState(h.r.client(h.name)); len(want.Keys) == 0 || !slices.Equal(got.Keys, want.Keys) {
		h.r.t.Errorf("%s has\n%s\nwant\n%s", h.name, strings.Join(got.Keys, "\n"), strings.Join(want.Keys, "\n"))
	}
}

// fixture is a rig whose directory is a copy of one fixture.
type fixture struct {
	*rig
	states []keyState
	keys   []string // the flags that name its backup keys
}

func openFixture(t *testing.T, root, name string) fixture {
	t.Helper()
	f := fixture{rig: newRig(t, "--size", "1")}
	must(t, os.CopyFS(f.dir, os.DirFS(filepath.Join(root, name))))
	f.states = parsed[[]keyState](t, f.read("states.json"))
	switch name {
	case "sealed":
		f.keys = flagsOfKeys(t, filepath.Join(f.dir, "test-keys"))
		f.flags = append(f.flags, f.keys...)
	case "storeless":
		f.store = ""
	}
	return f
}

func (f fixture) last() keyState { return f.states[len(f.states)-1] }

// onStore completes a command line that reads the fixture's store.
func (f fixture) onStore(args ...string) []string { return append(args, f.storeFlags(f.keys)...) }

// read returns a file of the rig's directory.
func (r *rig) read(name string) string {
	r.t.Helper()
	raw, err := os.ReadFile(filepath.Join(r.dir, name))
	must(r.t, err)
	return string(raw)
}

// unpackDataDir gives the host the fixture's data directory.
func (f fixture) unpackDataDir(h *host) {
	f.t.Helper()
	archive, err := zip.OpenReader(filepath.Join(f.dir, "data-dir.zip"))
	must(f.t, err)
	defer archive.Close()
	must(f.t, os.CopyFS(h.dataDir(), archive))
}

// wantReleasedRoutes calls every released route of a healthy agent. Each POST has an
// invalid body, so it changes nothing. An older release lacks the routes in except.
func (h *host) wantReleasedRoutes(except ...string) {
	h.r.t.Helper()
	for _, route := range released.List(h.r.t, "routes") {
		if slices.Contains(except, route) {
			continue
		}
		method, path, _ := strings.Cut(route, " ")
		want := map[string]int{"GET": http.StatusOK, "POST": http.StatusBadRequest}[method]
		h.r.eventually(5*time.Second, "the released route "+route, func() error {
			req, err := http.NewRequestWithContext(h.r.t.Context(), method, h.url(2378)+path, strings.NewReader("{"))
			must(h.r.t, err)
			req.Header.Set("Content-Type", "application/json")
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != want {
				return fmt.Errorf("status %s, want %d", resp.Status, want)
			}
			return nil
		})
	}
}
