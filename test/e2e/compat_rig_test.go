package e2e

import (
	"archive/zip"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/released"
)

// fixtures holds a directory for each release, with fixtures that its binary wrote.
// A fixture's name is RELEASE/KIND. TestWriteFixtures shows how each was made.
const fixtures = "testdata"

// isUnreleased reports that the current binary writes the fixture. testdata gets it once its release has a commit.
func isUnreleased(name string) bool { return path.Dir(name) == "next" }

// lastRelease is 0.5.0, from which a running cluster can be upgraded.
const lastRelease = "5d07c52"

// isWritable reports that the fixture's binary is still built. The writers of the others show how
// they were made, and serve the next release under the name next/KIND.
func isWritable(name string) bool { return isUnreleased(name) || path.Dir(name) == lastRelease }

// fixtureHosts are the addresses of the members in the data directory fixtures.
// etcd stores its peer URL, so these cannot come from a rig's network.
var fixtureHosts = map[string]string{"plain": "127.0.62.11", "storeless": "127.0.62.12", "rewound": "127.0.62.13", "tls": "127.0.62.14",
	"vetoed": "127.0.62.15", "lost": "127.0.62.16", "takeover": "127.0.62.17", "adopted": "127.0.62.18",
	"abandoned": "127.0.62.19", "volumes": "127.0.62.20",
	"backup-only": "127.0.62.21", "reverted": "127.0.62.22", "rekeyed": "127.0.62.23", "mounted": "127.0.62.24", "named": "127.0.62.25",
	"packed": "127.0.62.26", "store-volume": "127.0.62.27", "emptied": "127.0.62.28", "adopted-later": "127.0.62.29", "restored": "127.0.62.30",
	"recovered": "127.0.62.31", "in-place": "127.0.62.32", "unexplained-loss": "127.0.62.33",
	"second-history/a": "127.0.62.34", "second-history/b": "127.0.62.35", "second-history/c": "127.0.62.36",
	"unrecorded-flags/a": "127.0.62.37", "unrecorded-flags/b": "127.0.62.38", "saved-files": "127.0.62.39", "protected": "127.0.62.40"}

// writtenIn is the rig's directory while a fixture is written. Records of lost writes and of
// takeovers hold paths below it.
const writtenIn = "/tmp/quorate-fixture"

// keyState is the content of etcd at one revision. A fixture's states.json lists the
// states that the released cluster served, oldest first.
type keyState struct {
	Revision int64
	Keys     []string
	History  string `json:",omitempty"` // EPOCH/N, in a store whose revisions repeat
	// Idle is a time at which the cluster had this state, seconds away from any write.
	Idle time.Time `json:",omitzero"`
}

// at is the value of --at that selects the state.
func (s keyState) at() string {
	if !s.Idle.IsZero() {
		return s.Idle.Format(time.RFC3339)
	}
	if s.History == "" {
		return fmt.Sprint(s.Revision)
	}
	return fmt.Sprintf("history=%s@%d", s.History, s.Revision)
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
		h.r.t.Errorf("lost writes, or other ones: %s has\n%s\nwant\n%s", h.name, strings.Join(got.Keys, "\n"), strings.Join(want.Keys, "\n"))
	}
}

// fixture is a rig whose directory is a copy of one fixture.
type fixture struct {
	*rig
	kind   string
	states []keyState
	keys   []string // the flags that name its backup keys
}

func openFixture(t *testing.T, root, name string) fixture {
	t.Helper()
	f := fixture{rig: newRig(t, "--size", "1"), kind: path.Base(name)}
	must(t, os.CopyFS(f.dir, os.DirFS(filepath.Join(root, name))))
	f.relocate(f.dir)
	if !slices.Contains([]string{"configmaps", "named", "spliced-log", "spliced-snapshot"}, f.kind) { // which restore no keys
		f.states = parsed[[]keyState](t, f.read("states.json"))
	}
	switch f.kind {
	case "sealed", "rewound", "abandoned", "rekeyed", "packed", "recovered":
		f.keys = flagsOfKeys(t, filepath.Join(f.dir, "test-keys"))
		f.flags = append(f.flags, f.keys...)
	case "saved-files", "protected":
		f.keys = []string{"--keys", filepath.Join(f.dir, "test-keys")}
	case "storeless":
		f.store = ""
	}
	return f
}

// relocate makes the paths in the JSON files below dir name this copy of the fixture.
func (f fixture) relocate(dir string) {
	f.t.Helper()
	must(f.t, filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".json" {
			return err
		}
		raw, err := os.ReadFile(file)
		if moved := strings.ReplaceAll(string(raw), writtenIn, f.dir); moved != string(raw) {
			err = os.WriteFile(file, []byte(moved), 0o600)
		}
		return err
	}))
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
	f.unpack("data-dir.zip", h.dataDir())
}

func (f fixture) unpack(name, dir string) {
	f.t.Helper()
	archive, err := zip.OpenReader(filepath.Join(f.dir, name))
	must(f.t, err)
	defer archive.Close()
	must(f.t, os.CopyFS(dir, archive))
	f.relocate(dir)
}

// packed returns a file of the fixture's data directory, as unpackDataDir writes it.
func (f fixture) packed(name string) string {
	f.t.Helper()
	archive, err := zip.OpenReader(filepath.Join(f.dir, "data-dir.zip"))
	must(f.t, err)
	defer archive.Close()
	raw, err := fs.ReadFile(archive, name)
	must(f.t, err)
	return strings.ReplaceAll(string(raw), writtenIn, f.dir)
}

// useTLS gives the agents the CA directory, and commands and etcd clients the issued certificate.
func (r *rig) useTLS(ca, issued string) {
	r.flags = append(r.flags, "--tls-dir", ca)
	r.env = append(r.env, "QUORATE_AGENT_TLS_DIR="+issued)
	files := pki.Issued(issued)
	files.ServerName = "localhost" // every node's certificate has this name
	r.secure = files.Client()
}

// succeeds runs a command, and returns its output as an error unless it exits with 0.
func (r *rig) succeeds(args ...string) error {
	if out, errOut, code := r.quorate(args...); code != 0 {
		return fmt.Errorf("exit code %d: %s%s", code, out, errOut)
	}
	return nil
}

func containsAll(text string, parts []string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("no %q in:\n%s", part, text)
		}
	}
	return nil
}

// fails runs a command that must exit with the code and say the text.
func (r *rig) fails(code int, text string, args ...string) {
	r.t.Helper()
	if out, said, got := r.quorate(args...); got != code || !strings.Contains(said, text) {
		r.t.Fatalf("%v: exit code %d, want %d and %q:\n%s%s", args, got, code, text, out, said)
	}
}

// awaitHealthy waits until `quorate status` exits with 0, and returns the status.
func (h *host) awaitHealthy() control.Status {
	h.r.t.Helper()
	var out string
	h.r.eventually(time.Minute, h.name+" reports a healthy cluster", func() error {
		var errOut string
		var code int
		if out, errOut, code = h.r.quorate("status", "-o", "json", h.agentFlag()); code != 0 {
			return errors.New(out + errOut)
		}
		return nil
	})
	return parsed[control.Status](h.r.t, out)
}

// redate signs the first certificate of a PEM file again, valid for that many days before and
// after now. Its key, names and extensions stay. ca is the path of the issuer's files, less .crt.
func redate(t testing.TB, file, ca string, before, after int) {
	t.Helper()
	issuer, err := tls.LoadX509KeyPair(ca+".crt", ca+".key")
	must(t, err)
	raw, err := os.ReadFile(file)
	must(t, err)
	block, rest := pem.Decode(raw)
	cert, err := x509.ParseCertificate(block.Bytes)
	must(t, err)
	cert.NotBefore, cert.NotAfter, cert.ExtraExtensions = time.Now().AddDate(0, 0, -before), time.Now().AddDate(0, 0, after), cert.Extensions
	block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, issuer.Leaf, cert.PublicKey, issuer.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(file, append(pem.EncodeToMemory(block), rest...), 0o600))
}

// wantReleasedRoutes calls every released route of a healthy agent, other than those given. Each POST
// has an invalid body, so it changes nothing.
func (h *host) wantReleasedRoutes(except ...string) {
	h.r.t.Helper()
	for _, route := range released.List(h.r.t, "routes") {
		if slices.Contains(except, route) {
			continue
		}
		method, target, _ := strings.Cut(route, " ")
		want := map[string]int{"GET": http.StatusOK, "POST": http.StatusBadRequest}[method]
		h.r.eventually(5*time.Second, "the released route "+route, func() error {
			req, err := http.NewRequestWithContext(h.r.t.Context(), method, h.url(2378)+target, strings.NewReader("{"))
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
