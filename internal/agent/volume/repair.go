package volume

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/durable"
)

// State files are written atomically, so only a faulty disk or an incomplete copy leaves one empty or
// truncated. A file that decides whether etcd may start gets the most cautious content that it could
// have had. The readers of the other files do without them.

// VetoFiles are the fence's state files.
var VetoFiles = []string{"fence.json", "fence-copy.json"}

func isDamaged(path string) bool {
	raw, err := os.ReadFile(path)
	return err == nil && !json.Valid(raw)
}

// keptPath is where a file's damaged content stays until an operator has seen it.
func keptPath(dir, path string) string { return filepath.Join(dir, filepath.Base(path)+".damaged") }

// Damage names the files among paths that are damaged or have been repaired. dir is the agent's directory.
func Damage(dir string, paths []string) error {
	var all []error
	for _, path := range paths {
		if isDamaged(path) {
			all = append(all, fmt.Errorf("%s is empty or damaged; see `quorate manual rare-incidents#damaged-state-files`", path))
		} else if _, err := os.Stat(keptPath(dir, path)); err == nil {
			all = append(all, fmt.Errorf("%s was damaged, and the agent has replaced it; check the disk, then delete %s", path, keptPath(dir, path)))
		}
	}
	return errors.Join(all...)
}

// replace reports whether the file was damaged and fix has succeeded.
func (w *Watch) replace(path string, fix func() error) bool {
	raw, err := os.ReadFile(path)
	if err != nil || json.Valid(raw) {
		return false
	}
	if err = durable.WriteFile(keptPath(w.DataDir, path), raw, 0o600); err == nil {
		err = fix()
	}
	w.WarnOnce("could not replace the damaged "+filepath.Base(path), err)
	return err == nil
}

// repairDiskID is safe because the ID only entitles an empty disk to its first start. A disk that
// has started a member and holds no data may be in the middle of a restore, which a new ID would abandon.
func (w *Watch) repairDiskID() bool {
	holds, _ := etcd.HoldsData(w.Etcd.DataDir)
	if _, err := os.Stat(etcd.SpentPath(w.DataDir)); !holds && !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	return w.replace(etcd.DiskIDPath(w.DataDir), func() error { return etcd.ReplaceDiskID(w.DataDir) })
}

// assumeCopy makes the data count as a copy if a file is damaged that could have shown that. A quorum
// of such disks asks through the store before it starts, so a lost veto is given again.
func (w *Watch) assumeCopy() {
	doubt := memory{Volume: w.saved.Volume, FileID: "another", Epoch: w.probe.Stamp(w.Etcd.DataDir).Epoch}
	for _, name := range slices.Concat([]string{stateFile}, VetoFiles) {
		if !isDamaged(w.Path(name)) {
			continue
		}
		w.saved = doubt // also if it cannot be written: the next agent then finds the same damage
		w.replace(w.Path(name), func() error {
			if err := node.WriteJSON(w.Path(stateFile), doubt); err != nil || name == stateFile {
				return err
			}
			return os.Remove(w.Path(name))
		})
	}
}

// Repair replaces the damaged files that make the disk unread, as far as etcd's data and the cluster
// tell what they held. After true the agent must start again, to repeat its start-up checks on that data.
func (w *Watch) Repair(o plan.Observation, readData func() (cluster.Disk, bool)) (repaired bool) {
	if o.Disk.State != cluster.DiskUnread {
		return false
	}
	repaired = w.repairDiskID()
	spentPath, stampPath := etcd.SpentPath(w.DataDir), filepath.Join(w.Etcd.DataDir, etcd.StampFile)
	if w.BackupOnly || !isDamaged(spentPath) && !isDamaged(stampPath) {
		return repaired
	}
	data, holds := readData()
	if !holds {
		return repaired
	}
	stamp, stamped, _ := etcd.ReadStamp(w.Etcd.DataDir)
	if o.Disk = data; !stamped {
		charter, found := plan.LostStamp(o)
		if !found || o.Process.Running { // the planner writes a lost stamp only before a start
			return repaired
		}
		stamp.Epoch = charter.Epoch
	}
	repaired = w.replace(spentPath, func() error { return etcd.ReplaceSpent(w.DataDir, plan.SpentBy(data.MemberID, stamp.Epoch)) }) || repaired
	return w.replace(stampPath, func() error { return os.Remove(stampPath) }) || repaired
}
