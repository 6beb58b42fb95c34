//go:build integration

package agents

import (
	"testing"
	"time"
)

// The members start on another directory than the one that the ledger records.
func TestWrongDirectory(t *testing.T) {
	runScenes(t, []scene{
		{name: "an old copy lies beneath the mount point", epochs: 1, play: func(w *world, ms []*machine) {
			old := w.image(ms...)
			w.pass(3 * time.Second)
			w.powerOff(ms...)
			w.unmount(ms...)
			w.leaveCopy(old, ms...)
			w.boot(ms...)
			w.holdsBack(20*time.Second, "disk_unread", ms...)
			w.expect(!w.serves(), "no service from the old copy")
		}},
		// A restore into the wrong directories would leave its last, unshipped writes there.
		{name: "--data-dir is mistyped on all", epochs: 1, play: func(w *world, ms []*machine) {
			w.mistype(ms...)
			w.pass(30 * time.Second)
			w.cutStores(fails, ms...)
			w.pass(2 * time.Second)
		}},
		{name: "the old --data-dir returns after each member has moved", epochs: 1, play: func(w *world, ms []*machine) {
			for _, m := range ms {
				w.mistype(m)
				w.writeThrough(m)
				w.pass(5 * time.Second)
			}
			w.correctDataDir(ms...)
			w.holdsBack(20*time.Second, "disk_unread", ms...)
			w.mistype(ms...)
			for _, m := range ms {
				w.writeThrough(m)
			}
			for _, m := range ms {
				w.correctDataDir(m)
				w.writeThrough(m)
				w.pass(5 * time.Second)
			}
		}},
	})
}
