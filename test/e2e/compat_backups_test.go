package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/config/record"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/store"
)

// The checks of what a release stores about its backups: packs, names, the store's volume, and what followed --backup-only.

// knowsSnapshotNames: one name still selects its snapshot, and the released one does not.
func (f fixture) knowsSnapshotNames() {
	h := f.machine("m", 11)
	f.does(f.onStore("restore", "--at", "kept", "--to", h.dataDir(), "--initial-cluster", "m="+h.url(2380))...)
	h.runEtcd(h.name, h.dataDir())
	h.wantState(f.states[1])
	f.fails(2, "the names are kept", f.onStore("restore", "--dry-run", "--at", "released")...)
}

func (f fixture) continuesPackedLog() {
	if packs, err := filepath.Glob(f.object("log/packs/*/*/*.pack")); len(packs) == 0 {
		f.t.Fatalf("the fixture has no pack: %v", err)
	}
	must(f.t, containsAll(f.read("store/test/ledger/log-start.json"), []string{`"ends"`})) // the hint from which the agent lists the log
	wantFields(f.t, "protection.json", f.packed("protection.json"), seal.Protection{Encrypted: true, Signed: true, Readable: true})
	f.resumes(fixtureHosts[f.kind], 1)
	f.awaitShipped(f.client("a"), f.keys...)
	f.does(f.onStore("backup", "verify", "--all")...)
}

// awaitsStoreVolume: the copy of the store is on no volume, so the agent does not use it.
func (f fixture) awaitsStoreVolume() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.list("a")
	f.unpackDataDir(a)
	a.start()
	a.says(time.Minute, "departure_ledger_unread")
	f.eventually(time.Minute, "the agent misses the store's volume", func() error {
		return containsAll(a.log(), []string{"was on a volume at " + filepath.Join(f.dir, "store")})
	})
}

// asksWhichHistory: the store alone shows that etcd has lost its data.
func (f fixture) asksWhichHistory() {
	f.fails(1, "history=1/0", f.onStore("restore", "--dry-run")...)
}

// remembersLostData also reads the release's record of its settings, before an agent replaces it.
func (f fixture) remembersLostData() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.unpackDataDir(a)
	wantFields(f.t, record.File, f.packed(record.File), record.Read(a.dataDir()).Record)
	f.unpack("owners-dir.zip", a.ownersDir())
	a.runEtcd(a.name, a.ownersDir())
	a.wantState(f.last())
	f.startBesideOwner(a)
	f.wantStoredLosses(a.shows("data_lost").Losses, 1)
}

// remembersAdoption: adoption.json alone gives etcd its flags, as on a member that joined later and has lost the store.
func (f fixture) remembersAdoption() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.list("a")
	f.unpackDataDir(a)
	must(f.t, os.Remove(filepath.Join(a.dataDir(), "adopted-flags.json")))
	must(f.t, os.RemoveAll(f.object("ledger")))
	a.start()
	f.voters(time.Minute, "a")
	a.wantState(f.last())
	if got := a.etcdFlags(); !slices.Contains(got, adoptedQuota) {
		f.t.Errorf("etcd runs with %q, want %s", got, adoptedQuota)
	}
}

// continuesAfterRestore: the record in the restored data lets an agent without state continue the backups.
func (f fixture) continuesAfterRestore() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	found := f.machine("found", 12)
	f.unpackDataDir(found)
	settings, _ := config.ReadFound(found.dataDir())
	wantFields(f.t, "found-etcd.json", f.packed("found-etcd.json"), settings)

	f.unpack("restored-dir.zip", a.ownersDir())
	const record = "a-owners/member/quorate-restored.json"
	wantFields(f.t, record, f.read(record), etcd.ReadRestored(a.ownersDir()))
	a.runEtcd(a.name, a.ownersDir())
	a.wantState(f.states[0])
	f.startBesideOwner(a, "--founding-wait", "5s")
	f.put(f.client("a"), "after", "the restore")
	f.eventually(time.Minute, "the write is in epoch 2", func() error {
		now := f.keyState(f.client("a"))
		now.History = "2/0"
		return f.succeeds(f.onStore("data", "get", "after", "--at", now.at())...)
	})
}

// recordedWindow is the --backup-window of the fixture "recovered".
const recordedWindow = 30 * 24 * time.Hour

// prunesByRecordedRules: a command without the agents' configuration finds their signed rules.
func (f fixture) prunesByRecordedRules() {
	rules := parsed[struct {
		Rules struct {
			Window time.Duration
			From   []string
		}
	}](f.t, f.does(f.onStore("backup", "prune", "--dry-run", "-o", "json")...)).Rules
	if rules.Window != recordedWindow || !slices.Equal(rules.From, []string{"agents"}) {
		f.t.Errorf("the rules are %+v, want the agents' window of %s", rules, recordedWindow)
	}
}

// updatedLogEnd returns the end in the update of ledger/log-end.json.
func (f fixture) updatedLogEnd() (string, error) {
	main, err := os.ReadFile(f.object("ledger/log-end.json"))
	if err != nil {
		return "", err
	}
	update, err := os.ReadFile(f.object(fmt.Sprintf("ledger/log-end/%02x.json", sha256.Sum256(main)[0])))
	if err != nil {
		return "", err
	}
	return string(parsed[struct{ End json.RawMessage }](f.t, string(update)).End), nil
}

// readsUpdatedLogEnd: the update is trusted, and counts instead of the main note.
func (f fixture) readsUpdatedLogEnd() {
	want, err := f.updatedLogEnd()
	must(f.t, err)
	st, err := store.Open(f.t.Context(), f.store, "test")
	must(f.t, err)
	defer st.Close()
	keys := seal.New(seal.Keys{VerifyKeyFiles: []string{filepath.Join(f.dir, "test-keys", "verify.pem")}})
	got, err := backup.NotedLog(f.t.Context(), backup.Sealed(st, keys), "test")
	must(f.t, err)
	wantFields(f.t, "the update of the log's end", want, got)
}
