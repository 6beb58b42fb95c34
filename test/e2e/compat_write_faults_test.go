//go:build integration && long

package e2e

import (
	"os"
	"path/filepath"
	"time"
)

// writeSplicedLog reverts a disk, and then writes more than the revert has undone.
func (f *fixture) writeSplicedLog(string) { f.revertAndWrite(50).term() }

// writeSplicedSnapshot writes less than that, so the next snapshot lies before the end of the old log.
func (f *fixture) writeSplicedSnapshot(string) {
	a := f.revertAndWrite(10)
	f.backup(a)
	a.term()
}

func (f *fixture) revertAndWrite(writes int) *host {
	hosts, _ := f.aheadOfSavedDisks(1)
	revertAll(hosts...)
	f.voters(time.Minute, "a")
	f.writeMany(f.client("a"), "c/", writes)
	f.awaitShipped(f.client("a"))
	return hosts[0]
}

// writeSecondHistory reverts all three disks, which begins history 1 of epoch 1.
func (f *fixture) writeSecondHistory(to string) {
	f.flags = append(f.flags, "--size", "3")
	hosts := []*host{f.newMember("a"), f.newMember("b"), f.newMember("c")}
	f.list(abc...)
	startAll(hosts...)
	f.voters(time.Minute, abc...)
	f.writeMany(f.client(abc...), "a/", 10)
	f.backup(hosts[0])
	stopAll(hosts...)
	for _, h := range hosts {
		h.saveDisk()
	}
	startAll(hosts...)
	f.voters(time.Minute, abc...)
	f.writeMany(f.client(abc...), "b/", 30)
	f.awaitShipped(f.client(abc...))
	revertAll(hosts...)
	f.voters(time.Minute, abc...)
	hosts[0].statusSays("history 1 began")
	f.states = append(f.states, f.keyState(f.client("a")))
	f.packMembers(to, hosts...)
}

// writeUnrecordedFlags adopts an etcd that got its flags after --backup-only had written the
// bootstrap record. A second member then joins.
func (f *fixture) writeUnrecordedFlags(to string) {
	a, b := f.newMember("a"), f.newMember("b")
	f.list("a", "b")
	dir := filepath.Join(a.dataDir(), "etcd")
	stop := f.serveAsOwner(a, dir)
	f.put(f.client("a"), "old", "yes")
	f.startBesideOwner(a, "--etcd-data-dir", dir)
	a.showsStatus("")
	a.term()
	stop()
	stop = f.serveAsOwner(a, dir, adoptedQuota)
	f.put(f.client("a"), "before", "the adoption")
	a.start("--size", "2")
	a.statusSays("carried over on a")
	stop()
	a.runsEtcdWith(adoptedQuota)
	b.start("--size", "2")
	f.voters(time.Minute, "a", "b")
	f.writeStates(a, 1)
	f.packMembers(to, a, b)
}

// writeUnexplainedLoss backs up an etcd that then starts without its data.
func (f *fixture) writeUnexplainedLoss(to string) {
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
	f.storeSays("-h1.json", "backup", "list")
	f.awaitFile("a/losses.json", "by_owner")
	f.packDataDir(a, to)
	stop()
	f.pack(a.ownersDir(), filepath.Join(to, "owners-dir.zip"))
}

// packMembers stops the hosts and adds their data directories to the fixture.
func (f *fixture) packMembers(to string, hosts ...*host) {
	stopAll(hosts...)
	for _, h := range hosts {
		f.packStopped(h, filepath.Join(to, h.name+".zip"))
	}
}
