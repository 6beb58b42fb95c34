//go:build integration

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

var startedRequests = regexp.MustCompile(`(?m)^grpc_server_started_total\{grpc_method="(\w+)".*\} [1-9]`)

// wantOnlyRequests checks etcd's own count of every request that it has got.
func (h *host) wantOnlyRequests(allowed ...string) {
	h.r.t.Helper()
	answer, err := http.Get(h.url(2379) + "/metrics")
	must(h.r.t, err)
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	must(h.r.t, err)
	got := startedRequests.FindAllStringSubmatch(string(metrics), -1)
	if len(got) == 0 || slices.ContainsFunc(got, func(m []string) bool { return !slices.Contains(allowed, m[1]) }) {
		h.r.t.Errorf("%s got these requests: %q", h.name, got)
	}
}

func (h *host) wantRefusal(text string, args ...string) {
	h.r.t.Helper()
	if out, code := h.command(args...); code == 0 || !strings.Contains(out, text) {
		h.r.t.Errorf("%q: exit code %d, want %q in: %s", args, code, text, out)
	}
}

// TestBackupOnly: one agent reads one of three members through a read-only mount. It has no binary of their etcd.
func TestBackupOnly(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	o, client := r.own(etcdbin.V35, []*host{a, b, c}), r.client("a")
	must(t, os.MkdirAll(a.ownersDir(), 0o700))
	a.way = []string{"unshare", "--mount", "sh", "-c", `mount --bind -o ro "$0" "$0" && exec "$@"`, a.ownersDir()}
	a.backUp("--compaction-keep", "2s")
	a.showsStatus("", `"healthy_voters": 3`)
	good := r.putStored(client, "app/k", "good")
	r.putStored(client, "app/k", "mistake")
	a.passesRestoreTest()
	if out, _ := a.command("restore", "--to", t.TempDir()); !strings.Contains(out, "--initial-cluster a="+a.url(2380)+",b=") {
		t.Errorf("no warning that one of three members was restored: %s", out)
	}

	a.wantRefusal("choose one with --etcd-data-dir", append([]string{"run", "--backup-only"}, b.ownFlags()...)...)
	a.wantRefusal("writes nothing", "run", "--backup-only", "--etcd-data-dir", b.ownersDir(), "--data-dir", b.dataDir(), "--store", b.ownersDir()+"/backups")
	a.wantRefusal("backup export", "recover", "--lost", "b,c", "--yes")
	a.wantRefusal("the tool that runs them", "roll", "--yes")
	a.wantRefusal("the tool that runs them", "upgrade", "--yes")
	a.wantRefusal("etcdctl member remove", "leave", "--yes")
	a.wantRefusal("rewind --prefix", "rewind", "--at", fmt.Sprint(good), "--yes")
	r.storeSays("compact to revision", "journal")
	for _, h := range o.members {
		h.wantOnlyRequests("Put", "Range", "Status", "MemberList", "HashKV", "Snapshot")
	}

	if out, code := a.command("rewind", "--prefix", "app/", "--at", fmt.Sprint(good), "--yes"); code != 0 {
		t.Fatal(out)
	}
	r.wantValue(client, "app/k", "good")
}

// TestBackupOnlyThenAdopted: backups follow the owner's restores, and go on after the flag is dropped.
func TestBackupOnlyThenAdopted(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	a.backUp()
	o := r.own(etcdbin.V36, []*host{a})
	ownersRestores(o, a)
	if entries, _ := os.ReadDir(a.ownersDir()); len(entries) != 1 {
		t.Errorf("etcd's directory holds %v", entries)
	}

	a.term()
	a.run(append(a.ownFlags(), "--etcd", etcdbin.Etcd(t, etcdbin.V36)))
	defer a.term() // the rig ends only an etcd in the usual directory
	a.showsStatus("", "steady_state")
	o.stopEtcd(a)
	r.putStored(r.client("a"), "k", "adopted")
	a.showsStatus("", `"epoch": 2`)
	again := append([]string{"run", "--backup-only"}, a.ownFlags()...)
	a.wantRefusal("quorate runs this node's etcd", again...)
	a.term()
	a.wantRefusal("quorate runs this node's etcd", again...)
	r.own(etcdbin.V36, []*host{r.machine("x", 12)})
	a.wantRefusal("quorate runs this node's etcd", again...)
}

// TestBackupOnlyEmbedded: this process embeds etcd with mutual TLS, as k3s does.
func TestBackupOnlyEmbedded(t *testing.T) {
	t.Parallel()
	r, ca := newRig(t), newAuthority(t)
	a, stranger := r.machine("a", 11), r.machine("x", 12)
	ca.issue("server", 10, a.addr)
	cfg := embed.NewConfig()
	clients, peers := []url.URL{{Scheme: "https", Host: a.addr + ":2379"}}, []url.URL{{Scheme: "https", Host: a.addr + ":2390"}}
	cfg.Name, cfg.Dir, cfg.LogLevel, cfg.InitialCluster = "inner", a.ownersDir(), "fatal", "inner="+peers[0].String()
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls, cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = clients, clients, peers, peers
	cfg.ClientTLSInfo = transport.TLSInfo{CertFile: ca.file("server"), KeyFile: ca.file("server-key"), TrustedCAFile: ca.file("ca")}
	cfg.PeerTLSInfo = cfg.ClientTLSInfo
	server, err := embed.StartEtcd(cfg)
	must(t, err)
	t.Cleanup(server.Close)

	a.backUp("--cert-file", ca.file("server"), "--key-file", ca.file("server-key"), "--trusted-ca-file", ca.file("ca"))
	defer a.term()
	a.showsStatus("", `"leader": "inner"`)
	r.secure = ca.client("server")
	r.putStored(r.client("a"), "k", "embedded")
	stranger.wantRefusal("", "status", "--agent", a.addr, "--trusted-ca-file", ca.file("ca"))
	stranger.wantRefusal("", "status", "--agent", a.addr)
	ca.issue("app", 11, stranger.addr)
	a.wantRefusal("permission denied", "status", "--agent", a.addr, "--trusted-ca-file", ca.file("ca"), "--cert-file", ca.file("app"), "--key-file", ca.file("app-key"))

	r.own(etcdbin.V37, []*host{stranger})
	stranger.backUp()
	stranger.showsStatus("not_backed_up", "another cluster's backups", "nothing shows")
	a.showsStatus("", `"epoch": 1`)
}
