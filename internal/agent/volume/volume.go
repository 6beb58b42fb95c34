// Package volume holds the data directory, and notices when that is not on the disk that it was on:
// its volume is not mounted yet, has just been mounted over it, or is a copy.
package volume

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// Probe inspects the file system. Each method returns the zero value if it cannot tell.
type Probe interface {
	// Volume returns where a directory lies. It need not exist.
	Volume(dir string) cluster.Volume
	// FileID tells a file or directory from its copies.
	FileID(path string) string
}

const (
	stateFile = "volume.json"
	// waiverFile is made by an operator, to use the directory without its former volume.
	waiverFile = "no-volume"
)

// StateFiles are the JSON files that a Watch keeps in the data directory.
var StateFiles = []string{stateFile}

// memory is where this node's data was last known to be.
type memory struct {
	Volume cluster.Volume `json:"volume,omitzero"`
	// FileID is the data directory's, from when a member of Epoch last had quorum on it.
	FileID string        `json:"file_id,omitempty"`
	Epoch  cluster.Epoch `json:"epoch,omitempty"`
}

// Watch is used only by the agent's loop.
type Watch struct {
	*node.Node
	probe  Probe
	saved  memory
	unlock func()

	last      cluster.Disk
	found     memory // by the probe, for the data on last
	unmounted bool   // in the last round
	replaced  bool
	spent     bool // the waiver is known to be gone
}

// New reads what earlier agents knew. It writes nothing. A nil probe is the operating system's.
func New(n *node.Node, p Probe) *Watch {
	w := &Watch{Node: n, probe: cmp.Or(p, Probe(system{}))}
	if err := node.ReadJSON(n.Path(stateFile), &w.saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.Log.Warn("could not read the local record of the data's volume", "error", err)
	}
	return w
}

// Replaced reports that another disk has appeared in the data directory. What the agent
// has read there since its start is then of the wrong disk.
func (w *Watch) Replaced() bool { return w.replaced }

// Observe returns o.Disk with its volume. An empty directory whose volume is not mounted is unread.
// It needs the ledger, the reports and etcd's state.
func (w *Watch) Observe(o plan.Observation) cluster.Disk {
	d, before, wasUnmounted := o.Disk, w.last, w.unmounted
	w.unmounted = false
	if d.ID != "" {
		w.last = d
	}
	switch d.State {
	case cluster.DiskData:
		w.replaced = w.replaced || wasUnmounted || before.ID != "" && d.ID != "" && before.ID != d.ID
		if before.State != cluster.DiskData {
			w.found = memory{Volume: w.volume(o), FileID: w.probe.FileID(w.DataDir)}
		}
		w.spendWaiver(o)
		return w.withData(d, o.Etcd.Value().HasQuorum())
	case cluster.DiskEmpty:
		d, w.spent = w.withoutData(d, o), false
		w.replaced = w.replaced || wasUnmounted && !w.unmounted // the lock may be on a directory that is now hidden
	}
	return d
}

// volume is unknown in a pod, which starts only once its volumes are mounted.
func (w *Watch) volume(o plan.Observation) cluster.Volume {
	if o.Settings.Pods {
		return cluster.Volume{}
	}
	return w.probe.Volume(w.Etcd.DataDir)
}

func (w *Watch) withData(d cluster.Disk, hasQuorum bool) cluster.Disk {
	w.found.Epoch, d.Volume = d.Epoch(), w.found.Volume
	differs := w.saved.FileID != "" && w.found.FileID != "" && w.saved.FileID != w.found.FileID
	if d.Copied = differs && w.saved.Epoch == d.Epoch() && !hasQuorum; !d.Copied && !w.replaced {
		w.save(w.found)
	}
	return d
}

func (w *Watch) withoutData(d cluster.Disk, o plan.Observation) cluster.Disk {
	was := cmp.Or(plan.OwnVolume(o), w.saved.Volume)
	if was.IsRoot() || o.Process.Running || !was.UnmountedAt(w.volume(o)) {
		return d
	}
	if _, err := os.Stat(w.Path(waiverFile)); err == nil {
		return d
	}
	w.save(memory{Volume: was}) // the member list forgets it if the member is replaced
	w.unmounted = true
	d.State = cluster.DiskUnread
	d.Detail = fmt.Sprintf("this member's data is on a volume at %s, which is not mounted; mount it or its replacement, or run `touch %s` to go on without a volume",
		was.Mount, w.Path(waiverFile))
	return d
}

// spendWaiver removes the operator's file once the member serves, so that it does not cover a later volume too.
func (w *Watch) spendWaiver(o plan.Observation) {
	if w.spent || w.ReadOnly || !o.Etcd.Value().HasQuorum() {
		return
	}
	err := os.Remove(w.Path(waiverFile))
	if w.spent = err == nil || errors.Is(err, fs.ErrNotExist); !w.spent {
		w.WarnOnce("could not remove the file "+waiverFile, err)
	}
}

func (w *Watch) save(m memory) {
	if m == w.saved || w.ReadOnly {
		return
	}
	err := node.WriteJSON(w.Path(stateFile), m)
	if w.WarnOnce("could not record the data's volume locally", err); err == nil {
		w.saved = m
	}
}
