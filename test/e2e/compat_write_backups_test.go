//go:build integration && long

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// writePacked has its first state in a pack, a named snapshot of the second, and a released name.
// It takes minutes, because the agent packs no fresh segment.
func (f *fixture) writePacked(to string) {
	f.does("backup", "keygen", filepath.Join(to, "test-keys"))
	f.keys = flagsOfKeys(f.t, filepath.Join(to, "test-keys"))
	f.flags = append(f.flags, f.keys...)
	a := f.single(f.kind)
	c := f.client("a")
	f.writeStateOf(a, "1/0")
	f.eventually(6*time.Minute, "enough segments for a pack, and for a hint of the log's end", func() error {
		f.put(c, "filler", "x")
		_, err := os.Stat(f.object("ledger/log-start.json"))
		return err
	})
	f.does("backup", "create", a.agentFlag(), "--keep", "released")
	f.does("backup", "release", "released", a.agentFlag())
	f.writeStateOf(a, "1/0")
	f.does("backup", "create", a.agentFlag(), "--keep", "kept")
	a.term()
	a.start("--backup-interval", "1m", "--backup-verify-interval", "1m")
	f.eventually(10*time.Minute, "the first segments are only in a pack", func() error {
		if _, err := os.Stat(f.object(chain.Key(1, 1, 64))); err == nil {
			f.put(c, "filler", "x") // an idle cluster takes no snapshot
			time.Sleep(10 * time.Second)
			return errors.New("they are unpacked")
		}
		return nil
	})
	f.writeStateOf(a, "1/0")
	f.awaitSignedLogEnd()
	f.awaitVetoer(1)
	f.packDataDir(a, to)
}

// writeStoreVolume has its directory store on a volume.
func (f *fixture) writeStoreVolume(to string) {
	dir := filepath.Join(f.dir, "store")
	must(f.t, os.Mkdir(dir, 0o700))
	must(f.t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=700"))
	f.t.Cleanup(func() { must(f.t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	a := f.single(f.kind)
	f.writeStates(a, 1)
	f.awaitFile("a/store-volumes.json", dir)
	f.packDataDir(a, to)
}

// writeEmptied backs up an etcd that then starts without its data. Nobody acknowledges the loss.
func (f *fixture) writeEmptied(to string) {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	stop := f.serveAsOwner(a, a.ownersDir())
	f.put(f.client("a"), "lost", "with the directory")
	f.startBesideOwner(a)
	a.showsStatus("")
	f.writeStateOf(a, "1/0")
	stop()
	must(f.t, os.RemoveAll(a.ownersDir()))
	stop = f.serveAsOwner(a, a.ownersDir())
	a.showsStatus("data_lost")
	a.wantMetric("quorate_backup_history", "1")
	f.put(f.client("a"), "written", "after the loss")
	a.obeys("backup", "create")
	f.states = append(f.states, f.keyState(f.client("a")))
	f.states[1].History = "1/1"
	if f.kind != "emptied" { // 0.4.0 does not record it
		f.awaitFile("a/losses.json", "last_state")
	}
	f.packDataDir(a, to)
	stop()
	f.pack(a.ownersDir(), filepath.Join(to, "owners-dir.zip"))
}

// writeAdoptedLater adopts an etcd that got its flags after --backup-only had written the bootstrap record.
func (f *fixture) writeAdoptedLater(to string) {
	a := f.machine("a", 11)
	a.addr, f.flags = fixtureHosts[f.kind], append(f.flags, "--size", "1")
	f.list("a")
	dir := filepath.Join(a.dataDir(), "etcd")
	stop := f.serveAsOwner(a, dir)
	f.put(f.client("a"), "before", "the backups")
	f.startBesideOwner(a, "--etcd-data-dir", dir)
	a.showsStatus("")
	a.term()
	stop()
	stop = f.serveAsOwner(a, dir, adoptedQuota, adoptedOwnFlag)
	f.put(f.client("a"), "before", "the adoption")
	a.start()
	a.storesAdoptedFlags()
	stop()
	a.runsEtcdWith(adoptedQuota, adoptedOwnFlag)
	a.awaitHealthy()
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	f.awaitFile("a/adoption.json", adoptedQuota)
	f.packDataDir(a, to)
}

// writeInPlace goes on from writeEmptied: `restore --in-place` brings the first state back. No agent has seen the result.
func (f *fixture) writeInPlace(to string) {
	f.writeEmptied(to)
	a := f.nodes["a"]
	f.does(f.onStore("restore", "--in-place", "--yes", "--at", f.states[0].at(), "--to", a.ownersDir(),
		"--name", "a", "--initial-cluster", "a="+a.url(2380))...)
	f.pack(a.ownersDir(), filepath.Join(to, "restored-dir.zip"))
}

// writeRecovered recovers a signed store into epoch 2, whose bootstrap record names etcd's versions.
// The store also has the retention rules, and an update of the log's end.
func (f *fixture) writeRecovered(to string) {
	f.does("backup", "keygen", filepath.Join(to, "test-keys"))
	f.keys = flagsOfKeys(f.t, filepath.Join(to, "test-keys"))
	f.flags = append(append(f.flags, f.keys...), "--backup-window", recordedWindow.String())
	a := f.single(f.kind)
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	a.term()
	h := f.recoversAlone(2)
	f.awaitFile("store/test/ledger/0000000002/charter.json", "etcd_versions")
	c := f.client(h.name)
	f.eventually(2*time.Minute, "an update of the log's end in epoch 2", func() error {
		f.put(c, "filler", "x")
		time.Sleep(time.Second)
		end, err := f.updatedLogEnd()
		if err == nil && parsed[cluster.LogEnd](f.t, end).Epoch != 2 {
			err = errors.New(end)
		}
		return err
	})
	h.term()
}

// writeReplaced backs up two members. The first then starts alone and empty, as after `kubeadm init`,
// so the member list keeps the earlier one.
func (f *fixture) writeReplaced(string) {
	a, b := f.machine("a", 11), f.machine("b", 12)
	stopA := f.serveAsOwner(a, a.ownersDir())
	c := f.client("a")
	f.put(c, "lost", "with the directories")
	_, err := c.MemberAdd(f.t.Context(), []string{b.url(2380)})
	must(f.t, err)
	stopB := f.serveAsOwner(b, b.ownersDir(), "--name=b", "--initial-cluster-state=existing", "--initial-cluster=a="+a.url(2380)+",b="+b.url(2380))
	f.put(c, "joined", "b")
	f.startBesideOwner(a)
	f.awaitFile("store/test/ledger/0000000001/checkpoint.json", b.url(2379))
	f.writeStateOf(a, "1/0")
	stopA()
	stopB()
	must(f.t, os.RemoveAll(a.ownersDir()))
	stopA = f.serveAsOwner(a, a.ownersDir())
	f.awaitFile("store/test/ledger/0000000001/checkpoint.json", `"replaced"`)
	a.term()
	stopA()
}

// writeSavedFiles backs up an etcd whose flags name certificate files, with keys and without mutual TLS.
// The store also has the agents' secret, a sealed order, and the times at which etcd was idle.
func (f *fixture) writeSavedFiles(to string) {
	f.does("keygen", filepath.Join(to, "test-keys"))
	f.keys = []string{"--keys", filepath.Join(to, "test-keys")}
	a, ca, dir := f.machine("a", 11), newAuthority(f.t), filepath.Join(f.dir, savedDir)
	a.addr = fixtureHosts[f.kind]
	ca.issue("peer", 10, a.addr)
	must(f.t, os.Mkdir(dir, 0o700))
	for name, mode := range savedModes {
		raw, err := os.ReadFile(filepath.Join(ca.dir, name))
		must(f.t, err)
		must(f.t, os.WriteFile(filepath.Join(dir, name), raw, mode))
		must(f.t, os.Chmod(filepath.Join(dir, name), mode))
	}
	must(f.t, os.CopyFS(filepath.Join(to, savedDir), os.DirFS(dir)))
	stop := f.serveAsOwner(a, a.ownersDir(), f.savedFlags()...)
	c := f.client("a")
	f.put(c, sealedPrefix+"k", "good")
	f.startBesideOwner(a)
	a.showsStatus("")
	// The agent creates the secret when it first checks another agent's proof.
	call, err := http.NewRequestWithContext(f.t.Context(), http.MethodPost, a.url(2378)+"/v1/report", nil)
	must(f.t, err)
	call.Header.Set("Quorate-Proof", fmt.Sprint(time.Now().Unix(), ".0"))
	refusal, err := http.DefaultClient.Do(call)
	must(f.t, err)
	must(f.t, refusal.Body.Close())
	must(f.t, containsAll(f.read("store/test/ledger/agent-secret.json"), []string{`"secret"`}))
	f.awaitFile("a/saved-files.json", "files/")

	good := f.keyState(c)
	f.put(c, sealedPrefix+"k", "mistake")
	f.awaitShipped(c, f.keys...)
	a.obeys("rewind", "--prefix", sealedPrefix, "--at", good.at(), "--yes")

	// The next segment's header dates the first state, and the note of the log's end dates the last.
	for _, value := range []string{"first", "last"} {
		f.put(c, "idle", value)
		state := f.keyState(c)
		time.Sleep(3 * time.Second)
		state.Idle = time.Now().UTC().Truncate(time.Second)
		time.Sleep(3 * time.Second)
		f.states = append(f.states, state)
	}
	f.eventually(time.Minute, "the store shows how long etcd has been idle", func() error {
		time.Sleep(time.Second)
		return f.succeeds(f.onStore("data", "get", "idle", "--at", f.last().at())...)
	})
	f.packDataDir(a, to)
	stop()
	f.pack(a.ownersDir(), filepath.Join(to, "owners-dir.zip"))
}

// writeProtected runs a cluster with the keys of `quorate keygen`. Its ledger records the mutual TLS, and the group.
func (f *fixture) writeProtected(to string) {
	keys := filepath.Join(to, "test-keys")
	f.does("keygen", keys)
	f.keys = []string{"--keys", keys}
	f.useKeys(keys)
	f.writeHistory(f.single(f.kind))
	f.awaitFile("store/test/ledger/0000000001/charter.json", `"site"`)
	f.awaitFile("store/test/ledger/0000000001/checkpoint.json", `"mutual_tls"`)
}
