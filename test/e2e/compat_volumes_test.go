package e2e

import (
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// The member of the fixtures "volumes" and "mounted" had its data directory on a mount of its own.
// In a copy of the fixture, nothing is mounted there.

func (f fixture) volumeOwner() *host {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.list("a")
	return a
}

func (h *host) awaitsVolume() {
	h.r.t.Helper()
	h.start()
	h.says(time.Minute, "a volume at "+h.dataDir()+", which is not mounted")
}

// awaitsListedVolume: only the ledger's member list tells the empty directory from a lost disk.
func (f fixture) awaitsListedVolume() {
	f.volumeOwner().awaitsVolume()
	f.onlyEpochOne()
}

// awaitsRememberedVolume: without the store, only volume.json does.
func (f fixture) awaitsRememberedVolume() {
	a := f.volumeOwner()
	f.store = ""
	must(f.t, os.Mkdir(a.dataDir(), 0o700))
	must(f.t, os.WriteFile(filepath.Join(a.dataDir(), "volume.json"), []byte(f.packed("volume.json")), 0o600))
	a.awaitsVolume()
}

// noticesCopiedDisk: the copy may be an old one beneath the mount point, until the operator says otherwise.
// volume.json identifies the original directory, so the member first asks
// whether that still runs. It then serves the same keys.
func (f fixture) noticesCopiedDisk() {
	a := f.volumeOwner()
	f.unpackDataDir(a)
	a.awaitsVolume()
	a.term()
	must(f.t, os.WriteFile(filepath.Join(a.dataDir(), "no-volume"), nil, 0o600))
	a.start("--founding-wait", "1h")
	a.observes("that its disk is a copy", func(o plan.Observation) bool { return o.Disk.Copied })
	a.term()
	a.start()
	f.voters(time.Minute, "a")
	f.inEpoch(1, "a")
	a.wantState(f.last())
}
