//go:build integration && long

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// writeStateOf writes a state, and notes the history that it is in.
func (f *fixture) writeStateOf(h *host, history string) {
	f.writeStates(h, 1)
	f.states[len(f.states)-1].History = history
}

// serveAsOwner runs the release's etcd without an agent.
func (f *fixture) serveAsOwner(a *host, dir string, more ...string) (stop func()) {
	return a.oldService([]string{}, append([]string{f.program, "etcd", "--name=a", "--data-dir=" + dir,
		"--listen-client-urls=" + a.url(2379), "--advertise-client-urls=" + a.url(2379), "--listen-peer-urls=" + a.url(2380),
		"--initial-advertise-peer-urls=" + a.url(2380), "--initial-cluster=a=" + a.url(2380), "--initial-cluster-token=first"}, more...)...)
}

// writeBackupOnly backs up an etcd whose owner restores it twice: under the same cluster ID, and under a new one.
func (f *fixture) writeBackupOnly(to string) {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	stop := f.serveAsOwner(a, a.ownersDir())
	f.put(f.client("a"), "kept", "by both restores")
	f.startBesideOwner(a, "--compaction-keep", "2s")
	a.showsStatus("")
	file := f.exportNewest()
	f.writeStateOf(a, "1/0")
	f.storeSays("compact to revision", "journal") // which the agent has withheld
	for _, next := range []struct{ token, history string }{{"first", "1/1"}, {"second", "2/0"}} {
		stop()
		must(f.t, os.RemoveAll(a.ownersDir()))
		a.restoreAsOwner(file, next.token)
		stop = f.serveAsOwner(a, a.ownersDir())
		f.putStored(f.client("a"), "restored", "into "+next.history)
		a.showsStatus("", "history="+f.last().History)
		f.writeStateOf(a, next.history)
	}
	f.awaitFile("store/test/ledger/0000000002/checkpoint.json", "backup_only")
	f.packDataDir(a, to)
	stop()
	f.pack(a.ownersDir(), filepath.Join(to, "owners-dir.zip"))
}

// writeReverted reverts the only member's disk, which begins epoch 2.
func (f *fixture) writeReverted(to string) {
	a := f.single(f.kind)
	f.put(f.client("a"), "kept", "by the revert")
	f.awaitVetoer(1)
	a.term()
	a.saveDisk()
	a.start()
	a.awaitHealthy()
	f.writeStateOf(a, "1/0")
	revertAll(a)
	f.voters(time.Minute, "a")
	f.inEpoch(2, "a")
	a.shows("writes_lost")
	f.writeStateOf(a, "2/0")
	f.awaitVetoer(2)
	f.packDataDir(a, to)
}

// writeRekeyed takes a snapshot while a second member has one more recipient, and another after that member has left.
func (f *fixture) writeRekeyed(to string) {
	own, other := filepath.Join(to, "test-keys"), filepath.Join(f.dir, "other-keys")
	f.does("backup", "keygen", own)
	f.does("backup", "keygen", other)
	f.keys = flagsOfKeys(f.t, own)
	f.flags = append(f.flags, f.keys...)
	a, b := f.single(f.kind), f.machine("b", 12)
	a.term()
	f.list("a", "b")
	a.start("--size", "2")
	b.start("--size", "2", "--backup-recipient", strings.TrimSpace(f.read("other-keys/recipient.txt")))
	f.voters(time.Minute, "a", "b")
	f.writeStateOf(a, "1/0")
	p, err := f.stored(f.keys...)
	must(f.t, err)
	f.awaitFile("store/test/keys-changed", p.Base.Key)
	f.does("leave", "--yes", b.agentFlag())
	f.voters(time.Minute, "a")
	b.term()
	a.term()
	f.list("a")
	a.start()
	a.awaitHealthy()
	f.writeStateOf(a, "1/0")
	f.awaitSignedLogEnd()
	f.packDataDir(a, to)
}

// writeNamed starts a member under a DNS name that only its own /etc/hosts has. The fixture is its address.json.
func (f *fixture) writeNamed(to string) {
	const name = "a.fixture.test"
	a, hosts := f.machine("a", 11), filepath.Join(f.dir, "hosts")
	a.addr, f.store, f.peers = fixtureHosts[f.kind], "", "a="+name
	must(f.t, os.WriteFile(hosts, []byte(a.addr+" "+name+"\n"), 0o644))
	a.way = []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts}
	a.start("--size", "1", "--host", name, "--listen-host", a.addr)
	f.awaitFile("a/address.json", a.addr)
	a.term()
	must(f.t, os.WriteFile(filepath.Join(to, "address.json"), []byte(f.read("a/address.json")), 0o644))
}
