package e2e

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// The checks of what a release stores in order to notice a change of disk, keys or address.

// wantStoredLosses wants the n losses of the fixture's losses.json.
func (f fixture) wantStoredLosses(got []cluster.Loss, n int) {
	f.t.Helper()
	if len(got) != n {
		f.t.Errorf("the losses are %v, want %d", got, n)
	}
	stored := f.packed("losses.json")
	identity := parsed[struct{ Identity string }](f.t, stored).Identity // status does not show it
	wantFields(f.t, "losses.json", stored, map[string]any{"identity": identity, "losses": got})
}

// remembersRevert: the member stays in the epoch that its reverted disk began, and the loss stays open.
func (f fixture) remembersRevert() {
	a := f.resumes(fixtureHosts[f.kind], 2)
	if seed := a.charter().Seed; !seed.Reverted {
		f.t.Errorf("epoch 2 began from %+v, want a reverted disk", seed)
	}
	f.wantStoredLosses(a.shows("writes_lost").Losses, 1)
}

// noticesChangedKeys: the agent takes a snapshot if the object keys-changed names the newest one.
// The release has already done so for the one that it named, so the check moves the mark in its copy.
func (f fixture) noticesChangedKeys() {
	before, marked := f.listBackups(), f.read("store/test/keys-changed")
	if !slices.ContainsFunc(before, func(b cluster.Backup) bool { return b.Key == marked && b.MixedKeys }) {
		f.t.Fatalf("keys-changed holds %q, want the key of a snapshot with mixed keys in %+v", marked, before)
	}
	p, err := f.stored(f.keys...)
	must(f.t, err)
	must(f.t, os.WriteFile(f.object("keys-changed"), []byte(p.Base.Key), 0o600))
	f.resumes(fixtureHosts[f.kind], 1)
	var taken *cluster.Backup
	f.eventually(time.Minute, "a new snapshot", func() error {
		for _, b := range f.listBackups() {
			if !slices.ContainsFunc(before, func(old cluster.Backup) bool { return old.Key == b.Key }) {
				taken = &b
				return nil
			}
		}
		return errors.New("none is listed")
	})
	if taken.Recipients == "" || taken.Recipients != p.Base.Recipients {
		f.t.Errorf("the same recipients were recorded as %q, and now as %q", p.Base.Recipients, taken.Recipients)
	}
}

// readsAddress starts no agent, which would ask this machine's name server for the member's name.
func (f fixture) readsAddress() {
	wantFields(f.t, "address.json", f.read("address.json"), etcd.ReadAddress(f.dir))
}
