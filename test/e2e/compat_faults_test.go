package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// The checks of what releases stored through faults that later ones do not have.

// refusesSplice: the release appended the log of a reverted disk to the history before the revert.
func refusesSplice(saying string) func(fixture) {
	return func(f fixture) {
		for _, command := range [][]string{{"backup", "verify", "--deep", "--scratch", f.t.TempDir()}, {"restore", "--to", f.t.TempDir()}} {
			if out, errOut, code := f.quorate(f.onStore(command...)...); code != 1 || !strings.Contains(out+errOut, saying) {
				f.t.Errorf("%v: exit code %d, want 1 and %q:\n%s%s", command, code, saying, out, errOut)
			}
		}
	}
}

// newMember is an empty machine at the address of one of the fixture's members.
func (f fixture) newMember(name string) *host {
	h := f.machine(name, 11)
	h.addr = fixtureHosts[f.kind+"/"+name]
	return h
}

// member is that machine with its data directory, less the record that would show it as a copy.
func (f fixture) member(name string) *host {
	h := f.newMember(name)
	f.unpack(name+".zip", h.dataDir())
	must(f.t, os.RemoveAll(filepath.Join(h.dataDir(), "volume.json")))
	return h
}

// continuesSecondHistory: the release continued epoch 1 on three reverted disks. That revert
// must not count again, whichever member leads, nor after a full stop.
func (f fixture) continuesSecondHistory() {
	f.flags = append(f.flags, "--size", "3")
	hosts := []*host{f.member("a"), f.member("b"), f.member("c")}
	f.list(abc...)
	startAll(hosts...)
	f.voters(time.Minute, abc...)
	hosts[0].wantState(f.last())
	client := f.client(abc...)
	for _, h := range hosts {
		f.leads(h)
		f.put(client, "led by "+h.name, "yes")
		f.awaitShipped(client)
	}
	stopAll(hosts...)
	startAll(hosts...)
	f.voters(time.Minute, abc...)
	f.inEpoch(1, abc...)
	hosts[0].wantMetric("quorate_backup_history", "1")
	if got, want := f.exportedKeys(), len(f.last().Keys)+len(hosts); got != int64(want) {
		f.t.Errorf("the store holds %d keys, want %d", got, want)
	}
}

// repairsAdoption: the release recorded no flags, so only a has them, and b has joined without.
func (f fixture) repairsAdoption() {
	f.flags = append(f.flags, "--size", "3")
	a, b, c := f.member("a"), f.member("b"), f.machine("c", 13)
	f.list(abc...)
	b.start()
	b.observes("its etcd", func(o plan.Observation) bool { return o.Process.Running })
	a.start()
	f.voters(time.Minute, "a", "b")
	b.logs("at its next start: " + adoptedQuota)
	f.eventually(time.Minute, "the store has the flags", func() error {
		return containsAll(f.read("store/test/ledger/0000000001/checkpoint.json"), []string{adoptedQuota})
	})
	c.start()
	f.voters(time.Minute, abc...)
	b.term()
	b.start()
	f.voters(time.Minute, abc...)
	for _, h := range []*host{b, c} {
		if got := h.etcdFlags(); !slices.Contains(got, adoptedQuota) {
			f.t.Errorf("the etcd of %s runs with %q, want %s", h.name, got, adoptedQuota)
		}
	}
	c.wantState(f.last())
}

// findsCauseOfLoss: the release backed up an etcd that had started empty, and recorded no cause.
func (f fixture) findsCauseOfLoss() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.unpackDataDir(a)
	f.unpack("owners-dir.zip", a.ownersDir())
	a.runEtcd(a.name, a.ownersDir())
	f.startBesideOwner(a)
	if losses := a.shows("data_lost").Losses; len(losses) != 1 {
		f.t.Errorf("the losses are %+v, want that of history 1/0", losses)
	}
}
