// Package volume holds the data directory, and notices when that is not on the disk that it was on:
// its volume is not mounted yet, has just been mounted over it, or is a copy. It also notices a
// directory store that is not mounted.
package volume

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// Probe inspects the file system. Each method returns the zero value if it cannot tell.
type Probe interface {
	// Volume returns where a directory lies. It need not exist.
	Volume(dir string) cluster.Volume
	// FileID tells a file or directory from its copies.
	FileID(path string) string
	// Stamp returns the metadata of the etcd data in a directory.
	Stamp(dir string) cluster.Stamp
}

func (system) Stamp(dir string) cluster.Stamp {
	if holds, _ := etcd.HoldsData(dir); !holds {
		return cluster.Stamp{}
	}
	stamp, _, _ := etcd.ReadStamp(dir)
	return stamp
}

const (
	stateFile = "volume.json"
	// waiverFile is made by an operator, to use the directory without its former volume.
	waiverFile = "no-volume"
)

// StateFiles are the JSON files that a Watch keeps in the data directory.
var StateFiles = []string{stateFile, storesFile}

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
	// Stores runs beside the loop.
	Stores *Stores

	probe  Probe
	saved  memory
	unlock func()

	last     cluster.Disk
	found    memory // by the probe, for the data on last
	claim    string // of this pod, once discovery has named it
	waited   bool   // for a volume
	replaced bool
	spent    bool // the waiver is known to be gone
}

// New reads what earlier agents knew. It writes nothing. A nil probe is the operating system's.
func New(n *node.Node, p Probe) *Watch {
	w := &Watch{Node: n, probe: cmp.Or(p, Probe(system{}))}
	n.Recall(stateFile, &w.saved, "could not read the local record of the data's volume")
	return w
}

// Replaced reports that another disk has appeared in the data directory. What the agent
// has read there since its start is then of the wrong disk.
func (w *Watch) Replaced() bool { return w.replaced }

// Observe returns o.Disk with its volume. If the member's data is elsewhere, the directory is unread,
// whatever it holds. It needs the ledger, the reports and etcd's state.
func (w *Watch) Observe(o plan.Observation) cluster.Disk {
	d, before := o.Disk, w.last
	self, _ := o.View.Value().Peer(o.Self.Name)
	w.claim = cmp.Or(w.claim, self.Claim)
	if why := w.misplaced(o); why != "" {
		return cluster.Disk{ID: d.ID, State: cluster.DiskUnread, Detail: why}
	}
	if d.ID != "" {
		w.last = d
	}
	w.replaced = w.replaced || w.waited // the lock may be on a directory that is now hidden
	switch d.State {
	case cluster.DiskData:
		id := w.probe.FileID(w.DataDir)
		if before.State != cluster.DiskData {
			w.found = memory{Volume: w.volume(o), FileID: id}
		}
		if w.found.Volume.Claim != cmp.Or(w.claim, w.saved.Volume.Claim) { // discovery may answer after the first round
			w.found.Volume = cmp.Or(w.volume(o), w.saved.Volume)
		}
		w.replaced = w.replaced || differ(before.ID, d.ID) || differ(w.found.FileID, id)
		if d.Stamp == nil && !o.Process.Running {
			return w.withoutStamp(d, o)
		}
		w.spendWaiver(o)
		return w.withData(d, o.Etcd.Value().HasQuorum())
	case cluster.DiskEmpty:
		w.spent = false
		w.replaced = w.replaced || o.Process.Running && differ(before.ID, d.ID) // a node's volume that has no data yet
	}
	return d
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// volume is unknown in a pod without a known claim: a new claim may rightly lie anywhere.
func (w *Watch) volume(o plan.Observation) cluster.Volume {
	if o.Settings.Pods && w.claim == "" {
		return cluster.Volume{}
	}
	return w.volumeUnder(w.claim)
}

func (w *Watch) volumeUnder(claim string) cluster.Volume {
	v := w.probe.Volume(w.Etcd.DataDir)
	v.Claim = claim
	return v
}

func (w *Watch) withData(d cluster.Disk, hasQuorum bool) cluster.Disk {
	w.found.Epoch, d.Volume = d.Epoch(), w.found.Volume
	if d.Copied = differ(w.saved.FileID, w.found.FileID) && w.saved.Epoch == d.Epoch() && !hasQuorum; !d.Copied && !w.replaced {
		w.save(w.found)
	}
	return d
}

// withoutStamp makes a member/ directory that arrives in another data directory count as a copy, once
// its stamp is written again.
func (w *Watch) withoutStamp(d cluster.Disk, o plan.Observation) cluster.Disk {
	if c, lost := plan.LostStamp(o); lost && w.saved.FileID != w.found.FileID {
		w.save(memory{Volume: w.found.Volume, FileID: "another", Epoch: c.Epoch})
	}
	d.Volume = w.found.Volume
	return d
}

// misplaced says why the data directory is not where this member's data is recorded to be, or returns "".
func (w *Watch) misplaced(o plan.Observation) string {
	was := cmp.Or(plan.OwnVolume(o), w.saved.Volume)
	if was.Path == "" || o.Process.Running || o.Disk.State == cluster.DiskElsewhere {
		return ""
	}
	if _, err := os.Stat(w.Path(waiverFile)); err == nil {
		return ""
	}
	o.Stored = w.Latest().Observation.Stored // this round has not observed it yet
	now := w.volume(o)
	if was.UnmountedAt(now) || w.saved.Volume.UnmountedAt(now) { // the member list forgets the volume if the member is replaced
		w.save(memory{was, w.saved.FileID, w.saved.Epoch})
	}
	switch {
	case o.Settings.Pods && w.claim == "" && was.Claim != "" && !o.View.Known() && was.UnmountedAt(w.volumeUnder(was.Claim)):
		return "this member's data was on another disk; waiting for the Kubernetes API to say whether the pod has a new volume claim"
	case o.Settings.Pods && was.UnmountedAt(now): // a container does not see a later mount
		w.waited = true
		return "the disk that holds this pod's volume is not mounted on its node; mount it and delete the pod, or if the disk is lost, delete the pod and its PersistentVolumeClaim"
	case was.UnmountedAt(now):
		w.waited = true
		return fmt.Sprintf("this member's data is on a volume at %s, which is not mounted; mount it or its replacement, or run `touch %s` to go on without a volume",
			was.Mount, w.Path(waiverFile))
	case differ(was.Path, now.Path) && plan.NeedsDataOf(o, w.probe.Stamp(was.Path)):
		return fmt.Sprintf("%s lacks this member's latest data, which is in %s; correct --data-dir or --etcd-data-dir, or run `touch %s` to go on without that data",
			now.Path, was.Path, w.Path(waiverFile))
	}
	return ""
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

// FileID tells a file or directory from its copies. It is empty if there is none.
func (w *Watch) FileID(path string) string { return w.probe.FileID(path) }
