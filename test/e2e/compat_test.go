package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// TestReleasedFixtures: everything that a released version stored still opens.
func TestReleasedFixtures(t *testing.T) {
	t.Parallel()
	checkFixtures(t, fixtures)
}

// checkFixtures runs the checks of one fixture in turn: two agents on copies of the same
// store would find each other by its member list.
func checkFixtures(t *testing.T, root string) {
	for name, checks := range map[string]map[string]func(fixture){
		"628f637/plain":     {"verify": fixture.verifies, "restore": fixture.restoresEachState, "recover": func(f fixture) { f.recoversInto(2) }, "data-dir": fixture.resumesWithConfig},
		"628f637/sealed":    {"verify": fixture.verifies, "restore": fixture.restoresEachState, "recover": func(f fixture) { f.recoversInto(3) }},
		"628f637/storeless": {"data-dir": fixture.resumesWithoutStore},

		"628f637/spliced-log":      {"restore": refusesSplice("it splices two histories")},
		"628f637/spliced-snapshot": {"restore": refusesSplice("the restore would splice two histories")},
		"beaeed2/second-history":   {"data-dirs": fixture.continuesSecondHistory},
		"3756414/unrecorded-flags": {"data-dirs": fixture.repairsAdoption},
		"3756414/unexplained-loss": {"newest": fixture.asksWhichHistory, "data-dir": fixture.findsCauseOfLoss},

		"2dc5007/rewound": {"verify": fixture.verifies, "restore": fixture.restoresEachState, "recover": func(f fixture) { f.recoversInto(3) }, "data-dir": fixture.resumesItsHistory},
		"2dc5007/tls":     {"verify": fixture.verifies, "data-dir": fixture.resumesWithTLS},

		"e291b4b/vetoed": {"ledger": readsLedgerIn("store", "*1/claims/*2.json"), "recover": fixture.recoversPastVeto, "data-dir": fixture.remembersVeto},
		"e291b4b/lost":   {"ledger": readsLedgerIn("store", "*1/claims/*", "*2/claims/*", "*2/journal/*"), "verify": fixture.verifies, "data-dir": fixture.reportsLostWrites},
		"e291b4b/takeover": {"ledger": readsLedgerIn("store", "takeover.json", "*1/verdict/*", "*2/claims/*"), "former-ledger": readsLedgerIn("former", "*2/checkpoint.json"),
			"recover": fixture.followsTakeover, "data-dir": fixture.remembersTakeover},
		"e291b4b/adopted":    {"ledger": readsLedgerIn("store", "*1/charter.json"), "recover": fixture.inheritsAdoptedFlags, "data-dir": fixture.keepsAdoptedFlags},
		"e291b4b/configmaps": {"ledger": fixture.readsConfigMaps},

		"beaeed2/abandoned": {"ledger": readsLedgerIn("store", "*2/claims/*", "*2/journal/*"), "read": fixture.readsAbandonedHistory,
			"restore": fixture.restoresEachState, "data-dir": fixture.putsBackAbandonedWrites},
		"beaeed2/volumes": {"ledger": readsLedgerIn("store", "*1/charter.json", "*1/checkpoint.json"), "member-list": fixture.awaitsListedVolume,
			"volume-file": fixture.awaitsRememberedVolume, "data-dir": fixture.noticesCopiedDisk},

		"3756414/backup-only": {"ledger": readsLedgerIn("store", "*1/journal/*", "*2/charter.json", "*2/checkpoint.json"), "list": fixture.listsEachHistory,
			"verify": fixture.verifies, "restore": fixture.restoresEachState, "export": fixture.exportsEachState, "data-dir": fixture.continuesBesideOwner},
		"3756414/reverted": {"ledger": readsLedgerIn("store", "*2/charter.json", "*2/journal/*"), "list": fixture.listsEachHistory,
			"restore": fixture.restoresEachState, "data-dir": fixture.remembersRevert},
		"3756414/rekeyed": {"list": fixture.listsEachHistory, "verify": fixture.verifies, "restore": fixture.restoresEachState, "data-dir": fixture.noticesChangedKeys},
		"3756414/mounted": {"ledger": readsLedgerIn("store", "*1/checkpoint.json"), "member-list": fixture.awaitsListedVolume, "volume-file": fixture.awaitsRememberedVolume},
		"3756414/named":   {"address-file": fixture.readsAddress},

		"94e4d89/packed": {"names": fixture.knowsSnapshotNames, "restore": fixture.restoresEachState,
			"recover": func(f fixture) { f.recoversAlone(2) }, "data-dir": fixture.continuesPackedLog},
		"94e4d89/store-volume": {"data-dir": fixture.awaitsStoreVolume},
		"94e4d89/emptied": {"ledger": readsLedgerIn("store", "*1/checkpoint.json"), "newest": fixture.asksWhichHistory,
			"export": fixture.exportsEachState, "data-dir": fixture.remembersLostData},
		"94e4d89/adopted-later": {"ledger": readsLedgerIn("store", "*1/checkpoint.json"), "recover": fixture.inheritsAdoptedFlags, "data-dir": fixture.remembersAdoption},
		"94e4d89/restored":      {"ledger": readsLedgerIn("store", "*2/charter.json", "*2/checkpoint.json"), "data-dir": fixture.continuesBesideOwner},

		"5d07c52/recovered": {"ledger": readsLedgerIn("store", "*2/charter.json"), "rules": fixture.prunesByRecordedRules, "log-end": fixture.readsUpdatedLogEnd},
		"5d07c52/in-place":  {"data-dir": fixture.remembersLostData, "restored-dir": fixture.continuesAfterRestore},
		"5d07c52/replaced":  {"ledger": readsLedgerIn("store", "*1/checkpoint.json")},

		"next/saved-files": {"ledger": readsLedgerIn("store", "agent-secret.json", "*1/journal/*"), "files": fixture.putsBackSavedFiles,
			"journal": fixture.opensSealedOrder, "restore": fixture.restoresEachState, "data-dir": fixture.remembersSavedFiles},
		"next/protected": {"ledger": readsLedgerIn("store", "*1/charter.json", "*1/checkpoint.json"), "verify": fixture.verifies},
	} {
		if root == fixtures && isUnreleased(name) || root != fixtures && !isWritable(name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for what, check := range checks {
				t.Run(what, func(t *testing.T) { check(openFixture(t, root, name)) })
			}
		})
	}
}

// verifies reads every snapshot, log segment and journal entry.
func (f fixture) verifies() {
	count := func(pattern string) int {
		files, err := filepath.Glob(f.object(pattern))
		if len(files) == 0 {
			f.t.Fatalf("the fixture has no %s: %v", pattern, err)
		}
		return len(files)
	}
	snapshots, logs, entries := count("backups/*/*.json"), count("log/*/*"), count("ledger/*/journal/*")
	if all := parsed[[]cluster.Backup](f.t, f.does(f.onStore("backup", "list", "-o", "json")...)); len(all) != snapshots {
		f.t.Errorf("%d backups are listed, want %d", len(all), snapshots)
	}
	all := parsed[[]verdict](f.t, f.does(f.onStore("backup", "verify", "--all", "-o", "json")...))
	sealed := f.keys != nil
	if len(all) != snapshots+logs || slices.ContainsFunc(all, func(v verdict) bool { return !v.Good || v.Signed != sealed || v.Encrypted != sealed }) {
		f.t.Errorf("verified %+v, want %d good objects", all, snapshots+logs)
	}
	f.does(f.onStore("backup", "verify", "--deep", "--scratch", f.t.TempDir())...)
	if listed := strings.Count(f.does(f.onStore("journal")...), "\n") - 1; listed != entries {
		f.t.Errorf("%d of %d journal entries are listed", listed, entries)
	}
	replay := f.does(f.onStore("journal", "replay")...)
	same, tooOld := strings.Count(replay, "  same\n"), strings.Count(replay, "  too old to replay\n")
	if same+tooOld != entries || tooOld > 0 && strings.Contains(f.t.Name(), "5d07c52") {
		f.t.Errorf("of %d journal entries, %d are the same and %d too old:\n%s", entries, same, tooOld, replay)
	}
}

// restoresEachState: the states lie between snapshots, so they need the log.
func (f fixture) restoresEachState() {
	for i, state := range f.states {
		h := f.machine(fmt.Sprint("m", i), 11+i)
		f.does(f.onStore("restore", "--at", state.at(), "--to", h.dataDir(), "--initial-cluster", h.name+"="+h.url(2380))...)
		h.runEtcd(h.name, h.dataDir())
		h.wantState(state)
	}
}

// recoversInto starts an empty machine on the store, as after a total loss. The release recorded
// no group, so the operator runs the command that the agent names.
func (f fixture) recoversInto(epoch cluster.Epoch) {
	h := f.machine("new", 21)
	f.list("new")
	h.start()
	h.says(time.Minute, "members_of_other_group")
	rep, err := h.report()
	must(f.t, err)
	command := strings.Fields(strings.Split(rep.Reason, "`")[1])
	f.does(append(command[1:], "--agent", h.addr, "--yes")...)
	f.voters(time.Minute, "new")
	f.inEpoch(epoch, "new")
	h.wantState(f.last())
}

// resumes starts the agent on the data directory, which it must use as it is.
func (f fixture) resumes(addr string, epoch cluster.Epoch) *host {
	a := f.machine("a", 11)
	a.addr = addr
	f.list("a")
	f.unpackDataDir(a)
	a.start()
	f.voters(time.Minute, "a")
	f.inEpoch(epoch, "a")
	a.wantState(f.last())
	f.put(f.client("a"), "after", "the upgrade")
	return a
}

func (f fixture) resumesWithConfig() {
	f.flags = []string{"--config", filepath.Join(f.dir, "config.yaml")}
	a := f.resumes(fixtureHosts["plain"], 1)
	f.awaitShipped(f.client("a"))
	f.does(f.onStore("backup", "verify", "--all")...)
	a.wantReleasedRoutes()

	e, err := control.NewClient(a.url(2378), http.DefaultClient).Explain(f.t.Context())
	must(f.t, err)
	if s := e.Observation.Settings; s.Size != 1 || s.Join != "add" || s.DeadAfter != 7*time.Minute || s.AutoRecover || s.BackupEvery != 0 {
		f.t.Errorf("the configuration file was read as %+v", s)
	}
	status, err := f.client("a").Status(f.t.Context(), a.url(2379))
	if err != nil || status.DbSizeQuota != 123456789 {
		f.t.Errorf("etcd-flags of the configuration file did not reach etcd: %v, %v", status, err)
	}
}

// resumesItsHistory: the node adds to the history that the release began, and the data that
// the rewind quarantined does not count as a loss.
func (f fixture) resumesItsHistory() {
	a := f.resumes(fixtureHosts["rewound"], 2)
	c := f.client("a")
	f.awaitShipped(c, f.keys...)
	if p, err := f.stored(f.keys...); err != nil || p.Base.Epoch != 2 || p.Base.History != 1 {
		f.t.Errorf("a restore starts from %+v, want history 1 of epoch 2: %v", p.Base, err)
	}
	f.does(f.onStore("backup", "verify", "--all")...)
	a.awaitHealthy()
}

// resumesWithTLS: the node uses the release's CAs, renews an expired certificate and honours the
// operator's role. The test sets the dates of its copy, so that it is the same in every year.
func (f fixture) resumesWithTLS() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts["tls"]
	f.list("a")
	f.unpackDataDir(a)
	dir, ann := filepath.Join(f.dir, "test-ca"), filepath.Join(f.dir, "test-operator")
	ca, peerCA := filepath.Join(dir, "ca"), filepath.Join(dir, "peer-ca")
	redate(f.t, ca+".crt", ca, 30, 3650)
	redate(f.t, peerCA+".crt", peerCA, 30, 3650)
	redate(f.t, filepath.Join(ann, "ca.crt"), ca, 30, 3650)
	redate(f.t, filepath.Join(ann, "tls.crt"), ca, 30, 335)
	redate(f.t, filepath.Join(a.dataDir(), "tls", "node.pem"), ca, 8, -1)
	redate(f.t, filepath.Join(a.dataDir(), "tls", "peer.pem"), peerCA, 0, 7)
	f.useTLS(dir, ann)
	a.start()
	if s := a.awaitHealthy(); s.Epoch != 1 {
		f.t.Errorf("the node is in epoch %d, want 1", s.Epoch)
	}
	a.wantState(f.last())
	f.put(f.client("a"), "after", "the upgrade")
	f.does("pause", "--for", "1m", "--reason", "upgrade", a.agentFlag())
	f.awaitShipped(f.client("a"))
}

func (f fixture) resumesWithoutStore() {
	a := f.resumes(fixtureHosts["storeless"], 1)
	entries := strings.Count(f.read("a/journal.jsonl"), "\n")
	out := f.does("journal", "replay", "--file", filepath.Join(a.dataDir(), "journal.jsonl"))
	if listed := strings.Count(out, "  too old to replay\n"); listed == 0 || listed != entries {
		f.t.Errorf("%d of %d journal entries were listed:\n%s", listed, entries, out)
	}
}
