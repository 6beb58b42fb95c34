package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	storesFile  = "store-volumes.json"
	storesEvery = time.Second
)

// storesMemory has the volume on which this node last saw each directory store, by the cluster's folder.
type storesMemory struct {
	Volumes map[string]cluster.Volume `json:"volumes"`
}

// Stores makes a directory store count as down while its volume is not mounted. A bare mount point
// would otherwise pass for a store that has lost everything, and be refilled on this node's own disk.
type Stores struct {
	*node.Node
	// Accepted is called when an operator has accepted another directory as a store. Run needs it.
	Accepted func()

	probe Probe
	fstab string
	all   []*directory
	// knewStore says that an earlier agent has seen a store. One at another path is then an operator's choice.
	knewStore bool

	saving sync.Mutex // never held by a request, which must not wait for the data directory
	saved  storesMemory
}

// directory is one directory store.
type directory struct {
	*store.Store
	setting string
	known   atomic.Pointer[sighting]
}

// sighting is where a store was last accepted.
type sighting struct {
	volume cluster.Volume
	folder fs.FileInfo // while the folder is this one, the mounts need not be read again
	// usedBy is a leader that stored backups while this node found no ledger. It is set only until
	// the store is first seen, and keeps this node from starting a ledger of its own when it leads.
	usedBy string
}

// misplacedError is a refusal by the guard, unlike a time-out on a hanging share.
type misplacedError struct{ error }

// GuardStores guards those of the stores that are directories. Each argument after n may be nil. It writes nothing.
func GuardStores(n *node.Node, p Probe, first, second *store.Store) *Stores {
	s := &Stores{Node: n, probe: cmp.Or(p, Probe(system{})), fstab: "/etc/fstab"}
	n.Recall(storesFile, &s.saved, "could not read the local record of the store's volume")
	s.knewStore = len(s.saved.Volumes) > 0
	for _, d := range []*directory{{Store: first, setting: "store"}, {Store: second, setting: "backup-copy"}} {
		if d.Store != nil && d.Folder() != "" {
			d.known.Store(&sighting{volume: s.saved.Volumes[d.Folder()]})
			d.Guard(func() error { return s.check(d) })
			s.all = append(s.all, d)
		}
	}
	return s
}

// check says why the directory is not the store, or returns nil.
func (s *Stores) check(d *directory) error {
	known := d.known.Load()
	folder, err := os.Stat(d.Folder()) // this also triggers an automount
	if err == nil && os.SameFile(folder, known.folder) {
		return nil
	}
	inUse := holdsLedger(d.Folder())
	now := s.probe.Volume(d.Folder())
	why := s.misplaced(known.volume, now, inUse)
	if !inUse && known.usedBy != "" {
		why = "has no ledger, although " + known.usedBy + " stores backups"
	}
	if why != "" {
		return misplacedError{fmt.Errorf("%s: %s %s, so this node does not use it; mount the right volume, or if the store is lost or was moved, run `touch %s` on %s",
			d.setting, d.Folder(), why, s.waiver(d), s.Name)}
	}
	if inUse {
		d.known.CompareAndSwap(known, &sighting{volume: cmp.Or(now, known.volume), folder: folder})
	}
	return nil
}

// misplaced is the rule. A ledger beneath a mount point proves nothing: earlier releases wrote one there.
func (s *Stores) misplaced(was, now cluster.Volume, inUse bool) string {
	switch {
	case now.Path == "":
	case was.UnmountedAt(now):
		return "was on a volume at " + was.Mount + ", which is not mounted"
	case inUse:
	case was.Path == "":
		table, _ := os.ReadFile(s.fstab) // a container has none
		if point := awaitedMount(string(table), now); point != "" {
			return "belongs on the volume that " + s.fstab + " lists for " + point + ", which is not mounted"
		}
	case was.Mount != now.Mount, was.Inner != now.Inner:
		return "is on another volume than before, and has no ledger"
	}
	return ""
}

func holdsLedger(folder string) bool {
	records, _ := fs.Glob(os.DirFS(folder), "ledger/*/charter.json")
	return len(records) > 0
}

// awaitedMount returns a mount point in the text of an fstab that would hold the path if it were mounted, or "".
func awaitedMount(table string, now cluster.Volume) string {
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		point := strings.TrimRight(strings.ReplaceAll(fields[1], `\040`, " "), "/")
		bindsItself := fields[0] == fields[1] // which Probe does not count as a volume
		if len(point) > len(now.Mount) && strings.HasPrefix(now.Path+"/", point+"/") && !bindsItself {
			return point
		}
	}
	return ""
}

// waiver is the file by which an operator accepts the directory as it is, once.
func (s *Stores) waiver(d *directory) string { return s.Path("accept-" + d.setting) }

// Run keeps the local record and the status current, until ctx ends.
func (s *Stores) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	for _, d := range s.all {
		work.Go(func() {
			for ; ctx.Err() == nil; clock.Pause(ctx, storesEvery) {
				s.look(ctx, d)
			}
		})
	}
}

func (s *Stores) look(ctx context.Context, d *directory) {
	if known := d.known.Load(); d.setting == "store" && !s.knewStore && known.volume.Path == "" && known.usedBy == "" {
		if leader := storesElsewhere(s.Latest().Observation); leader != "" {
			d.known.CompareAndSwap(known, &sighting{usedBy: leader})
		}
	}
	err := d.CheckGuard(ctx)
	_, misplaced := errors.AsType[misplacedError](err)
	if err != nil && !misplaced {
		return // others report a store that hangs
	}
	if os.Remove(s.waiver(d)) == nil && misplaced {
		s.Log.Warn("using the store's directory as it is, by the operator's order", "store", d.String())
		d.known.Store(&sighting{volume: s.probe.Volume(d.Folder())})
		s.Accepted()
		err = nil
	}
	s.Notice(node.UnavailablePrefix+d.setting, err)
	s.save()
}

// storesElsewhere names a leader that stores backups although this node finds no ledger, or returns "".
func storesElsewhere(o plan.Observation) string {
	leader, _ := cluster.First(o.Reports, func(r cluster.Report) bool {
		return o.Ledger.Charter.Absent() && r.Keeper && r.Backup != nil && r.Care.Store == ""
	})
	return leader.Name
}

func (s *Stores) save() {
	s.saving.Lock()
	defer s.saving.Unlock()
	m := storesMemory{map[string]cluster.Volume{}}
	for _, d := range s.all {
		if v := d.known.Load().volume; v.Path != "" {
			m.Volumes[d.Folder()] = v
		}
	}
	if maps.Equal(m.Volumes, s.saved.Volumes) {
		return
	}
	err := node.WriteJSON(s.Path(storesFile), m)
	if s.WarnOnce("could not record the store's volume locally", err); err == nil {
		s.saved = m
	}
}
