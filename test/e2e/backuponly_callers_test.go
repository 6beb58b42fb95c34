//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// wantRoutes sends every route of the agent's table of rights, and wants 403 unless it needs one of
// the roles. The body is no JSON, so an order that is let through does nothing.
func wantRoutes(t *testing.T, web *http.Client, base string, header http.Header, roles ...string) {
	t.Helper()
	source, err := os.ReadFile("../../internal/control/routes.go")
	must(t, err)
	routes := regexp.MustCompile(`"(GET|POST) (/[^"{]*)[{$}]*": +\{pki\.(\w+)`).FindAllStringSubmatch(string(source), -1)
	if len(routes) < 30 {
		t.Fatalf("the table of rights has only %q", routes)
	}
	for _, route := range routes {
		request, err := http.NewRequestWithContext(t.Context(), route[1], base+route[2], strings.NewReader("{"))
		must(t, err)
		request.Header = header
		answer, err := web.Do(request)
		must(t, err)
		answer.Body.Close()
		if denied := answer.StatusCode == http.StatusForbidden; denied == slices.Contains(roles, route[3]) {
			t.Errorf("%s %s with the roles %v: %s", route[1], route[2], roles, answer.Status)
		}
	}
}

// obeys runs a command on the host, without flags.
func (h *host) obeys(args ...string) {
	h.r.t.Helper()
	if out, code := h.command(args...); code != 0 {
		h.r.t.Fatalf("%q on %s: exit code %d: %s", args, h.name, code, out)
	}
}

// impostor listens where the host's agent would. It claims to be the leader's agent, with a report
// that is otherwise another agent's. It returns how often it was called.
func (h *host) impostor(like *host) *atomic.Int32 {
	t, calls := h.r.t, new(atomic.Int32)
	ln, err := net.Listen("tcp", h.addr+":2378")
	must(t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer calls.Add(1)
		if r.Header.Get("Quorate-Key-Token") != "" {
			t.Errorf("%s %s brings a node's token to another address", r.Method, r.URL)
		}
		body, _ := io.ReadAll(r.Body)
		for _, host := range []string{r.Host, like.addr + ":2378"} {
			replay, _ := http.NewRequest(r.Method, like.url(2378)+r.URL.Path, strings.NewReader(string(body)))
			replay.Header, replay.Host = r.Header, host
			if answer, err := http.DefaultClient.Do(replay); err == nil {
				if answer.Body.Close(); r.Method == http.MethodPost && answer.StatusCode != http.StatusForbidden {
					t.Errorf("%s, passed on to %s: %s", r.URL, like.name, answer.Status)
				}
			}
		}
		report, _ := like.report()
		report.Name, report.PeerURL, report.Agent = "0-impostor", h.url(2380), h.url(2378)
		report.Keeper, report.Etcd.MemberID = true, report.Etcd.Leader
		_ = json.NewEncoder(w).Encode(report)
	})}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return calls
}

// TestBackupOnlyCallers: without mutual TLS, a stranger reads, the node's owner orders, and agents work together.
func TestBackupOnlyCallers(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	r.own(etcdbin.V37, []*host{a, b, c})
	a.backUp()
	b.backUp()
	a.showsStatus("", b.url(2378))
	b.showsStatus("", a.url(2378))

	found, _ := config.ReadFound(a.dataDir())
	token := http.Header{"Quorate-Key-Token": {found.KeyToken}}
	wantRoutes(t, http.DefaultClient, a.url(2378), http.Header{}, "Viewer")
	wantRoutes(t, http.DefaultClient, a.url(2378), token, "Viewer", "Operator")
	wantRoutes(t, http.DefaultClient, b.url(2378), token, "Viewer")
	b.wantRefusal("as root", "pause", "--for", "1h", "--reason", "mine", a.agentFlag())
	b.obeys("status", a.agentFlag())

	calls := c.impostor(b)
	r.eventually(ownedPatience, "both agents call the impostor again and again", func() error {
		if n := calls.Load(); n < 8 {
			return fmt.Errorf("%d calls", n)
		}
		return nil
	})
	a.command("pause", "--for", "1h", "--reason", "mine", c.agentFlag())
	for _, h := range []*host{a, b} { // at least one passes the order on
		h.obeys("backup", "create", "--keep", "from-"+h.name)
		h.obeys("backup", "release", "from-"+h.name)
		if out, _ := h.command("status"); strings.Contains(out, "impostor") {
			t.Errorf("%s believes the impostor:\n%s", h.name, out)
		}
	}
	r.putStored(r.client("a"), "k", "beside an impostor")

	file := filepath.Join(t.TempDir(), "report.tar.gz")
	a.obeys("report", file)
	secret, err := os.ReadFile(filepath.Join(r.dir, "store/test/ledger/agent-secret.json"))
	must(t, err)
	report := a.paste("tar -xzOf " + file)
	if !strings.Contains(report, "found etcd; the agent only backs it up") {
		t.Error("the owner's report lacks the agent's log")
	}
	for _, private := range []string{found.KeyToken, regexp.MustCompile(`[A-Z2-7]{26}`).FindString(string(secret))} {
		if strings.Contains(report+a.log()+b.log(), private) {
			t.Errorf("%q is in a report or a log", private)
		}
	}
}

// TestBackupOnlyStoresDiffer: an agent with a directory of its own backs up alone, and status says so.
func TestBackupOnlyStoresDiffer(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.machine("a", 11), r.machine("b", 12)
	r.own(etcdbin.V37, []*host{a, b})
	stores := map[*host]string{a: t.TempDir(), b: t.TempDir()}
	for h, store := range stores {
		r.store = store
		h.backUp()
	}
	for h, store := range stores {
		r.store = store
		r.putStored(r.client("a"), "k", "in the store of "+h.name)
		h.obeys("backup", "create")
		h.showsStatus("dependency_missing", "the same --store")
	}

	b.term()
	r.store = stores[a]
	b.backUp()
	a.showsStatus("", b.url(2378))
}

// TestBackupOnlyStoreComesLater: agents that start without their store take orders, and find each
// other once it answers. They do so again after it has lost their secret.
func TestBackupOnlyStoreComesLater(t *testing.T) {
	t.Parallel()
	r, up, bucket := newRig(t), new(atomic.Bool), new(faultys3.Bucket)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !up.Load() {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		bucket.ServeHTTP(w, q)
	}))
	t.Cleanup(s3.Close)
	r.store = "s3://bucket?region=r&endpoint=" + s3.URL
	r.env = []string{"AWS_ACCESS_KEY_ID=the-key-id", "AWS_SECRET_ACCESS_KEY=the-key-itself", "AWS_EC2_METADATA_DISABLED=true", "QUORATE_KEYS=" + filepath.Join(r.dir, "keys")}
	r.does("keygen", filepath.Join(r.dir, "keys"))
	a, b := r.machine("a", 11), r.machine("b", 12)
	r.own(etcdbin.V37, []*host{a, b})
	a.backUp()
	b.backUp()
	r.eventually(ownedPatience, "the owner reads the log while the store is down", func() error {
		found, _ := config.ReadFound(a.dataDir())
		log, err := control.NewClient(a.url(2378), http.DefaultClient).WithKeyToken(found.KeyToken).Diagnostic(t.Context(), "agent.log")
		if err == nil && !strings.Contains(log.Content, "the agents' secret") {
			err = fmt.Errorf("%+v", log)
		}
		return err
	})
	wantRoutes(t, http.DefaultClient, a.url(2378), http.Header{}, "Viewer")
	up.Store(true)
	a.showsStatus("", b.url(2378))

	b.term()
	bucket.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodDelete, "/bucket/test/ledger/agent-secret.json", nil))
	if left := bucket.Keys("test/ledger/agent-secret"); len(left) > 0 {
		t.Fatalf("the store still has %q", left)
	}
	b.backUp()
	b.showsStatus("", a.url(2378))
	r.putStored(r.client("a"), "k", "together")
}

// TestBackupOnlyUpgradedInTurn: backups continue while agents of the last open release cannot prove themselves.
func TestBackupOnlyUpgradedInTurn(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	o, client := r.own(etcdbin.V37, []*host{a, b, c}), r.client("a")
	pruneOften := []string{"--backup-interval", "5s", "--backup-window", "0", "--backup-keep", "2"}
	for _, h := range o.members {
		h.program = releasedProgram(t, lastOpenRelease)
		h.backUp(pruneOften...)
	}
	a.showsStatus("", b.url(2378), c.url(2378))
	leadsLast := func(h *host) int {
		if report, _ := h.report(); report.Keeper {
			return 1
		}
		return 0
	}
	revisions := map[*host]int64{}
	for _, h := range slices.SortedFunc(slices.Values(o.members), func(x, y *host) int { return leadsLast(x) - leadsLast(y) }) {
		h.term()
		h.program = ""
		h.backUp(pruneOften...)
		h.showsStatus("")
		h.obeys("backup", "create")
		revisions[h] = r.putStored(client, "k", "after "+h.name)
	}
	a.showsStatus("", b.url(2378), c.url(2378))
	for h, revision := range revisions {
		r.storeSays("after "+h.name, "data", "get", "k", "--at", fmt.Sprint(revision))
	}
	for _, h := range o.members {
		h.term()
	}
	r.does("backup", "verify", "--deep", "--store", r.store, "--cluster", "test")
}

// TestBackupOnlyOnLocalhost: as with Debian's etcd, the agent's URL names localhost. Commands find the
// token in a data directory that nobody names, and do not give it to a listener at localhost's other address.
func TestBackupOnlyOnLocalhost(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	r := newRig(t)
	a := r.machine("a", 11)
	a.addr = "localhost"
	r.own(etcdbin.V37, []*host{a})
	a.backUp()
	a.showsStatus("")
	ln, err := net.Listen("tcp", "[::1]:2378")
	must(t, err)
	other := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { t.Errorf("%s went to another listener", q.URL) })}
	go other.Serve(ln)
	defer other.Close()
	hosts := filepath.Join(r.dir, "hosts")
	must(t, os.WriteFile(hosts, []byte("::1 localhost\n127.0.0.1 localhost\n"), 0o644))
	way := []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec env -u QUORATE_CONFIG -u QUORATE_DATA_DIR "$@"`, hosts}
	for _, command := range [][]string{{"backup", "create"}, {"pause", "--for", "1h", "--reason", "mine"}, {"resume"}, {"acknowledge"}} {
		if out, errOut, code := r.quorateBy(way, command...); code != 0 {
			t.Errorf("%q: exit code %d: %s%s", command, code, out, errOut)
		}
	}
}
