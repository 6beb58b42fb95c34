package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
)

// In the fixture "backup-only", etcd's owner has restored it twice: under the same cluster ID,
// which began history 1/1, and under a new one, which began epoch 2.

// ownersDir is the data directory of an etcd that the test runs itself.
func (h *host) ownersDir() string { return h.dataDir() + "-owners" }

// restoreAsOwner restores a snapshot file with etcdutl's code.
func (h *host) restoreAsOwner(file, token string) {
	h.r.t.Helper()
	must(h.r.t, snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{SnapshotPath: file, Name: h.name, OutputDataDir: h.ownersDir(),
		PeerURLs: []string{h.url(2380)}, InitialCluster: h.name + "=" + h.url(2380), InitialClusterToken: token}))
}

// startBesideOwner starts an agent with --backup-only that takes no snapshot on account of the date.
func (f fixture) startBesideOwner(h *host, more ...string) {
	h.run(append(f.onStore("--backup-only", "--data-dir", h.dataDir(), "--etcd-data-dir", h.ownersDir(),
		"--backup-interval", "0", "--backup-verify-interval", "0"), more...))
}

func (f fixture) listBackups() []cluster.Backup {
	return parsed[[]cluster.Backup](f.t, f.does(f.onStore("backup", "list", "-o", "json")...))
}

// listsEachHistory: every state's history has a snapshot, and the list has every field of the manifests.
func (f fixture) listsEachHistory() {
	var histories []string
	for _, b := range f.listBackups() {
		histories = append(histories, fmt.Sprintf("%d/%d", b.Epoch, b.History))
		manifest, _, _ := strings.Cut(f.read("store/test/"+b.Key), "\n{") // its checksum follows
		wantFields(f.t, b.Key, manifest, b)
	}
	for _, state := range f.states {
		if !slices.Contains(histories, state.History) {
			f.t.Errorf("the snapshots are of the histories %q, want one of %s", histories, state.History)
		}
	}
}

// exportsEachState restores as etcd's owner does.
func (f fixture) exportsEachState() {
	for i, state := range f.states {
		f.wantExported(f.machine(fmt.Sprint("m", i), 11+i), state)
	}
}

func (f fixture) wantExported(h *host, state keyState) {
	f.t.Helper()
	file := filepath.Join(f.dir, h.name+".db")
	f.does(f.onStore("backup", "export", file, "--at", state.at())...)
	h.restoreAsOwner(file, "exported")
	h.runEtcd(h.name, h.ownersDir())
	h.wantState(state)
}

// continuesBesideOwner: the agent adds to the release's last history, and still names the earlier ones.
func (f fixture) continuesBesideOwner() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.unpackDataDir(a)
	f.unpack("owners-dir.zip", a.ownersDir())
	found, _ := config.ReadFound(a.dataDir())
	wantFields(f.t, "found-etcd.json", f.packed("found-etcd.json"), found)
	a.runEtcd(a.name, a.ownersDir())
	a.wantState(f.last())

	c := f.client("a")
	f.put(c, "during", "the upgrade")
	f.startBesideOwner(a)
	f.put(c, "after", "the upgrade")
	now := f.keyState(c)
	now.History = f.last().History
	f.eventually(time.Minute, "the write is in history "+now.History, func() error {
		return f.succeeds(f.onStore("data", "get", "after", "--at", now.at())...)
	})
	// An agent that ships has read the ledger.
	f.wantStoredLosses(a.shows("").Losses, 2)
	wantFields(f.t, "backed-up.json", f.packed("backed-up.json"), a.charter())
	a.term()
	f.wantExported(f.machine("m", 12), now)
	f.does(f.onStore("backup", "verify", "--all")...)
}
