//go:build integration && long

package e2e

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.yaml.in/yaml/v4"
)

// TestWriteFixtures has the last release and the current binary write their fixtures, and checks
// them. With QUORATE_RECORD it adds those that testdata lacks, and changes no other.
// It is not parallel, because TestReleasedFixtures uses the same addresses.
func TestWriteFixtures(t *testing.T) {
	root := t.TempDir()
	if os.Getenv("QUORATE_RECORD") != "" {
		root = fixtures
	}
	for name, write := range map[string]func(*fixture, string){
		"628f637/plain": (*fixture).writePlain, "628f637/sealed": (*fixture).writeSealed, "628f637/storeless": (*fixture).writeStoreless,
		"628f637/spliced-log": (*fixture).writeSplicedLog, "628f637/spliced-snapshot": (*fixture).writeSplicedSnapshot,
		"2dc5007/rewound": (*fixture).writeRewound, "2dc5007/tls": (*fixture).writeTLS,
		"e291b4b/vetoed": (*fixture).writeVetoed, "e291b4b/lost": (*fixture).writeLost, "e291b4b/takeover": (*fixture).writeTakeover,
		"e291b4b/adopted": (*fixture).writeAdopted, "e291b4b/configmaps": (*fixture).writeConfigMaps,
		"beaeed2/abandoned": (*fixture).writeAbandoned, "beaeed2/volumes": (*fixture).writeVolumes,
		"beaeed2/second-history":   (*fixture).writeSecondHistory,
		"3756414/unrecorded-flags": (*fixture).writeUnrecordedFlags, "3756414/unexplained-loss": (*fixture).writeUnexplainedLoss,
		"3756414/backup-only": (*fixture).writeBackupOnly, "3756414/reverted": (*fixture).writeReverted, "3756414/rekeyed": (*fixture).writeRekeyed,
		"3756414/mounted": (*fixture).writeVolumes, "3756414/named": (*fixture).writeNamed,
		"94e4d89/packed": (*fixture).writePacked, "94e4d89/store-volume": (*fixture).writeStoreVolume,
		"94e4d89/emptied": (*fixture).writeEmptied, "94e4d89/adopted-later": (*fixture).writeAdoptedLater, "94e4d89/restored": (*fixture).writeBackupOnly,
		"5d07c52/recovered": (*fixture).writeRecovered, "5d07c52/in-place": (*fixture).writeInPlace, "5d07c52/replaced": (*fixture).writeReplaced,
		"next/saved-files": (*fixture).writeSavedFiles, "next/protected": (*fixture).writeProtected,
	} {
		if _, err := os.Stat(filepath.Join(root, name)); err == nil || !isWritable(name) || root == fixtures && isUnreleased(name) {
			continue
		}
		t.Run("write "+name, func(t *testing.T) {
			must(t, os.Mkdir(writtenIn, 0o700))
			t.Cleanup(func() { must(t, os.RemoveAll(writtenIn)) })
			f, to := &fixture{rig: newRig(t), kind: path.Base(name)}, filepath.Join(root, name)
			f.dir, f.store = writtenIn, strings.Replace(f.store, f.dir, writtenIn, 1)
			f.net = "127.0.63" // no rig has it, so an agent on a fixture finds nobody at the old addresses
			if f.program = program; !isUnreleased(name) {
				f.program = releasedProgram(t, path.Dir(name))
			}
			must(t, os.MkdirAll(to, 0o755))
			write(f, to)
			f.end()
			if f.store != "" {
				must(t, os.CopyFS(filepath.Join(to, "store"), os.DirFS(filepath.Join(f.dir, "store"))))
			}
			if f.states == nil {
				return
			}
			states, err := json.MarshalIndent(f.states, "", "  ")
			must(t, err)
			must(t, os.WriteFile(filepath.Join(to, "states.json"), append(states, '\n'), 0o644))
		})
	}
	checkFixtures(t, root)
}

func (f *fixture) writePlain(to string) {
	userData := f.does("cloud-init", "--cluster", "test", "--peers", "a="+fixtureHosts["plain"], "--size", "1", "--join", "add", "--dead-after", "7m",
		"--no-auto-recover", "--backup-interval", "0", "--backup-keep", "9", "--log-format", "json", "--", "--quota-backend-bytes=123456789")
	var cloud struct {
		Files []struct{ Path, Content string } `yaml:"write_files"`
	}
	must(f.t, yaml.Unmarshal([]byte(userData), &cloud))
	f.flags = []string{"--config", filepath.Join(to, "config.yaml")}
	for _, file := range cloud.Files {
		if file.Path == "/etc/quorate/config.yaml" {
			must(f.t, os.WriteFile(f.flags[1], []byte(file.Content), 0o644))
		}
	}
	f.writeDataDir(fixtureHosts["plain"], to)
}

func (f *fixture) writeStoreless(to string) {
	f.store, f.flags = "", []string{"--size", "1"}
	f.writeDataDir(fixtureHosts["storeless"], to)
}

func (f *fixture) writeDataDir(addr, to string) {
	a := f.machine("a", 11)
	a.addr = addr
	f.list("a")
	a.start()
	f.voters(time.Minute, "a")
	b := f.machine("b", 12) // joins and leaves, so that the journal has entries
	f.list("a", "b")
	a.term()
	a.start("--size", "2")
	b.start("--size", "2")
	f.voters(time.Minute, "a", "b")
	f.does("leave", "--yes", b.agentFlag())
	f.voters(time.Minute, "a")
	b.term()
	f.list("a")
	f.writeHistory(a)
	f.packDataDir(a, to)
}

// packDataDir stops the host and adds its data directory to the fixture.
func (f *fixture) packDataDir(a *host, to string) {
	a.term()
	f.packStopped(a, filepath.Join(to, "data-dir.zip"))
}

func (f *fixture) packStopped(a *host, file string) {
	must(f.t, os.RemoveAll(filepath.Join(a.dataDir(), "etcd.log")))
	must(f.t, os.RemoveAll(filepath.Join(a.dataDir(), "gate.sock")))
	must(f.t, os.RemoveAll(filepath.Join(a.dataDir(), "sockets")))
	f.pack(a.dataDir(), file)
}

func (f *fixture) pack(dir, file string) {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	must(f.t, archive.AddFS(os.DirFS(dir)))
	must(f.t, archive.Close())
	must(f.t, os.WriteFile(file, packed.Bytes(), 0o644))
}

// writeSealed goes through a rolling restart, a replacement and an operator's recovery,
// so that the ledger has every kind of entry.
func (f *fixture) writeSealed(to string) {
	f.does("backup", "keygen", filepath.Join(to, "test-keys"))
	f.keys = flagsOfKeys(f.t, filepath.Join(to, "test-keys"))
	f.flags = append(append(f.flags, f.keys...), "--no-auto-recover")
	a, b, c := f.trio()
	f.forms()
	f.does("roll", "--yes", a.agentFlag())
	c.wipe()
	c.start()
	f.voters(time.Minute, abc...)
	f.writeHistory(a)
	wipeAll(a, b, c)
	startAll(a, b, c)
	a.says(time.Minute, "quorate recover")
	f.does("recover", "--lost", "a,b,c", "--yes", a.agentFlag())
	f.voters(time.Minute, abc...)
	f.writeHistory(a)
	f.awaitSignedLogEnd()
}

func (f *fixture) awaitSignedLogEnd() {
	f.eventually(time.Minute, "the signed end of the log", func() error {
		_, err := os.Stat(f.object("ledger/log-end.json"))
		return err
	})
}

// single starts the only member of a cluster at a fixture's address.
func (f *fixture) single(kind string) *host {
	a := f.machine("a", 11)
	a.addr, f.flags = fixtureHosts[kind], append(f.flags, "--size", "1")
	f.list("a")
	a.start()
	a.awaitHealthy()
	return a
}

// writeRewound rewinds into epoch 2, and then reverts the disk, which begins a second history.
func (f *fixture) writeRewound(to string) {
	f.does("backup", "keygen", filepath.Join(to, "test-keys"))
	f.keys = flagsOfKeys(f.t, filepath.Join(to, "test-keys"))
	f.flags = append(f.flags, f.keys...)
	a := f.single("rewound")
	write := func(history string) {
		f.writeStates(a, 1)
		f.states[len(f.states)-1].History = history
	}
	write("1/0")
	f.put(f.client("a"), "mistake", "undone by the rewind")
	f.does("rewind", "--at", fmt.Sprint(f.last().Revision), "--yes", a.agentFlag())
	a.awaitHealthy()
	a.term()
	a.saveDisk()
	a.start()
	a.awaitHealthy()
	write("2/0")
	revertAll(a)
	f.voters(time.Minute, "a")
	f.put(f.client("a"), "reverted", "the disk")
	a.wantMetric("quorate_backup_history", "1")
	write("2/1")
	f.awaitSignedLogEnd()
	a.awaitHealthy()
	f.packDataDir(a, to)
}

func (f *fixture) writeTLS(to string) {
	ca, ann := filepath.Join(to, "test-ca"), filepath.Join(to, "test-operator")
	f.does("tls", "init", ca)
	f.does("tls", "issue", "--tls-dir", ca, "--role", "operator", "--out", ann, "ann")
	f.useTLS(ca, ann)
	a := f.single("tls")
	f.writeHistory(a)
	f.packDataDir(a, to)
}

// writeHistory writes two states, and an operator's orders.
func (f *fixture) writeHistory(h *host) {
	f.writeStates(h, 2)
	f.does("pause", "--for", "1m", "--reason", "fixture", h.agentFlag())
	f.does("resume", h.agentFlag())
}

// writeStates takes n snapshots, and after each writes a state that is only in the log.
func (f *fixture) writeStates(h *host, n int) {
	c := f.client(h.name)
	for i := range n {
		if f.store != "" {
			f.backup(h)
		}
		prefix := fmt.Sprint(len(f.states), "/")
		f.writeMany(c, prefix, 3)
		lease, err := c.Grant(f.t.Context(), 86400)
		must(f.t, err)
		_, err = c.Txn(f.t.Context()).Then(clientv3.OpDelete(prefix+"001"), clientv3.OpPut("overwritten", prefix),
			clientv3.OpPut(prefix+"leased", "grüße", clientv3.WithLease(lease.ID))).Commit()
		must(f.t, err)
		f.states = append(f.states, f.keyState(c))
		if i < n-1 {
			f.put(c, prefix+"later", "before the next snapshot")
		}
		if f.store != "" {
			f.awaitShipped(c, f.keys...)
		}
	}
}
